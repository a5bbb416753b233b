/**
 * The leader's cache of incremental fetch sessions (KIP-227): creates, updates and evicts sessions,
 * and checks each request's session epoch. A fetcher lists its partitions once and then sends only
 * changes. Responses contain only the partitions that changed. Does no I/O: the caller supplies ids
 * and times.
 */
import { errorCodes } from '#kafka/protocol'
import { SessionPartitions } from './session-partitions.ts'
import type { PartitionFetchParams, PartitionRef } from './session-partitions.ts'

interface Session {
  readonly id: number
  readonly principal: string
  readonly usesTopicIds: boolean
  readonly followerId: number | null
  /** The epoch that the next request must carry. */
  epoch: number
  lastUsedMs: number
  readonly partitions: SessionPartitions
}

export interface FetchSessionRequest {
  readonly sessionId: number
  readonly sessionEpoch: number
  /** Only the principal that created a session can use or close it. */
  readonly principal: string
  readonly usesTopicIds: boolean
  /** Null for a consumer. */
  readonly followerId: number | null
  /** The requested partitions with their fetch parameters. */
  readonly requestedPartitions: readonly PartitionFetchParams[]
  readonly forgotten: readonly PartitionRef[]
}

/** Which partitions to read for a request, and how to respond (FetchContext in Apache Kafka). */
export interface FetchContext {
  /** 0 without a session. */
  readonly sessionId: number
  /** Null without a session: the request's own partitions are read. */
  readonly sessionPartitions: SessionPartitions | null
  /** True if the response lists every partition, not only those that changed. */
  readonly isFull: boolean
}

const NO_SESSION: FetchContext = { sessionId: 0, sessionPartitions: null, isFull: true }
const INITIAL_EPOCH = 0
const SESSIONLESS_EPOCH = -1
const SESSION_EPOCH_MAX = 0x7fff_ffff
/** The most partitions that all sessions together may cache. Each takes about 600 bytes. */
const PARTITIONS_MAX = 500_000
/**
 * Kafka's maximum length of a topic name (org.apache.kafka.common.internals.Topic). A request with
 * a longer name gets no session, because each cached partition may hold its own copy of the name.
 */
const TOPIC_NAME_LENGTH_MAX = 249

function nextEpoch(epoch: number): number {
  return epoch === SESSION_EPOCH_MAX ? 1 : epoch + 1
}

/** The cache of fetch sessions (FetchSessionCache in Apache Kafka). */
export class FetchSessionCache {
  readonly #slotsMax: number
  readonly #evictionMsMin: number
  readonly #partitionsMax: number
  #partitionCount = 0
  /** By last use, oldest first (a Map keeps insertion order). */
  readonly #sessions = new Map<number, Session>()

  /**
   * @param slotsMax the maximum number of sessions (`max.incremental.fetch.session.cache.slots`)
   * @param evictionMsMin how long a session must be unused before any other may evict it
   * @param partitionsMax the maximum number of cached partitions, across all sessions
   */
  constructor(slotsMax: number, evictionMsMin = 120_000, partitionsMax = PARTITIONS_MAX) {
    this.#slotsMax = slotsMax
    this.#evictionMsMin = evictionMsMin
    this.#partitionsMax = partitionsMax
  }

  get count(): number {
    return this.#sessions.size
  }

  /**
   * Creates, updates or closes the request's session.
   *
   * @param nowMs the monotonic time
   * @param randomId returns a random positive int32, for the id of a new session
   * @returns the fetch context, or a top-level error code
   */
  newContext(
    request: FetchSessionRequest,
    nowMs: number,
    randomId: () => number,
  ): FetchContext | number {
    const { sessionId, sessionEpoch } = request
    const cached = this.#sessions.get(sessionId)
    const session = cached?.principal === request.principal ? cached : undefined
    if (sessionEpoch === INITIAL_EPOCH || sessionEpoch === SESSIONLESS_EPOCH) {
      this.#removeSession(session)
      if (sessionEpoch === SESSIONLESS_EPOCH) return NO_SESSION
      return this.#newSession(request, nowMs, randomId)
    }
    if (session === undefined) return errorCodes.FETCH_SESSION_ID_NOT_FOUND
    if (session.epoch !== sessionEpoch) return errorCodes.INVALID_FETCH_SESSION_EPOCH
    if (session.usesTopicIds !== request.usesTopicIds)
      return errorCodes.FETCH_SESSION_TOPIC_ID_ERROR
    return this.#newIncrementalContext(session, request, nowMs)
  }

  /** If the cache is full, no session is created and the fetcher keeps sending full requests. */
  #newSession(request: FetchSessionRequest, nowMs: number, randomId: () => number): FetchContext {
    const { requestedPartitions, followerId } = request
    const isFollower = followerId !== null
    if (isFollower) this.#removeSuperseded(request)
    const isCacheable =
      requestedPartitions.length > 0 && requestedPartitions.every(hasValidNameLength)
    if (!isCacheable || !this.#tryEvictToFit(1, requestedPartitions.length, isFollower, nowMs))
      return NO_SESSION
    let id = randomId()
    while (id === 0 || this.#sessions.has(id)) id = randomId()
    const session: Session = {
      id,
      principal: request.principal,
      usesTopicIds: request.usesTopicIds,
      followerId,
      epoch: 1,
      lastUsedMs: nowMs,
      partitions: new SessionPartitions(),
    }
    for (const params of requestedPartitions) session.partitions.addOrUpdate(params)
    this.#sessions.set(id, session)
    this.#partitionCount += session.partitions.count
    return { sessionId: id, sessionPartitions: session.partitions, isFull: true }
  }

  /**
   * Removes the follower's obsolete sessions. A follower that has restarted, or has missed a
   * session's first response, does not know the session id and cannot close the session. It fetches
   * each partition in only one session, so an older session that shares a partition with the new
   * request is obsolete.
   */
  #removeSuperseded({ followerId, principal, requestedPartitions }: FetchSessionRequest): void {
    for (const session of this.#sessions.values()) {
      if (session.followerId !== followerId || session.principal !== principal) continue
      if (requestedPartitions.some((params) => session.partitions.has(params)))
        this.#removeSession(session)
    }
  }

  /**
   * Evicts stale sessions until the cache can hold `slots` more sessions and `partitions` more
   * partitions. For a follower's session, it may also evict active sessions of consumers. Evicts
   * nothing and returns false if that would not free enough capacity.
   */
  #tryEvictToFit(slots: number, partitions: number, forFollower: boolean, nowMs: number): boolean {
    let excessSlots = this.#sessions.size + slots - this.#slotsMax
    let excessPartitions = this.#partitionCount + partitions - this.#partitionsMax
    if (excessSlots <= 0 && excessPartitions <= 0) return true
    const toEvict: Session[] = []
    for (const session of this.#sessions.values()) {
      const isStale = nowMs - session.lastUsedMs > this.#evictionMsMin
      if (!isStale && (!forFollower || session.followerId !== null)) continue
      toEvict.push(session)
      excessSlots -= 1
      excessPartitions -= session.partitions.count
      if (excessSlots > 0 || excessPartitions > 0) continue
      for (const evicted of toEvict) this.#removeSession(evicted)
      return true
    }
    return false
  }

  /**
   * Removes a session whose new partitions cannot be cached, and returns the error code that makes
   * the fetcher fall back to full requests.
   */
  #evictWithError(session: Session): number {
    this.#removeSession(session)
    return errorCodes.FETCH_SESSION_ID_NOT_FOUND
  }

  #removeSession(session: Session | undefined): void {
    if (session === undefined) return
    this.#sessions.delete(session.id)
    this.#partitionCount -= session.partitions.count
    session.partitions.clear()
  }

  #newIncrementalContext(
    session: Session,
    request: FetchSessionRequest,
    nowMs: number,
  ): FetchContext | number {
    session.epoch = nextEpoch(session.epoch)
    session.lastUsedMs = nowMs
    this.#sessions.delete(session.id)
    this.#sessions.set(session.id, session)
    const { partitions } = session
    const isFollower = session.followerId !== null
    if (!request.requestedPartitions.every(hasValidNameLength)) return this.#evictWithError(session)
    const countBefore = partitions.count
    for (const params of request.requestedPartitions) partitions.addOrUpdate(params)
    for (const partition of request.forgotten.filter(hasValidNameLength))
      partitions.remove(partition)
    const addedCount = partitions.count - countBefore
    this.#partitionCount += addedCount
    if (addedCount > 0 && !this.#tryEvictToFit(0, 0, isFollower, nowMs))
      return this.#evictWithError(session)
    if (partitions.count > 0)
      return { sessionId: session.id, sessionPartitions: partitions, isFull: false }
    this.#removeSession(session)
    return NO_SESSION
  }
}

function hasValidNameLength({ topic }: PartitionRef): boolean {
  return topic.length <= TOPIC_NAME_LENGTH_MAX
}
