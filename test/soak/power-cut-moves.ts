/**
 * Power cuts of three nodes with default flush settings, during reassignments or right at their end.
 * No record and no offset that was on disk is lost, and nothing that a topic with one replica has
 * acknowledged while it moved.
 *
 *     node test/soak/power-cut-moves.ts [--rounds 10] [--seconds-max 900] [--rate 100] [--seed N] [--old COMMIT]
 */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'

import { OFFSETS_TOPIC } from '#kafka/metadata'
import { checkError } from '#client'
import { committedOffsets, setGroupOffsets } from '#client/admin'
import { installCommit } from '../deploy/earlier-version.ts'
import { TestClient } from '../harness/client.ts'
import { MAIN } from '../harness/command.ts'
import { describeError, eventually } from '../harness/eventually.ts'
import { required } from '../harness/install.ts'
import { beginMoves, whenMovesHaveEnded } from '../harness/moves.ts'
import type { Targets } from '../harness/moves.ts'
import { freePorts, runOk } from '../harness/processes.ts'
import { randomNumbers } from '../harness/random.ts'
import { roundsFlags, roundsOptions } from './flags.ts'
import { needPoweredDisks } from './needs.ts'
import { NODE_IDS, PoweredCluster } from './powered-cluster.ts'
import type { Note, RoundsOptions } from './rounds.ts'

/** Each topic goes round these replicas from another start, so each round has every kind of move. */
const TOUR = [[1], [2, 3], [1, 2], [3], [1, 2, 3], [2, 1], [2]]
const TOURING = TOUR.map((_, index) => `touring-${index}`)
/** It always has one replica, and so flushes before it acknowledges. */
const SINGLE = 'single'
const GROUP = { group: 'billing', kind: 'classic' } as const
const RECORDS_PER_ROUND = 20
const EARLY_CUT_MS_MAX = 300
const SETTINGS = { 'offsets.topic.num.partitions': '1', 'min.insync.replicas': '1' }

export async function powerCutMoves(
  { rounds, secondsMax = Infinity, rate, seed }: RoundsOptions,
  note: Note,
  program = MAIN,
): Promise<void> {
  await needPoweredDisks()
  const random = randomNumbers(seed)
  const http = (await freePorts(NODE_IDS.length)).map((port) => `127.0.0.1:${port}`)
  const settingsOf = (id: number) => ({ ...SETTINGS, 'http.listener': http[id - 1] ?? '' })
  const power = await PoweredCluster.start(random, { settingsOf, program })
  const { bootstrap } = power.cluster
  const client = new TestClient(bootstrap)
  const load = new Load(client)
  const endMs = performance.now() + secondsMax * 1000
  let round = 1
  try {
    await load.createTopics()
    for (; round <= rounds; round++) {
      if (performance.now() > endMs) throw new Error(`the ${secondsMax} s are over`)
      await load.writeAndCommit(round)
      const flush = ['cluster', 'flush', '--bootstrap', bootstrap, '--http', http.join()]
      await runOk(process.execPath, [MAIN, ...flush])
      const cut = power.cut(async () => {
        await beginMoves(client, targetsOf(round))
        await (round % 3 === 0 ? sleep(random() * EARLY_CUT_MS_MAX) : whenMovesHaveEnded(client))
      })
      const writing = load.writeUntil(cut, rate)
      await cut
      await power.maybeCutDuringStart()
      await Promise.all([power.cluster.start(), writing])
      await load.check(round)
    }
    const moveCount = rounds * targetsOf(0).size
    note(`${rounds} cuts around ${moveCount} moves: none of ${load.recordCount} records is lost`)
  } catch (error) {
    const words = `${describeError(error)}\n${power.cluster.lastWords()}`
    throw new Error(`round ${round}, seed ${seed}: ${words}`, { cause: error })
  } finally {
    await client.close()
    await power.close()
  }
}

function targetsOf(round: number): Targets {
  const touring = [...TOURING, OFFSETS_TOPIC].map(
    (topic, index) => [topic, TOUR[(index + round) % TOUR.length] ?? []] as const,
  )
  return new Map(touring).set(SINGLE, [1 + (round % NODE_IDS.length)])
}

class Load {
  readonly #client: TestClient
  readonly #acknowledged = new Map([...TOURING, SINGLE].map((topic) => [topic, [] as string[]]))
  #valueCount = 0

  constructor(client: TestClient) {
    this.#client = client
  }

  get recordCount(): number {
    return [...this.#acknowledged.values()].flat().length
  }

  async createTopics(): Promise<void> {
    for (const [topic, replicas] of targetsOf(0)) {
      if (topic === OFFSETS_TOPIC) continue
      // Only the moves may make these flush.
      const configs = topic === SINGLE ? {} : { 'flush.before.ack': 'false' }
      await this.#client.createTopic(topic, { assignments: [replicas], configs })
    }
  }

  async writeAndCommit(round: number): Promise<void> {
    for (const [topic, values] of this.#acknowledged) {
      for (let left = RECORDS_PER_ROUND; left > 0; left--) {
        const value = String(this.#valueCount++)
        await this.#client.mustWrite(topic, value)
        values.push(value)
      }
    }
    await eventually('a commit', async () => {
      const commit = { topic: SINGLE, partition: 0, offset: round }
      for (const { errorCode } of await setGroupOffsets(this.#client, GROUP, [commit]))
        checkError(errorCode, 'commit')
      return true
    })
  }

  async writeUntil(cut: Promise<void>, rate: number): Promise<void> {
    const isOver = Promise.allSettled([cut]).then(() => true)
    do {
      const value = String(this.#valueCount++)
      // A write that the cut interrupts is not acknowledged, whatever its error.
      const errorCode = await this.#client.write(SINGLE, value).catch(() => null)
      if (errorCode === 0) this.#acknowledged.get(SINGLE)?.push(value)
    } while (!(await Promise.race([isOver, sleep(1000 / rate, false)])))
  }

  async check(round: number): Promise<void> {
    const client = this.#client
    await whenMovesHaveEnded(client)
    for (const [topic, replicas] of targetsOf(round)) await client.whenInSync(topic, replicas)
    for (const [topic, values] of this.#acknowledged) {
      // After this write, the new leader's high watermark covers all that it has.
      await client.mustWrite(topic, 'end')
      const found = new Set(await client.read(topic))
      const lost = values.filter((value) => !found.has(value))
      assert(lost.length === 0, `${topic} has lost ${lost.length} of ${values.length} records`)
    }
    const [commit] = await eventually('the offset', () =>
      committedOffsets(client, GROUP.group, null),
    )
    assert.equal(commit?.offset, round, "the group's offset")
  }
}

if (import.meta.main) {
  const flags = roundsFlags({ rounds: 10, secondsMax: 900, rate: 100 })
  const { values } = parseArgs({ options: { ...flags, old: { type: 'string' } } })
  const [program] = values.old === undefined ? [] : await required(installCommit(values.old))
  await powerCutMoves(roundsOptions(values), console.log, program)
}
