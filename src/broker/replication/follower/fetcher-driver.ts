/**
 * Fetches the partitions that this node follows from one leader (ReplicaFetcherThread in Apache
 * Kafka). On the leader, `Partition.fetchForFollower` serves the request. Uses one connection, one
 * request at a time, and an incremental fetch session. Each request considers only the dirty
 * partitions, whose fetch state may have changed. For all others, the leader's session already has
 * the current fetch position.
 *
 * Where records must be flushed, it fsyncs before it fetches again, because the next fetch tells the
 * leader that they are on disk. `fetchers.ts` keeps such partitions apart from the others.
 */
import { partitionKey, retryDelayMs } from '#foundation/base'
import type { Clock, Telemetry, Timer } from '#foundation/io'
import { NetworkError, Wakeup } from '#foundation/io'
import { errorCodes, errorName, FetchRequest, FetchResponse } from '#kafka/protocol'
import { connectHedged, offsetTimestamps, RpcError, sendListOffsets } from '#kafka/rpc'
import type { NodeConnection } from '#kafka/rpc'
import { LogError } from '#storage/log'
import type { FetchResponseData } from '../messages.ts'
import type { PartitionFetchParams } from '../requests/session-partitions.ts'
import type { ReplicationThrottle } from '../throttle.ts'
import { FetchSessionHandler } from './fetcher-session.ts'
import type { SessionRequest } from './fetcher-session.ts'
import type { LogRange } from './follower-rules.ts'
import { flushKindOf } from './follower.ts'
import type { Follower, FollowerListener } from './follower.ts'

export interface FetcherSettings {
  /** `replica.fetch.wait.max.ms` */
  readonly waitMsMax: number
  /** `replica.fetch.min.bytes` */
  readonly bytesMin: number
  /** `replica.fetch.max.bytes` */
  readonly partitionBytesMax: number
  /** `replica.fetch.response.max.bytes` */
  readonly responseBytesMax: number
  /** `replica.fetch.backoff.ms`: the longest wait after an error. */
  readonly backoffMs: number
  /** `replica.socket.timeout.ms` */
  readonly timeoutMs: number
}

export interface FetcherEnv {
  readonly nodeId: number
  readonly clock: Clock
  readonly telemetry: Telemetry
  settings(): FetcherSettings
  brokerEpoch(): number
  /** Opens a connection that the caller must close. Rejects with NetworkError or RpcError. */
  connectTo(brokerId: number): Promise<NodeConnection>
  /** Limits the fetch rate of throttled partitions while they are out of sync. */
  readonly throttle: ReplicationThrottle
}

type PartitionResponse = FetchResponseData['responses'][number]['partitions'][number]

interface PartitionFetchState {
  readonly follower: Follower
  retryCount: number
  /** The end of the partition's backoff, on the monotonic clock. */
  notBeforeMs: number
}

/** When another partition becomes ready, the fetch in flight is cancelled after this delay. */
const CANCEL_DELAY_MS = 10
/**
 * Added to {@link CANCEL_DELAY_MS} for each partition of the fetcher. A cancellation ends the fetch
 * session, so the next request is a full fetch that lists all partitions. The delay must be several
 * times the cost of that request, or a node that opens thousands of logs would spend its time on
 * full fetches.
 */
const CANCEL_DELAY_MS_PER_PARTITION = 0.25
/** Delay before the fetcher checks a throttled partition again. */
const THROTTLE_RECHECK_MS = 100
/** The first Fetch version that identifies topics by id. */
const FETCH_VERSION_MIN = 13

export class Fetcher implements FollowerListener {
  readonly leaderId: number
  readonly #env: FetcherEnv
  readonly #handOver: (follower: Follower) => void
  readonly #partitionStates = new Map<string, PartitionFetchState>()
  /**
   * The keys of the partitions that were changed or removed since the last request, or are delayed
   * by a backoff or the throttle.
   */
  readonly #dirty = new Set<string>()
  readonly #session = new FetchSessionHandler()
  #retryCount = 0
  #connection: NodeConnection | null = null
  #isInFlight = false
  #isStopped = false
  readonly #wakeup: Wakeup
  #cancelTimer: Timer | null = null
  #wasCancelled = false
  readonly #fetchLoop: Promise<void>

  /** @param handOver gives a follower whose `flushKind` has changed to the fetcher of that kind */
  constructor(leaderId: number, env: FetcherEnv, handOver: (follower: Follower) => void) {
    this.leaderId = leaderId
    this.#env = env
    this.#handOver = handOver
    this.#wakeup = new Wakeup(env.clock)
    this.#fetchLoop = this.#run()
  }

  get partitionCount(): number {
    return this.#partitionStates.size
  }

  followers(): Iterable<Follower> {
    return Array.from(this.#partitionStates.values(), ({ follower }) => follower)
  }

  add(follower: Follower): void {
    this.#partitionStates.set(keyOf(follower), {
      follower,
      retryCount: 0,
      notBeforeMs: -Infinity,
    })
    follower.listener = this
    this.markDirty(follower)
    if (follower.isReady) this.#onPartitionReady()
  }

  onReady(follower: Follower): void {
    this.markDirty(follower)
    this.#onPartitionReady()
  }

  markDirty(follower: Follower): void {
    this.#dirty.add(keyOf(follower))
  }

  remove(follower: Follower): void {
    if (this.#partitionStates.get(keyOf(follower))?.follower === follower) {
      this.#partitionStates.delete(keyOf(follower))
      this.markDirty(follower)
    }
  }

  /** Resolves when the fetch loop has ended. */
  stop(): Promise<void> {
    this.#isStopped = true
    this.#cancelTimer?.cancel()
    this.#connection?.close()
    this.#wakeup.wake()
    return this.#fetchLoop
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      const delayMs = await this.#fetchOnce()
      if (delayMs > 0 && !this.#isStopped) await this.#wakeup.sleep(delayMs)
    }
  }

  /** Runs one fetch. Returns the delay before the next one; Infinity means "until woken". */
  async #fetchOnce(): Promise<number> {
    try {
      const delayMs = this.#delayUntilFetchableMs()
      if (delayMs > 0) return delayMs
      const connection = await this.#ensureConnected()
      if (this.#session.needsFullFetch)
        for (const key of this.#partitionStates.keys()) this.#dirty.add(key)
      for (let unackable; (unackable = this.#unackableFollowers()).length > 0;) {
        await Promise.all(unackable.map((follower) => follower.waitUntilAckable()))
      }
      // Do not await between here and the send. A partition that became ready in between would
      // neither be in the request nor cancel it.
      const changes = this.#drainDirtyPartitions()
      if (changes === null) return 0
      await this.#sendFetch(connection, this.#session.buildRequest(changes))
      this.#retryCount = 0
      return 0
    } catch (error) {
      this.#onConnectionError(error)
      if (this.#wasCancelled) return 0
      return retryDelayMs(this.#retryCount++, this.#env.settings().backoffMs)
    } finally {
      this.#wasCancelled = false
    }
  }

  /** Returns how long until a partition may be fetched; 0 if one may be fetched now. */
  #delayUntilFetchableMs(): number {
    this.#wakeup.clear()
    const nowMs = this.#env.clock.monotonicMs()
    const isQuotaExceeded = this.#env.throttle.isExceeded(nowMs)
    let earliestFetchMs = Infinity
    const dirty = this.#dirtyStates()
    // A partition that is not dirty is in the session, and can be fetched now.
    if (dirty.length < this.#partitionStates.size) return 0
    for (const { follower, notBeforeMs } of dirty) {
      if (follower.isFailed) this.remove(follower)
      else if (follower.isReady) {
        const isThrottled = isQuotaExceeded && follower.isThrottled
        earliestFetchMs = Math.min(
          earliestFetchMs,
          isThrottled ? Math.max(notBeforeMs, nowMs + THROTTLE_RECHECK_MS) : notBeforeMs,
        )
      }
    }
    return Math.max(0, earliestFetchMs - nowMs)
  }

  #dirtyStates(): PartitionFetchState[] {
    const states: PartitionFetchState[] = []
    for (const key of this.#dirty) {
      const state = this.#partitionStates.get(key)
      if (state !== undefined) states.push(state)
    }
    return states
  }

  #unackableFollowers(): Follower[] {
    return this.#dirtyStates()
      .map(({ follower }) => follower)
      .filter(({ hasUnackableRecords }) => hasUnackableRecords)
  }

  /**
   * Returns the fetch parameters of each dirty partition, or null for a partition that must leave
   * the session. Returns null instead of a map if no partition can be fetched now.
   */
  #drainDirtyPartitions(): Map<string, PartitionFetchParams | null> | null {
    this.#wakeup.clear()
    const nowMs = this.#env.clock.monotonicMs()
    const { partitionBytesMax } = this.#env.settings()
    const isQuotaExceeded = this.#env.throttle.isExceeded(nowMs)
    const changes = new Map<string, PartitionFetchParams | null>()
    const delayed: string[] = []
    const throttled: string[] = []
    for (const key of this.#dirty) {
      const { follower, notBeforeMs = 0 } = this.#partitionStates.get(key) ?? {}
      if (follower?.isFailed === true) this.remove(follower)
      const isThrottled = follower?.isReady === true && follower.isThrottled
      const isFetchable =
        follower?.isReady === true && notBeforeMs <= nowMs && !(isQuotaExceeded && isThrottled)
      const params = isFetchable ? this.#buildFetchParams(follower, partitionBytesMax) : null
      changes.set(key, params)
      if (params === null && this.#partitionStates.has(key)) delayed.push(key)
      else if (isThrottled) throttled.push(key)
    }
    if (delayed.length === this.#partitionStates.size) return null
    this.#dirty.clear()
    // No event signals the end of a backoff or of throttling, so these partitions stay dirty.
    for (const key of [...delayed, ...throttled]) this.#dirty.add(key)
    return changes
  }

  #buildFetchParams(follower: Follower, partitionMaxBytes: number): PartitionFetchParams | null {
    try {
      const { fetchOffset, lastFetchedEpoch, logStart } = follower.fetchPosition()
      const { topicId, index } = follower.replica
      return {
        topic: '',
        topicId,
        partition: index,
        currentLeaderEpoch: follower.leaderEpoch,
        fetchOffset,
        lastFetchedEpoch,
        logStartOffset: logStart,
        partitionMaxBytes,
      }
    } catch (error) {
      if (!(error instanceof LogError)) throw error
      this.remove(follower)
      return null
    }
  }

  /** Sends one request and applies the response. */
  async #sendFetch(connection: NodeConnection, request: SessionRequest): Promise<void> {
    const { timeoutMs } = this.#env.settings()
    this.#isInFlight = true
    try {
      const body = this.#buildRequest(request)
      const onResponse = (response: FetchResponseData): void =>
        this.#handleResponse(response, request)
      await connection.sendWithCallback(FetchRequest, FetchResponse, body, onResponse, {
        timeoutMs,
      })
    } finally {
      this.#isInFlight = false
      this.#cancelTimer?.cancel()
      this.#cancelTimer = null
    }
  }

  async #ensureConnected(): Promise<NodeConnection> {
    if (this.#connection !== null && !this.#connection.isClosed) return this.#connection
    this.#connection = null
    const connection = await connectHedged(this.#env.clock, () =>
      this.#env.connectTo(this.leaderId),
    )
    const version = connection.versionOf(FetchRequest)
    if (this.#isStopped || version === null || version < FETCH_VERSION_MIN) {
      connection.close()
      const message = `Cannot fetch from broker ${this.leaderId}: it does not support Fetch with topic ids`
      throw new RpcError('UNSUPPORTED_VERSION', message)
    }
    this.#session.reset()
    this.#connection = connection
    return connection
  }

  #buildRequest({ sessionId, sessionEpoch, toSend, forgotten }: SessionRequest) {
    const { nodeId } = this.#env
    const { waitMsMax, bytesMin, responseBytesMax } = this.#env.settings()
    return {
      replicaState: { replicaId: nodeId, replicaEpoch: this.#env.brokerEpoch() },
      replicaId: nodeId,
      maxWaitMs: waitMsMax,
      minBytes: bytesMin,
      maxBytes: responseBytesMax,
      sessionId,
      sessionEpoch,
      topics: groupByTopic(toSend, (params) => params),
      forgottenTopicsData: groupByTopic(forgotten, ({ partition }) => partition),
      rackId: '',
    }
  }

  /** The connection reuses the response's buffer after this call. */
  #handleResponse(response: FetchResponseData, { sessionEpoch }: SessionRequest): void {
    const { errorCode, sessionId } = response
    if (this.#session.handleResponse(errorCode, sessionId)) this.#applyResponse(response)
    else if (sessionEpoch === 0) {
      const message = `Broker ${this.leaderId} refused a fetch: ${errorName(errorCode)}`
      throw new RpcError('BAD_RESPONSE', message)
    }
  }

  #applyResponse(response: FetchResponseData): void {
    for (const { topicId, partitions } of response.responses) {
      for (const partition of partitions) {
        const key = partitionKey(topicId, partition.partitionIndex)
        const params = this.#session.lastSentParams(key)
        const state = this.#partitionStates.get(key)
        if (params !== undefined && state !== undefined) {
          this.#dirty.add(key)
          this.#applyPartition(state, params, partition)
        }
      }
    }
  }

  #applyPartition(
    state: PartitionFetchState,
    params: PartitionFetchParams,
    response: PartitionResponse,
  ): void {
    const { follower } = state
    if (follower.leaderEpoch !== params.currentLeaderEpoch) return
    if (follower.isThrottled) {
      this.#env.throttle.record(response.records?.length ?? 0, this.#env.clock.monotonicMs())
    }
    const result = follower.applyResponse(response, params.fetchOffset)
    switch (result) {
      case 'ok':
      case 'busy':
        state.retryCount = 0
        return this.#checkFlushKind(follower)
      case 'backOff':
        return this.#backOff(state)
      case 'outOfRange':
        return this.#handleOutOfRange(state)
      case 'fenced':
      case 'failed':
        return this.remove(follower)
    }
  }

  #checkFlushKind(follower: Follower): void {
    const flushKind = flushKindOf(follower.replica)
    if (flushKind === follower.flushKind) return
    this.remove(follower)
    follower.flushKind = flushKind
    this.#handOver(follower)
  }

  #backOff(state: PartitionFetchState): void {
    const { clock } = this.#env
    const { backoffMs, waitMsMax } = this.#env.settings()
    const delayMs = retryDelayMs(state.retryCount++, backoffMs)
    state.notBeforeMs = clock.monotonicMs() + delayMs
    // When the backoff ends, a long poll for the other partitions may be in flight, so cancel it. A
    // partition that keeps failing has a long backoff, and waits for that fetch to return instead.
    if (delayMs < waitMsMax / 2) clock.after(delayMs, () => this.#onPartitionReady())
  }

  /**
   * Handles OFFSET_OUT_OF_RANGE: requests the leader's log start and end offsets, while the other
   * partitions keep fetching.
   */
  #handleOutOfRange(state: PartitionFetchState): void {
    const { follower } = state
    const connection = this.#connection
    state.notBeforeMs = Infinity
    const retry = (): void => {
      this.#backOff(state)
      this.#onPartitionReady()
    }
    if (connection === null) return retry()
    fetchLeaderLogRange(
      connection,
      this.#env.nodeId,
      follower,
      this.#env.settings().timeoutMs,
    ).then(
      (leaderRange) => {
        if (leaderRange !== null && follower.handleOutOfRange(leaderRange) === 'failed')
          this.remove(follower)
        retry()
      },
      (error: unknown) => {
        if (!(error instanceof RpcError)) throw error
        retry()
      },
    )
  }

  #onConnectionError(error: unknown): void {
    if (!(error instanceof RpcError || error instanceof NetworkError)) throw error
    this.#connection?.close()
    this.#connection = null
    this.#session.reset()
    if (this.#isStopped || this.#wasCancelled) return
    const message = `Cannot fetch from broker ${this.leaderId}: ${error.message}`
    this.#env.telemetry.log('debug', 'replica.fetch.failed', message, { leader: this.leaderId })
  }

  /**
   * Called when a partition has become fetchable. Wakes the fetch loop, or schedules the
   * cancellation of the fetch in flight, which does not include that partition.
   */
  #onPartitionReady(): void {
    if (!this.#isInFlight) return this.#wakeup.wake()
    const delayMs =
      CANCEL_DELAY_MS + Math.floor(this.partitionCount * CANCEL_DELAY_MS_PER_PARTITION)
    // A fetch that takes longer than `replica.fetch.wait.max.ms` is transferring records, and
    // cancelling it would only repeat the transfer.
    if (delayMs >= this.#env.settings().waitMsMax) return
    this.#cancelTimer ??= this.#env.clock.after(delayMs, () => {
      if (!this.#isInFlight) return
      this.#wasCancelled = true
      this.#connection?.close()
    })
  }
}

function keyOf({ replica }: Follower): string {
  return partitionKey(replica.topicId, replica.index)
}

function groupByTopic<T>(
  toSend: readonly PartitionFetchParams[],
  partitionOf: (params: PartitionFetchParams) => T,
): Array<{ topicId: string; topic: string; partitions: T[] }> {
  const topics = new Map<string, { topicId: string; topic: string; partitions: T[] }>()
  for (const params of toSend) {
    const { topicId } = params
    let topic = topics.get(topicId)
    if (topic === undefined) {
      topic = { topicId, topic: '', partitions: [] }
      topics.set(topicId, topic)
    }
    topic.partitions.push(partitionOf(params))
  }
  return [...topics.values()]
}

/**
 * Gets a partition's log start and end offsets from the leader, with ListOffsets. Returns null if
 * the broker responds with an error, for example because it is no longer the leader. Rejects with
 * RpcError.
 */
async function fetchLeaderLogRange(
  connection: NodeConnection,
  nodeId: number,
  { replica, leaderEpoch }: Follower,
  timeoutMs: number,
): Promise<LogRange | null> {
  const partitions = [{ topic: replica.topic, partition: replica.index, leaderEpoch }]
  const listOffset = async (timestamp: number): Promise<number | null> => {
    const query = { partitions, timestamp, replicaId: nodeId }
    const [listed] = await sendListOffsets(connection, query, { timeoutMs })
    return listed?.errorCode === errorCodes.NONE ? listed.offset : null
  }
  const logEnd = await listOffset(offsetTimestamps.LATEST)
  const logStart = logEnd === null ? null : await listOffset(offsetTimestamps.EARLIEST_LOCAL)
  return logEnd === null || logStart === null ? null : { logStart, logEnd }
}
