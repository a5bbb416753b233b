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
import { HostNetwork } from '../harness/network.ts'
import { hasProgram } from '../harness/processes.ts'
import { CASES } from '../harness/silent-node/cases.ts'
import type { Case } from '../harness/silent-node/cases.ts'
import { RealStage } from '../harness/silent-node/real-stage.ts'
import { playRound } from '../harness/silent-node/round.ts'
import type { RoundResult } from '../harness/silent-node/round.ts'
import { runSuite } from '../harness/suite.ts'
import { describeError } from '../harness/eventually.ts'
import type { Suite } from '../harness/suite.ts'

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: '' },
    rounds: { type: 'string', default: '5' },
    clusters: { type: 'string', default: '4' },
    'hold-seconds': { type: 'string', default: '0' },
    events: { type: 'boolean', default: false },
    list: { type: 'boolean', default: false },
  },
})
const rounds = countOf('rounds', 1)
const clusters = countOf('clusters', 1)
const holdMs = countOf('hold-seconds', 0) * 1000
const cases = CASES.filter(({ name }) => new RegExp(values.only).test(name))
const results = new Map<Case, readonly RoundResult[]>()

function countOf(flag: 'rounds' | 'clusters' | 'hold-seconds', least: number): number {
  const count = Number(values[flag])
  if (Number.isInteger(count) && count >= least) return count
  throw new Error(`Cannot use --${flag} ${values[flag]}: wanted a whole number from ${least} on`)
}

let command: Promise<string> | undefined

async function startStage(): Promise<RealStage> {
  return RealStage.start(await (command ??= packagedCommand()))
}

/** Plays cases from `queue` until it is empty. A cluster that has failed is replaced. */
async function playAll(suite: Suite, queue: Case[], first: RealStage | null): Promise<void> {
  let stage = first
  for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
    stage ??= await startStage()
    const startMs = performance.now()
    const misses = await playCase(stage, next).catch(async (error: unknown) => {
      const words = [describeError(error), stage?.lastWords()]
      await stage?.close()
      stage = null
      return words
    })
    suite.record({
      name: next.name,
      outcome: misses.length === 0 ? 'passed' : 'failed',
      seconds: (performance.now() - startMs) / 1000,
      reason: misses.join('\n'),
    })
    if (values.events) noteWorstRound(suite, results.get(next) ?? [])
  }
  await stage?.close()
}

/** Returns the aims that were missed. */
async function playCase(stage: RealStage, scene: Case): Promise<string[]> {
  const played: RoundResult[] = []
  for (let round = 0; round < rounds; round++) {
    const result = await playRound(stage, scene, round, holdMs)
    played.push(result)
    // Nodes trust a node less each time that it fails. A new process makes the rounds independent.
    for (const id of result.removed) await stage.restart(id)
  }
  results.set(scene, played)
  return played.flatMap(({ misses }, round) => misses.map((miss) => `round ${round + 1}: ${miss}`))
}

function noteWorstRound(suite: Suite, played: readonly RoundResult[]): void {
  const [worst] = played.toSorted((a, b) => b.silentMs - a.silentMs)
  if (worst === undefined) return
  for (const line of [JSON.stringify(worst.cast), ...worst.events]) suite.note(line)
}

function printTable(): void {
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
      `${played.filter(({ misses }) => misses.length === 0).length} of ${rounds}`,
      played.reduce((sum, { records }) => sum + records, 0),
    ]
    console.log(`| ${cells.join(' | ')} |`)
  }
  console.log()
}

if (values.list) {
  for (const { name } of cases) console.log(name)
} else {
  await runSuite('a silent node', {}, async (suite) => {
    const obstacle = (await hasProgram('nft'))
      ? await HostNetwork.obstacle()
      : 'there is no nft command (nftables)'
    if (obstacle !== null) return suite.skip('all cases', obstacle)
    const shared = cases.filter(({ runsAlone }) => runsAlone !== true)
    // All clusters start before the first round, which their starts would slow down.
    const length = Math.min(clusters, shared.length)
    const stages = await Promise.all(Array.from({ length }, startStage))
    await Promise.all(stages.map((stage) => playAll(suite, shared, stage)))
    await playAll(
      suite,
      cases.filter(({ runsAlone }) => runsAlone === true),
      null,
    )
    printTable()
  })
}
