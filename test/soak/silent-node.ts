/**
 * How long acks=all stops when a node of three falls silent, and that a node which is only slow stays
 * in. Every node is broker and controller, with default settings, three replicas and
 * min.insync.replicas=2. Needs root, iproute2 and nftables. Exits with 1 if an aim is missed.
 *
 *     node test/soak/silent-node.ts [--only REGEX] [--rounds 5] [--clusters 4] [--hold-seconds 0]
 *       [--events] [--list]
 *
 * The cases are in harness/silent-node/cases.ts. The figures come from a probe that asks all nodes for
 * metadata often and gives up early on a silent one, so they hold no client's request timeout.
 *
 * A fault ends as soon as acknowledgements have been back for a second. `--hold-seconds` keeps it
 * longer, to see whether a second stall follows.
 *
 * A round is mostly waiting, so several clusters share the cases. `--events` prints what the nodes
 * logged in each case's worst round.
 */
import { parseArgs } from 'node:util'
import { median } from '../../bench/lib/figures.ts'
import { packagedCommand } from '../harness/command.ts'
import { describeError } from '../harness/eventually.ts'
import { REAL_CASES } from '../harness/silent-node/cases.ts'
import type { Case } from '../harness/silent-node/cases.ts'
import { RealStage } from '../harness/silent-node/real-stage.ts'
import { playRound } from '../harness/silent-node/round.ts'
import type { RoundResult } from '../harness/silent-node/round.ts'
import { countOf, numberFlag } from './flags.ts'
import { needNetwork } from './needs.ts'

/** Clusters that play one case after the other. There are as many as cases are played at once. */
export class Stages {
  readonly #idle: RealStage[] = []

  /** Starts clusters ahead, so that no start slows down a round. */
  async prepare(count: number): Promise<void> {
    this.#idle.push(...(await Promise.all(Array.from({ length: count }, startStage))))
  }

  /**
   * Throws if a record is lost or the cluster does not become whole, and drops that cluster then.
   *
   * @param rounds a number for each round, which chooses the victim
   */
  async play(scene: Case, rounds: readonly number[], holdMs = 0): Promise<RoundResult[]> {
    const stage = this.#idle.pop() ?? (await startStage())
    const played: RoundResult[] = []
    try {
      for (const round of rounds) {
        const result = await playRound(stage, scene, round, holdMs)
        played.push(result)
        // Nodes trust a node less each time that it fails. A new process makes the rounds independent.
        for (const id of result.removed) await stage.restart(id)
      }
    } catch (error) {
      const words = `${describeError(error)}\n${stage.lastWords()}`
      await stage.close()
      throw new Error(words, { cause: error })
    }
    this.#idle.push(stage)
    return played
  }

  async close(): Promise<void> {
    await Promise.all(this.#idle.splice(0).map((stage) => stage.close()))
  }
}

async function startStage(): Promise<RealStage> {
  await needNetwork()
  return RealStage.start(await packagedCommand())
}

interface MeasureOptions {
  readonly rounds: number
  readonly clusters: number
  readonly holdMs: number
  readonly printsEvents: boolean
}

/** Plays the cases and prints their figures. Throws in the end if one has failed or missed an aim. */
async function measure(cases: readonly Case[], options: MeasureOptions): Promise<void> {
  const stages = new Stages()
  const rounds = Array.from({ length: options.rounds }, (_, round) => round)
  const results = new Map<Case, readonly RoundResult[]>()
  const failed: string[] = []
  const playAll = async (queue: Case[]): Promise<void> => {
    for (let scene = queue.shift(); scene !== undefined; scene = queue.shift()) {
      const misses: string[] = []
      try {
        const played = await stages.play(scene, rounds, options.holdMs)
        results.set(scene, played)
        misses.push(...played.flatMap(missesIn))
      } catch (error) {
        misses.push(describeError(error))
      }
      if (misses.length > 0) failed.push(scene.name)
      console.log([`${misses.length > 0 ? 'FAIL' : 'ok  '} ${scene.name}`, ...misses].join('\n'))
      if (options.printsEvents) printWorstRound(results.get(scene) ?? [])
    }
  }
  const shared = cases.filter(({ runsAlone }) => runsAlone !== true)
  const length = Math.min(options.clusters, shared.length)
  await stages.prepare(length)
  await Promise.all(Array.from({ length }, () => playAll(shared)))
  await stages.close()
  await playAll(cases.filter(({ runsAlone }) => runsAlone === true))
  await stages.close()
  printTable(cases, results)
  if (failed.length > 0) throw new Error(`These cases have failed: ${failed.join(', ')}`)
}

function missesIn({ misses }: RoundResult, round: number): string[] {
  return misses.map((miss) => `round ${round + 1}: ${miss}`)
}

function printWorstRound(played: readonly RoundResult[]): void {
  const [worst] = played.toSorted((a, b) => b.silentMs - a.silentMs)
  if (worst !== undefined) console.log([JSON.stringify(worst.cast), ...worst.events].join('\n'))
}

function printTable(
  cases: readonly Case[],
  results: ReadonlyMap<Case, readonly RoundResult[]>,
): void {
  const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`
  console.log('\n| without an acknowledgement | median | worst | aim | met | records read back |')
  console.log('|---|---|---|---|---|---|')
  for (const scene of cases) {
    const played = results.get(scene)
    if (played === undefined) continue
    const { name, limit } = scene
    const times = played.map(({ silentMs }) => silentMs)
    const aim = limit === null ? 'nobody is removed' : seconds(limit.silentMs)
    const cells = [
      name,
      seconds(median(times)),
      seconds(Math.max(...times)),
      limit?.stalls === undefined ? aim : `${aim}, ${limit.stalls} stall`,
      `${played.filter(({ misses }) => misses.length === 0).length} of ${played.length}`,
      played.reduce((sum, { records }) => sum + records, 0),
    ]
    console.log(`| ${cells.join(' | ')} |`)
  }
  console.log()
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: {
      only: { type: 'string', default: '' },
      rounds: numberFlag(5),
      clusters: numberFlag(4),
      'hold-seconds': numberFlag(0),
      events: { type: 'boolean', default: false },
      list: { type: 'boolean', default: false },
    },
  })
  const cases = REAL_CASES.filter(({ name }) => new RegExp(values.only).test(name))
  if (cases.length === 0)
    throw new Error(`Cannot use --only ${values.only}: --list names no such case`)
  if (values.list) console.log(cases.map(({ name }) => name).join('\n'))
  else {
    await measure(cases, {
      rounds: countOf(values, 'rounds'),
      clusters: countOf(values, 'clusters'),
      holdMs: countOf(values, 'hold-seconds', 0) * 1000,
      printsEvents: values.events,
    })
  }
}
