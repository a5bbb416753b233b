/**
 * How long writes stop at a real client, librdkafka, when a node of three has a full disk or falls
 * silent. The node leads one partition of the client's topic, and follows the other two. The limits
 * are those of docs/concepts/failover.md. Needs root, iproute2, nftables and Python. Exits with 1 if a
 * limit is missed.
 *
 *     node test/soak/write-stalls.ts --faults full-disk --rounds 3
 *     node test/soak/write-stalls.ts [--faults stopped,unplugged,cut-off] [--rounds 10]
 *       [--set socket.timeout.ms=3000 ...] [--events]
 *
 * The rounds take turns with the faults, and each third round hits the active controller. `--set`
 * changes a setting of the producers, and `--events` prints what the nodes and librdkafka logged.
 */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { installConfluentKafka } from '../clients/install.ts'
import { packagedCommand } from '../harness/command.ts'
import { required } from '../harness/install.ts'
import type { Child } from '../harness/processes.ts'
import { RealStage } from '../harness/silent-node/real-stage.ts'
import { NODE_IDS } from '../harness/silent-node/stage.ts'
import type { Undo } from '../harness/silent-node/stage.ts'
import { choiceOf, countOf, numberFlag } from './flags.ts'
import { needNetwork } from './needs.ts'

/** Those for which the manual states its limits. */
const PRODUCER_SETTINGS = { 'request.timeout.ms': '3000', 'socket.timeout.ms': '3000' }
const STEADY_MS = 1_000
const FAULT_MS_MAX = 30_000

interface Limits {
  /** For the partition that the node has led. */
  readonly leaderMs: number
  /** For those that it has followed. */
  readonly followerMs: number
}

interface Fault {
  begin(stage: RealStage, victim: number): Promise<Undo> | Undo
  /** @param failoverMs how long the cluster itself has needed */
  limits(isController: boolean, failoverMs: number): Limits
}

/** A client whose timeout comes before the new leader waits for a second one. */
const silenceLimits: Fault['limits'] = (isController, failoverMs) => ({
  leaderMs: isController && failoverMs > 3_000 ? 8_500 : 5_500,
  followerMs: isController ? 4_500 : 3_000,
})

const FAULTS = {
  'full-disk': {
    begin: (stage, victim) => stage.fillDisk(victim),
    limits: () => ({ leaderMs: 2_000, followerMs: 2_000 }),
  },
  stopped: { begin: (stage, victim) => stage.pause(victim), limits: silenceLimits },
  /** Nobody reaches the node. */
  unplugged: { begin: (stage, victim) => stage.unplug(victim), limits: silenceLimits },
  /** Clients still reach the node, and the other nodes do not. */
  'cut-off': {
    begin: (stage, victim) =>
      stage.drop(
        NODE_IDS.filter((id) => id !== victim).flatMap((other) => [
          { from: victim, to: other },
          { from: other, to: victim },
        ]),
      ),
    limits: silenceLimits,
  },
} satisfies Record<string, Fault>

type FaultName = keyof typeof FAULTS

/** What the load answers. */
interface Sight {
  readonly longestMs: readonly number[]
  readonly steadyMs: number
  readonly problems: readonly string[]
}

interface Options {
  readonly python: readonly string[]
  readonly faults: readonly FaultName[]
  readonly settings: Readonly<Record<string, string>>
  readonly printsEvents: boolean
}

/** Prints a row of the table. Returns false if a limit is missed. */
async function playRound(stage: RealStage, round: number, options: Options): Promise<boolean> {
  const { faults } = options
  // Shifted after each pass, so that every fault meets the controller.
  const name = faults[(round + Math.floor(round / 3)) % faults.length] as FaultName
  const fault: Fault = FAULTS[name]
  const controller = await stage.probe.controller()
  const isController = round % 3 === 2
  const others = NODE_IDS.filter((id) => id !== controller)
  const victim = isController ? controller : (others[round % 3] as number)
  const load = await startLoad(stage, `stalls-${round}`, options)
  try {
    await sleep(STEADY_MS)
    const recorded = stage.recordEvents()
    await ask(load, 'mark')
    const undo = await fault.begin(stage, victim)
    const { longestMs, problems } = await untilSteady(load)
    const events = recorded()
    await undo()
    const leaderMs = longestMs[victim - 1] ?? Infinity
    const followerMs = Math.max(...longestMs.toSpliced(victim - 1, 1))
    const limits = fault.limits(isController, followerMs)
    const isMet =
      leaderMs <= limits.leaderMs && followerMs <= limits.followerMs && problems.length === 0
    const cells = [
      `${name}${isController ? ', controller' : ''}`,
      `${leaderMs} of ${limits.leaderMs} ms`,
      `${followerMs} of ${limits.followerMs} ms`,
      isMet ? 'yes' : `NO ${problems.join('; ')}`,
    ]
    console.log(`| ${cells.join(' | ')} |`)
    if (options.printsEvents) console.log([`node ${victim}`, ...events, load.stderr].join('\n'))
    return isMet
  } finally {
    await load.stop()
    // Nodes trust a node less each time that it fails. A new process makes the rounds independent.
    await stage.restart(victim)
  }
}

async function startLoad(stage: RealStage, topic: string, options: Options): Promise<Child> {
  const load = stage.startClient([
    ...options.python,
    join(import.meta.dirname, 'write-stalls-load.py'),
    `--bootstrap=${stage.bootstrap}`,
    `--topic=${topic}`,
    `--settings=${JSON.stringify(options.settings)}`,
  ])
  await load.waitForOutput(/^ready$/m, 60_000)
  return load
}

/** Waits until all partitions have taken records for a while. */
async function untilSteady(load: Child): Promise<Sight> {
  for (const endMs = performance.now() + FAULT_MS_MAX; ;) {
    await sleep(200)
    const sight = await ask(load, 'look')
    if (sight.steadyMs >= 2 * STEADY_MS || performance.now() > endMs) return sight
  }
}

async function ask(load: Child, command: 'mark' | 'look'): Promise<Sight> {
  const answer = new RegExp(`^[^]{${load.stdout.length}}(\\{"longestMs.*)\n`)
  load.write(`${command}\n`)
  await load.waitForOutput(answer, FAULT_MS_MAX)
  return JSON.parse(answer.exec(load.stdout)?.[1] ?? '') as Sight
}

const { values } = parseArgs({
  options: {
    faults: { type: 'string', default: 'stopped,unplugged,cut-off' },
    rounds: numberFlag(10),
    set: { type: 'string', multiple: true, default: [] },
    events: { type: 'boolean', default: false },
  },
})
const changes = values.set.map((pair) => pair.split('=', 2) as [string, string])
const options: Options = {
  faults: values.faults
    .split(',')
    .map((name) => choiceOf('faults', name, Object.keys(FAULTS) as FaultName[])),
  settings: { ...PRODUCER_SETTINGS, ...Object.fromEntries(changes) },
  printsEvents: values.events,
  python: await required(installConfluentKafka()),
}
const rounds = countOf(values, 'rounds')
await needNetwork()
const stage = await RealStage.start(await packagedCommand())
try {
  console.log('| fault | stall where it led | where it followed | met |\n|---|---|---|---|')
  for (let round = 0; round < rounds; round++) {
    if (!(await playRound(stage, round, options))) process.exitCode = 1
  }
} finally {
  await stage.close()
}
