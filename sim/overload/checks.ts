/** What must hold under overload. `client.ts` and `topic.ts` check each answer. */
import type { Cluster, ClusterNode } from '../cluster/cluster.ts'
import { Violation } from '../violation.ts'
import type { MemoryMeter } from './memory.ts'
import { FETCH_COST, KIB, NODE_BYTES_PER_SECOND, PRODUCE_COST } from './profile.ts'
import type { LoadKind, OverloadProfile } from './profile.ts'
import { TOPIC } from './topic.ts'
import type { LoadPartition, LoadTopic } from './topic.ts'

/** A node takes one request of this size from each connection, however short its memory is. */
const SMALL_REQUEST_BYTES = 16 * KIB
/** The longest that the small client may wait for an answer. */
const SMALL_CLIENT_MS_MAX = 3_000
/**
 * With acks=all it also waits for two fetches of each follower. They are full of others' records,
 * and take two turns for each partition that they read from the disk.
 */
const SMALL_PRODUCE_MS_MAX = 8_000
/** The part of one node's speed that must reach clients. */
const GOODPUT_SHARE_MIN = 1 / 3
/** The longest time in which a steady load may get nothing. */
const STANDSTILL_MS_MAX = 4_000
/**
 * Who must not stand still. All producers wait in one queue for memory, whatever their acks, and a
 * pass through it can take longer than the limit. So a few of them may all be at its end.
 */
const STEADY_CLIENTS: Partial<Record<LoadKind, string>> = {
  producers: 'producers',
  leaderAckProducers: 'producers',
  consumers: 'consumers',
}
const FETCHING_LOADS: readonly LoadKind[] = ['consumers', 'largeReaders', 'impostors']

/** Twice the budget, and one largest batch, which a node must take or send whatever its size. */
export function checkMemory(profile: OverloadProfile, nodeId: number, meter: MemoryMeter): void {
  const limitBytes = 2 * profile.budgetBytes + profile.largeRecordBytes
  if (meter.peakBytes <= limitBytes) return
  const message = `node ${nodeId} holds ${meter.describe()}, allowed are ${limitBytes} in all`
  throw new Violation('memory', message)
}

/** Returns the most bytes of acks=all records that a leader has and a follower of it lacks. */
export function checkAhead(profile: OverloadProfile, cluster: Cluster, topic: LoadTopic): number {
  const { budgetBytes, recordBytes, loads } = profile
  const smallCount = recordBytes < SMALL_REQUEST_BYTES ? (loads.get('producers') ?? 0) : 0
  const largeBytes = loads.has('largeWriters') ? profile.largeRecordBytes : 0
  const limitBytes = budgetBytes + smallCount * recordBytes + largeBytes
  const aheadBytes = cluster.nodes.map((leader) => {
    let sumBytes = 0
    for (const partition of [...topic.replicated, topic.large]) {
      if (partition.leaderId !== leader.id) continue
      const sizes = cluster.nodes.map((node) => logBytesOf(node, partition))
      sumBytes += logBytesOf(leader, partition) - Math.min(...sizes)
    }
    if (sumBytes <= limitBytes) return sumBytes
    const message = `node ${leader.id} is ${sumBytes} bytes ahead of its followers, allowed are ${limitBytes}`
    throw new Violation('ahead', message)
  })
  return Math.max(...aheadBytes)
}

function logBytesOf({ running }: ClusterNode, { index }: LoadPartition): number {
  for (const log of running?.logs.opened() ?? []) {
    if (log.topic === TOPIC && log.partition === index) return log.sizeBytes
  }
  return 0
}

export function checkSmallClient(request: string, waitedMs: number): void {
  if (waitedMs <= (request === 'Produce' ? SMALL_PRODUCE_MS_MAX : SMALL_CLIENT_MS_MAX)) return
  throw new Violation('small client', `its ${request} has waited for ${Math.round(waitedMs)} ms`)
}

/** What clients get done while the load lasts. */
export class Goodput {
  readonly #profile: OverloadProfile
  readonly #lastServedMs: Map<string, number>
  /** The bytes that leaders had to move for it. */
  #workBytes = 0

  constructor(profile: OverloadProfile, startMs: number) {
    this.#profile = profile
    const steady = [...profile.loads.keys()].flatMap((kind) => STEADY_CLIENTS[kind] ?? [])
    this.#lastServedMs = new Map(steady.map((clients) => [clients, startMs]))
  }

  /** As a part of what one node can do. */
  get share(): number {
    return this.#workBytes / ((NODE_BYTES_PER_SECOND * this.#profile.loadMs) / 1000)
  }

  served(kind: LoadKind, sizeBytes: number, nowMs: number): void {
    const isFetched = FETCHING_LOADS.includes(kind)
    this.#workBytes += sizeBytes * (isFetched ? FETCH_COST : PRODUCE_COST)
    // Followers copy a large record in one fetch, and the other producers' records only after it.
    const clients = STEADY_CLIENTS[kind === 'largeWriters' ? 'producers' : kind] ?? ''
    if (sizeBytes > 0 && this.#lastServedMs.has(clients)) this.#lastServedMs.set(clients, nowMs)
  }

  checkNobodyStarves(nowMs: number): void {
    for (const [clients, lastMs] of this.#lastServedMs) {
      if (nowMs - lastMs <= STANDSTILL_MS_MAX) continue
      throw new Violation('goodput', `the ${clients} have got nothing for ${STANDSTILL_MS_MAX} ms`)
    }
  }

  /** At the end of the load. A shrunk seed may be too short to judge. */
  checkShare(): void {
    if (this.#lastServedMs.size === 0 || this.#profile.loadMs < 2 * STANDSTILL_MS_MAX) return
    if (this.share >= GOODPUT_SHARE_MIN) return
    throw new Violation('goodput', `clients have got ${this.share.toFixed(2)} of a node's work`)
  }
}
