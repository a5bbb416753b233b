/**
 * What a seed decides in the overload profile: the budget, the sizes and the loads. Nothing fails,
 * and no timeout is set.
 *
 * Times are those of a real cluster. Bytes are scaled down by about 256, so that a seed is cheap: the
 * memory budget, the records, the TCP window, and the speed of nodes and links.
 */
import { World } from '#foundation/simulated'
import type { SimNetworkOptions, WorkCosts } from '#foundation/simulated'
import { calmCluster, withDefaultTimeouts } from '../cluster/profile.ts'
import type { ClusterPlan } from '../cluster/profile.ts'
import type { ProfileBounds } from '../seeds.ts'

export const KIB = 1024
/** What a node can read, write, receive and send in all. */
export const NODE_BYTES_PER_SECOND = 3072 * KIB
/** A leader receives and writes a produced byte, and reads and sends it for each of two followers. */
export const PRODUCE_COST = 6
/** It reads and sends a fetched byte. */
export const FETCH_COST = 2
export const COSTS: WorkCosts = {
  turnMs: 0.2,
  callbackMs: 0.05,
  callMs: 0.05,
  byteMs: 1000 / NODE_BYTES_PER_SECOND,
}
/** The connections that clients can still open beside those that last the whole run. */
export const SPARE_CONNECTIONS = 20
/** An upper bound for those of other nodes, the small client and the inspector. */
const OTHER_CONNECTIONS = 12
/** The load lasts this long for each of the profile's `operations`. */
const OPERATION_MS = 100

/** `loads.ts` describes each. */
const LOAD_KINDS = [
  'producers',
  'leaderAckProducers',
  'consumers',
  'largeReaders',
  'largeWriters',
  'deafReaders',
  'impostors',
  'storm',
] as const
export type LoadKind = (typeof LOAD_KINDS)[number]

export interface OverloadProfile extends ClusterPlan {
  readonly seed: number
  readonly network: SimNetworkOptions
  /** `queued.max.request.bytes` */
  readonly budgetBytes: number
  /** The one record of an ordinary batch, and of a large one. */
  readonly recordBytes: number
  readonly largeRecordBytes: number
  /** Producers ask for this many times what a node can do, and so do consumers. */
  readonly factor: number
  /** Each node leads some of the producers' partitions. Otherwise node 1 leads all. */
  readonly isSpread: boolean
  /** How many clients each load of this seed has. */
  readonly loads: ReadonlyMap<LoadKind, number>
  readonly loadMs: number
  /** The duration and the number of the loads, by which a failing seed is shrunk. */
  readonly operations: number
  readonly faults: number
}

export function drawOverload(seed: number, bounds: ProfileBounds = {}): OverloadProfile {
  const prng = new World({ seed }).prng('overload profile')
  const budgetBytes = prng.pick([512, 512, 1024]) * KIB
  const factor = prng.pick([1, 2, 4, 10, 10])
  const clientCounts: Record<LoadKind, number> = {
    producers: prng.int(12, 40),
    leaderAckProducers: prng.int(4, 12),
    consumers: prng.int(8, 24),
    largeReaders: prng.int(6, 12),
    largeWriters: prng.int(1, 3),
    deafReaders: prng.int(2, 4),
    impostors: prng.int(6, 12),
    storm: 2 * SPARE_CONNECTIONS + 3 * factor,
  }
  // Consecutive seeds go through all loads, so that a few of them reach each.
  const first = LOAD_KINDS[seed % LOAD_KINDS.length] as LoadKind
  const others = LOAD_KINDS.filter((kind) => prng.chance(kind === 'producers' ? 0.6 : 0.3))
  const kinds = [...new Set([first, ...others])].slice(0, bounds.faultsMax)
  const lasting = kinds.reduce((sum, kind) => sum + (kind === 'storm' ? 0 : clientCounts[kind]), 0)
  const operations = Math.min(prng.int(80, 120), bounds.operationsMax ?? Infinity)
  const { nodes, disk } = calmCluster(3, {
    'queued.max.request.bytes': String(budgetBytes),
    'socket.request.max.bytes': String(budgetBytes),
    'message.max.bytes': String(budgetBytes),
    'replica.fetch.max.bytes': String(budgetBytes / 16),
    'replica.fetch.response.max.bytes': String(budgetBytes / 4),
    'max.connections': String(lasting + OTHER_CONNECTIONS + SPARE_CONNECTIONS),
    'log.flush.before.ack': String(prng.chance(0.25)),
  })
  return {
    seed,
    nodes: withDefaultTimeouts(nodes),
    disk,
    network: { splitChance: 0, windowBytes: prng.pick([32, 64]) * KIB },
    budgetBytes,
    recordBytes: Math.floor(budgetBytes / prng.pick([36, 48])),
    largeRecordBytes: budgetBytes / prng.pick([2, 4]),
    factor,
    isSpread: prng.chance(0.2),
    loads: new Map(kinds.map((kind) => [kind, clientCounts[kind]])),
    loadMs: operations * OPERATION_MS,
    operations,
    faults: kinds.length,
  }
}

export function describeOverload(profile: OverloadProfile): string {
  const { budgetBytes, recordBytes, largeRecordBytes, factor, isSpread, loadMs, network } = profile
  const loads = [...profile.loads].map(([kind, count]) => `${kind}=${count}`).join(' ')
  const flush = profile.nodes[0]?.properties.get('log.flush.before.ack')
  return `${loads} factor=${factor} for ${loadMs} ms budget=${budgetBytes} records=${recordBytes},${largeRecordBytes} window=${network.windowBytes} spread=${isSpread} flush.before.ack=${flush}`
}
