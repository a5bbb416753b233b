/**
 * What a seed decides in the cluster profile: the nodes, their settings, the workload and the
 * faults.
 *
 * Faults. Nodes are killed, paused for up to 20 s, or stopped cleanly. The network resets
 * connections, stalls, and partitions in one or both directions. Disks stall. Clocks drift and
 * jump. A node that has left every ISR may lose its data, except for its metadata log. With
 * `flush.before.ack`, machines also lose power, writes and syncs fail, and disks fill up. In one
 * seed of seven, bits flip in flushed batches of one node, if another node has a good copy. In
 * one seed of five, disks lose records that other nodes have, and replicas move between log dirs.
 * In some seeds, most restarts find bad index files (`../bad-indexes.ts`).
 *
 * Checks. Each record that was acknowledged with acks=all, or read by a consumer, stays in the log
 * exactly once and at its offset. Within two minutes after the last fault, all replicas are in sync
 * and have the same bytes. `transactions/workload.ts` has the checks for transactions.
 */
import type { Prng } from '#foundation/base'
import { World } from '#foundation/simulated'
import type { SimNetworkOptions, VolumeOptions } from '#foundation/simulated'
import { withJournal } from '../journal-size.ts'
import type { ProfileBounds } from '../seeds.ts'
import { drawTransactions, TIMEOUT_CHECK_MS } from './transactions/plan.ts'
import type { TransactionPlan } from './transactions/plan.ts'

export const FAULT_KINDS = [
  'kill',
  'killAll',
  'killAtAnswer',
  'pause',
  'cleanRestart',
  'isolate',
  'split',
  'oneWay',
  'stallLink',
  'cutConnections',
  'slowDisk',
  'clockJump',
  'wipe',
] as const
export const POWER_FAULT_KINDS = [
  'powerCut',
  'powerCutAll',
  'powerCutAtAnswer',
  'writeError',
  'syncError',
  'noSpace',
] as const
/** Only `slow.ts` draws these. */
export const SLOW_FAULT_KINDS = ['shortPause', 'shortDiskStall', 'slowFlushes', 'busyCpu'] as const
export type FaultKind =
  | (typeof FAULT_KINDS)[number]
  | (typeof POWER_FAULT_KINDS)[number]
  | (typeof SLOW_FAULT_KINDS)[number]
  | 'rot'

/** `racks.ts` says what each means. */
export type RackLayout = 'none' | 'some' | 'two' | 'three' | 'own'

export interface NodePlan {
  readonly id: number
  readonly host: string
  readonly driftPpm: number
  /** The node is a voter of the metadata quorum. */
  readonly isController: boolean
  readonly properties: ReadonlyMap<string, string>
}

export interface ClusterProfile {
  readonly seed: number
  readonly nodes: readonly NodePlan[]
  readonly flushBeforeAck: boolean
  readonly replicationFactor: number
  readonly minInsyncReplicas: number
  /** Clients delete topics, and recreate them with the same names. */
  readonly deletesTopics: boolean
  /** The topics that clients create have `preallocate=true`. */
  readonly preallocates: boolean
  readonly network: SimNetworkOptions
  readonly disk: VolumeOptions
  readonly clients: number
  /** The longest pause between two operations of a client. */
  readonly thinkMs: number
  readonly operations: number
  readonly faultKinds: readonly FaultKind[]
  readonly faults: number
  readonly faultGapMs: readonly [number, number]
  /** The node whose disk flips bits, if any. */
  readonly rottingNode: number | null
  /** Before most restarts, index files are removed, emptied, corrupted or replaced by older copies. */
  readonly spoilsIndexes?: boolean
  /** Null in seeds without transactions. */
  readonly transactions: TransactionPlan | null
  /** How often a disk loses what it had stored: see `disks/losses.ts`. Default: never. */
  readonly diskLosses?: number
  /** In the end all replicas of a partition lose their files: see `lost-segments.ts`. */
  readonly losesSegments?: boolean
  /** The nodes have default settings, and power cuts aim at operations: see `cuts/run.ts`. */
  readonly aimsCuts?: boolean
  /** Default: each node has its own. */
  readonly racks?: RackLayout
}

export type ClusterPlan = Pick<ClusterProfile, 'nodes' | 'disk'>

export const LOG_DIR = '/data'
export const KAFKA_PORT = 9092
export const CONTROLLER_PORT = 9093
/** The fraction of seeds that also run transactions. Such a seed costs more than twice as much. */
const TRANSACTION_SHARE = 0.07
/** The fraction of seeds that set no timeout, as most users do. A timeout that is set replaces the product's own rules. */
const DEFAULT_TIMEOUTS_SHARE = 0.4
const TIMEOUT_KEYS = [
  'replica.lag.time.max.ms',
  'broker.session.timeout.ms',
  'broker.heartbeat.interval.ms',
]

export function drawCluster(
  seed: number,
  bounds: ProfileBounds = {},
  transactionShare = TRANSACTION_SHARE,
  defaultTimeoutsShare = DEFAULT_TIMEOUTS_SHARE,
): ClusterProfile {
  const world = new World({ seed })
  const prng = world.prng('cluster profile')
  const nodeCount = prng.pick([1, 2, 3, 3, 3, 3, 4, 5])
  const replicationFactor = Math.min(nodeCount, 3)
  const minInsyncReplicas = prng.chance(0.8) ? Math.max(1, replicationFactor - 1) : 1
  const flushBeforeAck = prng.chance(0.6)
  const shared = drawProperties(prng, { nodeCount, replicationFactor, minInsyncReplicas })
  shared.set('log.flush.before.ack', String(flushBeforeAck))
  if (world.prng('timeouts').chance(defaultTimeoutsShare)) {
    for (const key of TIMEOUT_KEYS) shared.delete(key)
  }
  const calm = prng.chance(0.1)
  const possible = flushBeforeAck ? [...FAULT_KINDS, ...POWER_FAULT_KINDS] : FAULT_KINDS
  const drawn = calm ? [] : possible.filter(() => prng.chance(0.35))
  const rottingNode =
    drawn.length > 0 && nodeCount > 1 && seed % 7 === 3 ? 1 + (seed % nodeCount) : null
  const faultKinds = rottingNode === null ? drawn : withRot(drawn)
  // Only the scrubber finds damage in records that no client reads.
  if (rottingNode !== null) shared.set('log.scrub.interval.ms', '2000')
  const transactions = drawTransactions(seed, transactionShare)
  for (const [key, value] of Object.entries(transactions?.nodeProperties ?? {}))
    shared.set(key, value)
  const operations = prng.int(60, 400)
  const faults = faultKinds.length === 0 ? 0 : prng.int(3, 25)
  const clients = prng.int(2, 4)
  const faultGapMs = prng.pick([[20, 400] as const, [200, 2_000] as const, [1_000, 6_000] as const])
  // Spread the operations over the whole time of the faults.
  const thinkMs = ((faultGapMs[0] + faultGapMs[1]) * Math.max(faults, 5) * clients) / operations
  return {
    seed,
    nodes: planNodes(prng, nodeCount, withJournal(seed, shared)),
    flushBeforeAck,
    replicationFactor,
    minInsyncReplicas,
    deletesTopics: prng.chance(0.3),
    preallocates: world.prng('preallocation').chance(0.15),
    network: {
      splitChance: prng.pick([0, 0, 0.2]),
      cutChance: calm ? 0 : prng.pick([0, 0, 0.001]),
      stallChance: calm ? 0 : prng.pick([0, 0, 0.005]),
    },
    disk: { syncMs: prng.pick([[0.1, 3] as const, [0.1, 3] as const, [1, 40] as const]) },
    clients,
    thinkMs,
    operations: Math.min(operations, bounds.operationsMax ?? Infinity),
    faultKinds,
    faults: Math.min(faults, bounds.faultsMax ?? Infinity),
    faultGapMs,
    rottingNode,
    spoilsIndexes: world.prng('spoiling').chance(transactions === null ? 0.15 : 0.4),
    transactions,
  }
}

/** A cluster of this size, without bit rot or transactions, for a profile with a workload of its own. */
export function drawOfSize(seed: number, nodeCount: number): ClusterProfile {
  const profile = drawCluster(seed, {}, 0)
  const fits = profile.nodes.length === nodeCount && profile.rottingNode === null
  return fits ? profile : drawOfSize(seed + 1_000_003, nodeCount)
}

/** Up to three nodes that replicate everything, for a scripted test. */
export function calmCluster(
  nodeCount: number,
  properties: Readonly<Record<string, string>>,
): ClusterPlan {
  const prng = new World({ seed: 1 }).prng('calm cluster')
  const size = {
    nodeCount,
    replicationFactor: nodeCount,
    minInsyncReplicas: Math.max(1, nodeCount - 1),
  }
  const shared = new Map([...drawProperties(prng, size), ...Object.entries(properties)])
  return { nodes: planNodes(prng, nodeCount, withJournal(1, shared)), disk: {} }
}

/** The same nodes, which set no timeout and whose clocks do not drift. */
export function withDefaultTimeouts(nodes: readonly NodePlan[]): NodePlan[] {
  return nodes.map((node) => {
    const properties = new Map([...node.properties].filter(([key]) => !TIMEOUT_KEYS.includes(key)))
    return { ...node, driftPpm: 0, properties }
  })
}

/** Bit rot excludes wipes, because a wipe could destroy the last good copy. */
function withRot(kinds: readonly FaultKind[]): FaultKind[] {
  return [...kinds.filter((kind) => kind !== 'wipe'), 'rot']
}

export function describeCluster(profile: ClusterProfile): string {
  const { nodes, flushBeforeAck, replicationFactor, minInsyncReplicas, clients } = profile
  const { operations, faults, faultKinds, faultGapMs, network } = profile
  return `nodes=${nodes.length} racks=${profile.racks ?? 'own'} flush.before.ack=${profile.aimsCuts === true ? 'auto' : flushBeforeAck} rf=${replicationFactor} min.isr=${minInsyncReplicas} preallocate=${profile.preallocates} deletes=${profile.deletesTopics} clients=${clients} operations=${operations} faults=${faults} (${faultKinds.join(' ')}) every ${faultGapMs.join('-')} ms disk losses=${profile.diskLosses ?? 0} transactions=${JSON.stringify(profile.transactions)} network=${JSON.stringify(network)} ${[...(nodes[0]?.properties ?? [])].map(([key, value]) => `${key}=${value}`).join(' ')}`
}

interface Size {
  readonly nodeCount: number
  readonly replicationFactor: number
  readonly minInsyncReplicas: number
}

function drawProperties(prng: Prng, size: Size): Map<string, string> {
  return new Map([
    ['log.dirs', LOG_DIR],
    ['http.listener', ''],
    ['controller.listener.names', 'CONTROLLER'],
    ['inter.broker.listener.name', 'PLAINTEXT'],
    ['listener.security.protocol.map', 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT'],
    ['auto.create.topics.enable', 'false'],
    ['unclean.leader.election.enable', 'false'],
    ['default.replication.factor', String(size.replicationFactor)],
    ['min.insync.replicas', String(size.minInsyncReplicas)],
    ['offsets.topic.num.partitions', '2'],
    ['offsets.topic.replication.factor', String(size.replicationFactor)],
    ['transaction.state.log.num.partitions', '2'],
    ['transaction.state.log.replication.factor', String(size.replicationFactor)],
    ['transaction.state.log.min.isr', String(size.minInsyncReplicas)],
    ['share.coordinator.state.topic.num.partitions', '2'],
    ['share.coordinator.state.topic.replication.factor', String(size.replicationFactor)],
    ['share.coordinator.state.topic.min.isr', String(size.minInsyncReplicas)],
    ['transaction.abort.timed.out.transaction.cleanup.interval.ms', String(TIMEOUT_CHECK_MS)],
    ['replica.lag.time.max.ms', String(prng.pick([1_500, 5_000, 30_000]))],
    ['broker.session.timeout.ms', String(prng.pick([3_000, 9_000]))],
    ['broker.heartbeat.interval.ms', '1000'],
  ])
}

function planNodes(prng: Prng, count: number, shared: ReadonlyMap<string, string>): NodePlan[] {
  const controllers = count >= 3 ? 3 : 1
  const driftPpm = prng.pick([200, 200, 50_000])
  const voters = Array.from(
    { length: controllers },
    (_, index) => `${index + 1}@node${index + 1}:${CONTROLLER_PORT}`,
  )
  return Array.from({ length: count }, (_, index) => {
    const id = index + 1
    const host = `node${id}`
    const isController = id <= controllers
    const kafka = `PLAINTEXT://:${KAFKA_PORT}`
    const properties = new Map([
      ...shared,
      ['node.id', String(id)],
      ['process.roles', isController ? 'broker,controller' : 'broker'],
      ['controller.quorum.voters', voters.join(',')],
      ['listeners', isController ? `${kafka},CONTROLLER://:${CONTROLLER_PORT}` : kafka],
      ['advertised.listeners', `PLAINTEXT://${host}:${KAFKA_PORT}`],
      ['broker.rack', `rack${id}`],
    ])
    return { id, host, driftPpm: prng.int(-driftPpm, driftPpm), isController, properties }
  })
}
