/**
 * What a seed decides in the groups profile. Every run has a consumer group and a share group,
 * and half of the runs a streams group too.
 *
 * Faults. Those of the cluster profile, except lost and rotting disks. Leaders and coordinators also
 * move by election. Members crash, stall, leave, lose answers and change their subscriptions, and
 * topics gain partitions. Some runs end with a kill or a power cut of all nodes. Some go on
 * with power cuts that take records from a topic, and leave the positions of its readers.
 *
 * Checks. The `workload.ts` of each folder lists them.
 */
import type { Prng } from '#foundation/base'
import { World } from '#foundation/simulated'
import { describeCluster, drawOfSize, FAULT_KINDS, POWER_FAULT_KINDS } from '../cluster/profile.ts'
import type { ClusterProfile } from '../cluster/profile.ts'
import type { ProfileBounds } from '../seeds.ts'

/** The faults last for `operations` times this long. */
export const TICK_MS = 100
/** A lock that no run outlasts. With it, a record that is not released is missing at the end. */
export const ENDLESS_LOCK_MS = 3_000_000
const HEARTBEAT_MS = 700

export interface ConsumerPlan {
  /** Each seat is an application instance, which has one member at a time. */
  readonly seats: number
  /** The first so many seats have an instance id. */
  readonly staticSeats: number
  /** How often a member speaks the classic protocol. */
  readonly classicChance: number
  /** Classic members keep their partitions while they join again (KIP-429). */
  readonly isCooperative: boolean
  readonly policy: 'bidirectional' | 'upgrade'
  readonly regexChance: number
  readonly sessionMs: number
  readonly rebalanceMs: number
}

export interface SharePlan {
  readonly members: number
  readonly lockMs: number
  readonly deliveryLimit: number
  readonly isReadCommitted: boolean
  readonly hasDeadLetters: boolean
}

/** Its members have the timeouts of the consumers. */
export interface StreamsPlan {
  /** How many threads each application instance has. */
  readonly threads: readonly number[]
  /** The threads of the first so many instances have instance ids. */
  readonly staticInstances: number
  readonly standbyReplicas: number
  /** Of the source topic, at first. */
  readonly partitions: number
  /**
   * What the topology says of its repartition topic. With a count, the source topic may grow. With
   * 0, the first subtopology has a store too.
   */
  readonly repartitions: number
  /** The source topic is created while the members run. */
  readonly isSourceLate: boolean
}

export interface GroupsProfile extends ClusterProfile {
  readonly consumers: ConsumerPlan
  readonly shares: SharePlan
  readonly streams: StreamsPlan | null
  /** The `transaction.version` of producers and of offset commits. Null: no transactions. */
  readonly transactionVersion: 0 | 2 | null
  /** The first fault cuts this node off until it is replaced. Clients still reach it. */
  readonly deposes: 'coordinator' | 'leader' | null
  /** Once all is well, all nodes go down, and all must become well again. */
  readonly endsWithOutage: boolean
  /** How many power cuts of all nodes follow at the very end, for `lost-tail/workload.ts`. */
  readonly lostTails: number
}

export function drawGroups(seed: number, bounds: ProfileBounds = {}): GroupsProfile {
  const world = new World({ seed })
  const prng = world.prng('groups profile')
  // More than three nodes would cost time, and show nothing new about groups.
  const cluster = drawOfSize(seed, prng.chance(0.4) ? 1 : 3)
  const consumers = drawConsumers(prng)
  const shares = drawShares(prng)
  const ofStreams = world.prng('streams plan')
  const streams = ofStreams.chance(0.5) ? drawStreams(ofStreams) : null
  const properties = Object.entries({
    ...drawProperties(prng, cluster, consumers),
    ...(streams === null ? {} : drawStreamsProperties(ofStreams, streams, consumers)),
  }).map(([key, value]) => [key, String(value)] as const)
  const possible = cluster.flushBeforeAck ? [...FAULT_KINDS, ...POWER_FAULT_KINDS] : FAULT_KINDS
  const faultKinds = possible.filter((kind) => kind !== 'wipe' && prng.chance(0.3))
  const ticks = prng.int(50, 120)
  const faults = faultKinds.length === 0 || prng.chance(0.1) ? 0 : prng.int(1, 5)
  const gapMs = (ticks * TICK_MS) / (faults + 1)
  const mayDepose = faults > 0 && cluster.nodes.length > 1 && prng.chance(0.2)
  return {
    ...cluster,
    seed,
    nodes: cluster.nodes.map((node) => ({
      ...node,
      properties: new Map([...node.properties, ...properties]),
    })),
    deletesTopics: false,
    preallocates: false,
    operations: Math.min(ticks, bounds.operationsMax ?? Infinity),
    faultKinds,
    faults: Math.min(faults, bounds.faultsMax ?? Infinity),
    faultGapMs: [Math.round(0.1 * gapMs), Math.round(1.9 * gapMs)],
    consumers,
    shares,
    streams,
    transactionVersion: prng.pick([null, null, 0, 2]),
    deposes: mayDepose ? prng.pick(['coordinator', 'leader']) : null,
    endsWithOutage: prng.chance(0.3),
    // The positions survive only if the coordinators flush.
    lostTails: cluster.flushBeforeAck ? prng.pick([0, 0, 0, 1, 1, 2]) : 0,
  }
}

export function describeGroups(profile: GroupsProfile): string {
  const { consumers, shares, streams, transactionVersion, deposes } = profile
  const ending = { endsWithOutage: profile.endsWithOutage, lostTails: profile.lostTails }
  const own = JSON.stringify({ consumers, shares, streams, transactionVersion, deposes, ...ending })
  return `${own} ${describeCluster(profile)}`
}

function drawConsumers(prng: Prng): ConsumerPlan {
  const seats = prng.int(2, 4)
  return {
    seats,
    staticSeats: prng.pick([0, 1, seats]),
    classicChance: prng.pick([0, 0.3, 0.6]),
    isCooperative: prng.chance(0.5),
    policy: prng.chance(0.85) ? 'bidirectional' : 'upgrade',
    regexChance: prng.pick([0, 0, 0.5]),
    sessionMs: prng.pick([2_500, 4_000]),
    rebalanceMs: prng.pick([2_000, 5_000]),
  }
}

function drawShares(prng: Prng): SharePlan {
  return {
    members: prng.int(2, 3),
    lockMs: prng.pick([1_000, 1_000, 2_500, ENDLESS_LOCK_MS]),
    deliveryLimit: prng.pick([2, 3, 5]),
    isReadCommitted: prng.chance(0.7),
    hasDeadLetters: prng.chance(0.6),
  }
}

function drawStreams(prng: Prng): StreamsPlan {
  const threads = prng.pick([[2], [1, 1], [2, 1], [2, 1], [2, 2], [1, 1, 1], [2, 1, 1]])
  return {
    threads,
    staticInstances: prng.pick([0, 0, 1, threads.length]),
    standbyReplicas: prng.pick([0, 1, 1, 2]),
    partitions: prng.int(2, 3),
    repartitions: prng.pick([0, 2, 3]),
    isSourceLate: prng.chance(0.15),
  }
}

type Properties = Record<string, string | number>

function drawTiming(prng: Prng, kind: string, sessionMs: number): Properties {
  return {
    [`group.${kind}.min.session.timeout.ms`]: sessionMs,
    [`group.${kind}.session.timeout.ms`]: sessionMs,
    [`group.${kind}.min.heartbeat.interval.ms`]: HEARTBEAT_MS,
    [`group.${kind}.heartbeat.interval.ms`]: HEARTBEAT_MS,
    [`group.${kind}.assignment.interval.ms`]: prng.pick([0, 1_000]),
  }
}

function drawStreamsProperties(prng: Prng, plan: StreamsPlan, { sessionMs }: ConsumerPlan) {
  return {
    ...drawTiming(prng, 'streams', sessionMs),
    'group.streams.initial.rebalance.delay.ms': prng.pick([0, 1_000]),
    'group.streams.num.standby.replicas': plan.standbyReplicas,
  }
}

function drawProperties(
  prng: Prng,
  cluster: ClusterProfile,
  { sessionMs, policy }: ConsumerPlan,
): Properties {
  const compacting = {
    'log.roll.ms': 3_000,
    'log.cleaner.backoff.ms': 1_000,
    'log.cleaner.delete.retention.ms': 3_000,
    'log.cleaner.dedupe.buffer.size': 2_097_152,
    'share.coordinator.state.topic.prune.interval.ms': 2_000,
    'share.coordinator.cold.partition.snapshot.interval.ms': 4_000,
  }
  return {
    ...drawTiming(prng, 'consumer', sessionMs),
    ...drawTiming(prng, 'share', sessionMs),
    'group.consumer.migration.policy': policy,
    'group.min.session.timeout.ms': sessionMs,
    'group.initial.rebalance.delay.ms': prng.pick([0, 300]),
    'group.share.min.record.lock.duration.ms': 1_000,
    'group.share.max.record.lock.duration.ms': ENDLESS_LOCK_MS,
    'share.coordinator.state.topic.num.partitions': prng.int(1, 2),
    'share.coordinator.state.topic.replication.factor': cluster.replicationFactor,
    'share.coordinator.state.topic.min.isr': cluster.minInsyncReplicas,
    'share.coordinator.snapshot.update.records.per.snapshot': prng.pick([3, 500]),
    ...(prng.chance(0.25) ? compacting : {}),
  }
}
