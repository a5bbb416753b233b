/**
 * The partitions of one fetch session on the leader, and which of them a request has to read.
 *
 * A partition is either dirty, so that the next request reads it, or caught up: the fetcher has
 * received all its records and offsets. The session then subscribes to the replica, and no request
 * reads the partition until the replica changes or the fetcher lists it again. So the cost of a
 * request depends on the number of changed partitions, not on the size of the session.
 */
import { partitionKey, partitionName, ZERO_UUID } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { recordFetchArrival, initialFetchTimes } from '../leader/follower-progress.ts'
import type { FetchOutcome } from './partition-read.ts'
import { FetchWaiters } from './waiting.ts'
import type { DataListener, DataSubscription } from './waiting.ts'

export interface PartitionRef {
  /** Empty when only the id is known. */
  readonly topic: string
  /** {@link ZERO_UUID} in versions before 13. */
  readonly topicId: Uuid
  readonly partition: number
}

/** A partition with its fetch parameters (FetchRequest.PartitionData in Apache Kafka). */
export interface PartitionFetchParams extends PartitionRef {
  readonly currentLeaderEpoch: number
  readonly fetchOffset: number
  readonly lastFetchedEpoch: number
  readonly logStartOffset: number
  readonly partitionMaxBytes: number
}

/** Subscribes to a replica's changes. Returns null if the partition must stay dirty. */
export type Subscribe = (listener: DataListener) => DataSubscription | null

/** One partition of a session. */
class CachedPartition implements DataListener {
  params: PartitionFetchParams
  /** This field and the next two hold what the last response sent to the fetcher. */
  highWatermark = -1
  logStartOffset = -1
  hadError = false
  /** Null unless the session is subscribed to the replica. */
  subscription: DataSubscription | null = null
  readonly #onReplicaChange: OnReplicaChange

  constructor(params: PartitionFetchParams, onReplicaChange: OnReplicaChange) {
    this.params = params
    this.#onReplicaChange = onReplicaChange
  }

  /** @param stableBytes the new bytes below the last stable offset */
  notify(newBytes: number, stableBytes: number): void {
    this.#onReplicaChange(this, newBytes, stableBytes)
  }

  unsubscribe(): void {
    this.subscription?.remove(this)
    this.subscription = null
  }
}

type OnReplicaChange = (cached: CachedPartition, newBytes: number, stableBytes: number) => void

export class SessionPartitions {
  /**
   * The times of the session's requests. For a follower, each request counts as a fetch at the log
   * end of every caught-up partition.
   */
  readonly fetchTimes = initialFetchTimes()
  /**
   * The session's delayed fetches. They skip the caught-up partitions, so they learn of new bytes
   * in those partitions through this list.
   */
  readonly waiters = new FetchWaiters()
  readonly #byKey = new Map<string, CachedPartition>()
  /** The dirty partitions, in the order in which they are read. */
  readonly #dirty = new Set<CachedPartition>()
  #dependencies: readonly unknown[] = []
  #hasChanged = false

  get count(): number {
    return this.#byKey.size
  }

  get caughtUpCount(): number {
    return this.#byKey.size - this.#dirty.size
  }

  /** True if a partition has changed since the last {@link takeDirtyPartitions}. */
  get hasChanged(): boolean {
    return this.#hasChanged
  }

  has(partition: PartitionRef): boolean {
    return this.#byKey.has(keyOf(partition))
  }

  /** Adds a partition or updates its fetch parameters, and marks it as dirty. */
  addOrUpdate(params: PartitionFetchParams): void {
    const key = keyOf(params)
    let cached = this.#byKey.get(key)
    if (cached === undefined) {
      cached = new CachedPartition(params, this.#onReplicaChange)
      this.#byKey.set(key, cached)
    }
    // A fetcher that lowers its fetch offset or changes its leader epoch may have missed the last
    // response, so send the high watermark and log start offset again.
    const { currentLeaderEpoch, fetchOffset } = cached.params
    if (params.currentLeaderEpoch !== currentLeaderEpoch || params.fetchOffset < fetchOffset) {
      Object.assign(cached, UNSENT_OFFSETS)
    }
    cached.params = params
    this.#markDirty(cached)
  }

  remove(partition: PartitionRef): void {
    const key = keyOf(partition)
    const cached = this.#byKey.get(key)
    if (cached === undefined) return
    cached.unsubscribe()
    this.#byKey.delete(key)
    this.#dirty.delete(cached)
  }

  /**
   * Removes all partitions. Also wakes a delayed fetch, because no append would wake it any more.
   */
  clear(): void {
    for (const cached of this.#byKey.values()) cached.unsubscribe()
    this.#byKey.clear()
    this.#dirty.clear()
    this.#hasChanged = true
    this.waiters.notify(Infinity)
  }

  /**
   * Records the arrival of a request. Call it after applying the request's changes, so that the
   * fetch does not update the follower's last caught-up time for partitions that it has removed
   * from the session.
   *
   * @param dependencies all inputs to a response other than the replica and the fetch parameters,
   *   such as the ACLs. They are compared by identity. If one has changed, all partitions become
   *   dirty.
   */
  beginFetch(connection: object, nowMs: number, dependencies: readonly unknown[]): void {
    if (dependencies.some((value, index) => value !== this.#dependencies[index])) {
      for (const cached of this.#byKey.values()) this.#markDirty(cached)
      this.#dependencies = dependencies
    }
    recordFetchArrival(this.fetchTimes, connection, nowMs)
  }

  /** Records that a delayed fetch reads its partitions again. */
  recordDelayedFetchRead(connection: object, nowMs: number): void {
    if (this.fetchTimes.connection === connection) this.fetchTimes.lastReadMs = nowMs
  }

  /**
   * Returns the dirty partitions and unsubscribes the session from them. A request that then waits
   * for data must subscribe to these partitions itself.
   */
  takeDirtyPartitions(): PartitionFetchParams[] {
    this.#hasChanged = false
    const dirtyPartitions: PartitionFetchParams[] = []
    for (const cached of this.#dirty) {
      cached.unsubscribe()
      dirtyPartitions.push(cached.params)
    }
    return dirtyPartitions
  }

  /**
   * Returns true if an incremental response must include the partition. Caches the values sent.
   *
   * @param isRedirected true if the response names a preferred read replica
   */
  mustIncludeInResponse(
    params: PartitionFetchParams,
    outcome: FetchOutcome,
    isRedirected = false,
  ): boolean {
    const cached = this.#byKey.get(keyOf(params))
    if (cached === undefined) return true
    const { records, errorCode, highWatermark, logStart } = outcome
    const mustInclude =
      records.length > 0 ||
      isRedirected ||
      outcome.divergingEpoch !== null ||
      errorCode !== 0 ||
      cached.hadError ||
      cached.highWatermark !== highWatermark ||
      cached.logStartOffset !== logStart
    cached.highWatermark = highWatermark
    cached.logStartOffset = logStart
    cached.hadError = errorCode !== 0
    // Fairness (KIP-74): a partition that returned records moves to the end of the read order.
    if (records.length > 0 && this.#dirty.delete(cached)) this.#dirty.add(cached)
    return mustInclude
  }

  /**
   * Marks the partition as caught up, so that requests skip it. Call it when the fetcher has
   * received all its records and offsets.
   */
  markCaughtUp(params: PartitionFetchParams, subscribe: Subscribe): void {
    const cached = this.#byKey.get(keyOf(params))
    if (cached?.params !== params || cached.subscription !== null) return
    cached.subscription = subscribe(cached)
    if (cached.subscription !== null) this.#dirty.delete(cached)
  }

  readonly #onReplicaChange: OnReplicaChange = (cached, newBytes, stableBytes) => {
    this.#hasChanged = true
    this.#dirty.add(cached)
    // If no fetch is waiting, unsubscribe: the fetcher may have disconnected, and notifying its
    // session would slow down every later append.
    if (this.waiters.count === 0) cached.unsubscribe()
    else this.waiters.notify(newBytes, stableBytes)
  }

  #markDirty(cached: CachedPartition): void {
    cached.unsubscribe()
    this.#dirty.add(cached)
  }
}

const UNSENT_OFFSETS = { highWatermark: -1, logStartOffset: -1 }

function keyOf({ topic, topicId, partition }: PartitionRef): string {
  return topicId === ZERO_UUID ? partitionName(topic, partition) : partitionKey(topicId, partition)
}
