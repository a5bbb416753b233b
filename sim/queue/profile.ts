/**
 * What a seed decides in the queue profile. The nodes flush before they acknowledge, except in one
 * seed of seven: there they have default settings, and the only faults are those of `cuts.ts`.
 *
 * Faults. Those of the cluster profile, except lost and rotting disks, and those of `mishaps.ts`,
 * which strike the programs and the nodes that they depend on.
 *
 * Checks. `ledger.ts` and `due-times.ts` have those of the jobs, and `program.ts` those of one process.
 */
import type { Prng } from '#foundation/base'
import { World } from '#foundation/simulated'
import type { Timing } from '#libraries/queue'
import { STORE_URL } from '../backup/profile.ts'
import { withDefaultSettings } from '../cluster/cuts/plan.ts'
import { describeCluster, drawOfSize, FAULT_KINDS, POWER_FAULT_KINDS } from '../cluster/profile.ts'
import type { ClusterProfile } from '../cluster/profile.ts'
import type { ProfileBounds } from '../seeds.ts'

/** Jobs are added, and faults strike, for `operations` times this long. */
export const TICK_MS = 100
/** Far below the defaults, like the locks, because waiting for a dead member costs CPU time. */
const SESSION_MS = 3_000
const HEARTBEAT_MS = 1_000

const MISHAP_KINDS = [
  'kill',
  'killAtAnswer',
  'powerCut',
  'pause',
  'isolate',
  'cutConnections',
  'clockJump',
  'killLeader',
  'killCoordinator',
] as const
export type MishapKind = (typeof MISHAP_KINDS)[number]

/** A `flaky` job fails a few times, a `doomed` one always, and a `final` one throws FinalError. */
const ODD_KINDS = ['slow', 'flaky', 'doomed', 'final', 'undecodable', 'hanging'] as const
export type JobKind = (typeof ODD_KINDS)[number] | 'quick' | 'crashing' | 'scheduled'

export interface QueuePlan {
  /** At the start. The first program raises it to 2. */
  readonly shareVersion: 1 | 2
  readonly partitions: number
  /** The records of an existing topic are jobs too. */
  readonly hasTopic: boolean
  /** The concurrency of each worker. */
  readonly workers: readonly number[]
  readonly lockMs: number
  readonly attempts: number
  readonly pauseMs: number
  readonly timeoutMs: number
  /** The kinds of job beside the quick ones. */
  readonly oddKinds: readonly JobKind[]
  readonly crashingJobs: number
  readonly delayMsMax: number
  readonly retriesLetters: boolean
  /** How often a program closes its queue and starts again. That is no fault. */
  readonly restarts: number
  readonly mishapKinds: readonly MishapKind[]
  /** The share of the jobs that are added with an id of their own. */
  readonly customIdChance: number
  /** Of the schedule, which is due each second. Null: there is none. */
  readonly timing: Timing | null
  readonly cancels: boolean
  readonly pauses: boolean
  /** How far the wall clocks are off from the start. That is no fault. */
  readonly programSkewMs: number
  readonly nodeSkewMs: number
  readonly hasBackup: boolean
  /** The faults include that of `unwritable.ts`. */
  readonly hasUnwritableTopics: boolean
  /** The nodes back up often, and in the end a point is restored (`restored.ts`). */
  readonly restores: boolean
  /** The shared state begins at version 1, and has jobs before a program migrates it. */
  readonly isOld: boolean
  /** The run has the second queue of `results.ts`. */
  readonly asksForResults?: boolean
  /** The run ends with the queue of `long-job.ts`. */
  readonly hasLongJob?: boolean
  /** The operator calls `cancelAll`. */
  readonly empties: boolean
  /** Only in seeds with aimed power cuts. */
  readonly cuts?: {
    /** The coordinators' topics set `flush.before.ack=true`, so a job's original is gone for good. */
    readonly flushesProgress: boolean
    /** All jobs are on disk before the first worker starts. So a lost job is no unflushed tail. */
    readonly hasBacklog: boolean
    readonly erases: boolean
  }
}

export interface QueueProfile extends ClusterProfile {
  readonly queue: QueuePlan
}

export function drawQueue(seed: number, bounds: ProfileBounds = {}): QueueProfile {
  if (seed % 7 === 4) return drawWithCuts(seed, bounds)
  const prng = new World({ seed }).prng('queue profile')
  // Three nodes cost three times as much, and a program's faults need only one.
  const cluster = drawOfSize(seed, prng.chance(0.6) ? 1 : 3)
  const isCalm = prng.chance(0.2)
  const mayLoseReplica = cluster.replicationFactor === 3 && cluster.minInsyncReplicas < 3
  const plan = drawPlan(prng, mayLoseReplica && !isCalm && bounds.faultsMax !== 0)
  // Only with several leaders can the requests of one step of a reading be far apart.
  const restores = plan.customIdChance > 0 && seed % (cluster.nodes.length > 1 ? 2 : 5) === 0
  const queue = {
    ...plan,
    restores,
    isOld: seed % 3 === 1,
    hasBackup: plan.hasBackup || restores,
    asksForResults: seed % 4 === 3,
    hasLongJob: !restores && seed % 8 === 1,
    empties: empties(seed),
  }
  // A queue's first cancel or pause takes up to five seconds.
  const ticks = prng.int(30, 70) + (queue.cancels || queue.pauses || queue.empties ? 50 : 0)
  const faults = isCalm ? 0 : prng.int(1, 8)
  const gapMs = (ticks * TICK_MS) / (faults + 1)
  const properties = propertiesOf(queue)
  const possible = [...FAULT_KINDS, ...POWER_FAULT_KINDS].filter((kind) => kind !== 'wipe')
  return {
    ...cluster,
    seed,
    nodes: cluster.nodes.map((node) => ({
      ...node,
      properties: new Map([...node.properties, ...properties]),
    })),
    flushBeforeAck: true,
    deletesTopics: false,
    preallocates: false,
    network: isCalm ? { ...cluster.network, cutChance: 0, stallChance: 0 } : cluster.network,
    operations: Math.min(ticks, bounds.operationsMax ?? Infinity),
    faultKinds: possible.filter((kind) => prng.chance(kind.startsWith('powerCut') ? 0.5 : 0.2)),
    faults: Math.min(faults, bounds.faultsMax ?? Infinity),
    faultGapMs: [Math.round(0.1 * gapMs), Math.round(1.9 * gapMs)],
    queue,
  }
}

function empties(seed: number): boolean {
  return seed % 11 < 4
}

function drawWithCuts(seed: number, bounds: ProfileBounds): QueueProfile {
  const prng = new World({ seed }).prng('queue profile with cuts')
  const cluster = drawOfSize(seed, 3)
  const cuts = {
    flushesProgress: prng.chance(0.6),
    hasBacklog: prng.chance(0.6),
    erases: prng.chance(0.4),
  }
  // These features need the shared state.
  const plain = {
    customIdChance: 0,
    timing: null,
    cancels: false,
    pauses: false,
    retriesLetters: false,
  }
  const queue: QueuePlan = {
    ...drawPlan(prng, false),
    ...(prng.chance(0.7) && plain),
    ...(cuts.hasBacklog && { delayMsMax: 20_000 }),
    oddKinds: ['flaky', 'flaky', 'doomed', 'final', 'slow'],
    mishapKinds: [],
    hasTopic: false,
    hasBackup: false,
    restores: false,
    isOld: prng.chance(0.2),
    empties: empties(seed),
    cuts,
  }
  const nodes = cluster.nodes.map((node) => ({
    ...node,
    properties: new Map([...node.properties, ...propertiesOf(queue)]),
  }))
  return {
    ...cluster,
    seed,
    nodes: withDefaultSettings(nodes),
    aimsCuts: true,
    flushBeforeAck: false,
    operations: 0,
    faultKinds: ['powerCutAll'],
    faults: Math.min(prng.int(2, 3), bounds.faultsMax ?? Infinity),
    queue,
  }
}

export function describeQueue(profile: QueueProfile): string {
  return `${JSON.stringify(profile.queue)} ${describeCluster(profile)}`
}

/** The nemesis or the network does harm in this run. */
export function hasFaults({ faults, network }: QueueProfile): boolean {
  return faults > 0 || Boolean(network.cutChance) || Boolean(network.stallChance)
}

export function mayJumpNodeClocks({ faults, faultKinds }: QueueProfile): boolean {
  return faults > 0 && faultKinds.includes('clockJump')
}

function drawPlan(
  prng: Prng,
  mayBeUnwritable: boolean,
): Omit<QueuePlan, 'restores' | 'isOld' | 'empties'> {
  const lockMs = prng.pick([1_000, 1_500])
  return {
    shareVersion: prng.pick([1, 2]),
    partitions: prng.pick([1, 1, 2, 3]),
    hasTopic: prng.chance(0.25),
    workers: Array.from({ length: prng.int(1, 3) }, () => prng.pick([1, 3, 10])),
    lockMs,
    attempts: prng.int(2, 4),
    pauseMs: prng.pick([20, 300]),
    timeoutMs: 2.5 * lockMs,
    oddKinds: ODD_KINDS.filter(() => prng.chance(0.6)),
    crashingJobs: prng.pick([0, 0, 0, 0, 0, 0, 1, 2]),
    // The longest delays outlast the trimmer's first cut.
    delayMsMax: prng.pick([500, 500, 2_000, 2_000, 8_000]),
    retriesLetters: prng.chance(0.5),
    restarts: prng.pick([0, 0, 1, 5]),
    mishapKinds: [prng.pick(MISHAP_KINDS), ...MISHAP_KINDS.filter(() => prng.chance(0.25))],
    customIdChance: prng.pick([0, 0.3, 0.9]),
    timing: prng.pick([null, null, { everyMs: 1_000 }, { cron: '* * * * * *' }]),
    cancels: prng.chance(0.4),
    pauses: prng.chance(0.25),
    programSkewMs: prng.pick([0, 3_000, 3_000, 3_600_000]),
    nodeSkewMs: prng.pick([0, 0, 2_000]),
    hasBackup: prng.chance(0.25),
    hasUnwritableTopics: prng.chance(0.3) && mayBeUnwritable,
  }
}

export function propertiesOf({ lockMs, hasBackup, restores }: QueuePlan): [string, string][] {
  const timing = (kind: string) => ({
    [`group.${kind}.min.session.timeout.ms`]: SESSION_MS,
    [`group.${kind}.session.timeout.ms`]: SESSION_MS,
    [`group.${kind}.min.heartbeat.interval.ms`]: HEARTBEAT_MS,
    [`group.${kind}.heartbeat.interval.ms`]: HEARTBEAT_MS,
  })
  return Object.entries({
    ...timing('consumer'),
    ...timing('share'),
    'group.share.min.record.lock.duration.ms': lockMs,
    'group.share.record.lock.duration.ms': lockMs,
    'log.flush.before.ack': true,
    ...(hasBackup && { 'backup.url': STORE_URL, 'backup.interval.ms': restores ? 1_000 : 4_000 }),
  }).map(([key, value]) => [key, String(value)])
}
