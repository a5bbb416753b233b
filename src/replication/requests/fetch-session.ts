/**
 * The leader's side of incremental fetch sessions (KIP-227). A fetcher lists its partitions once
 * and then sends only changes. Responses contain only the partitions that changed. Pure: the caller
 * supplies ids and times.
 */
import { errorCodes } from '../../protocol/index.ts'
import { ZERO_UUID } from '../../base/index.ts'
import type { Uuid } from '../../base/index.ts'

/** One partition as the fetcher wants it read. */
export interface FetchTarget {
  /** Empty when only the id is known. */
  topic: string
  /** {@link ZERO_UUID} in versions before 13. */
  topicId: Uuid
  readonly partition: number
  currentLeaderEpoch: number
  fetchOffset: number
  lastFetchedEpoch: number
  logStartOffset: number
  partitionMaxBytes: number
}

/** The part of an answer that decides whether an incremental response must name the partition. */
export interface FetchNews {
  readonly errorCode: number
  readonly highWatermark: number
  readonly logStartOffset: number
  readonly recordBytes: number
  /** True if there is a preferred read replica, a diverging epoch or the like. Always sent. */
  readonly hasNotice: boolean
}

interface CachedPartition {
  readonly target: FetchTarget
  highWatermark: number
  logStartOffset: number
  hadError: boolean
}

interface Session {
  readonly id: number
  readonly principal: string
  readonly usesTopicIds: boolean
  readonly isFollower: boolean
  /** The epoch that the next request must carry. */
  epoch: number
  lastUsedMs: number
  readonly createdMs: number
  readonly partitions: Map<string, CachedPartition>
}

export interface FetchSessionRequest {
  readonly sessionId: number
  readonly sessionEpoch: number
  /** Only the principal that created a session can use or close it. */
  readonly principal: string
  readonly usesTopicIds: boolean
  readonly isFollower: boolean
  readonly targets: readonly FetchTarget[]
  readonly forgotten: ReadonlyArray<{
    readonly topic: string
    readonly topicId: Uuid
    readonly partition: number
  }>
}

/** Which partitions to read for a request, and which results to send. */
export interface FetchPlan {
  readonly sessionId: number
  readonly targets: Iterable<FetchTarget>
  /** Returns true if the response must include this partition. Remembers the values sent. */
  mustTell(target: FetchTarget, news: FetchNews): boolean
}

const INITIAL_EPOCH = 0
const SESSIONLESS_EPOCH = -1
const INT32_LAST = 0x7fff_ffff
/** Limit for all sessions together. Each partition takes about 300 bytes. */
const PARTITIONS_MAX = 500_000
/**
 * No topic has a longer name (org.apache.kafka.common.internals.Topic). Longer names are not
 * cached, because each partition may keep its own copy.
 */
const TOPIC_NAME_LENGTH_MAX = 249

function keyOf(part: {
  readonly topic: string
  readonly topicId: Uuid
  readonly partition: number
}): string {
  return `${part.topicId === ZERO_UUID ? part.topic : part.topicId}/${part.partition}`
}

function nextEpoch(epoch: number): number {
  return epoch === INT32_LAST ? 1 : epoch + 1
}

export class FetchSessions {
  readonly #slotsMax: number
  readonly #evictionMsMin: number
  readonly #partitionsMax: number
  #partitionCount = 0
  /** By last use, oldest first (a Map keeps insertion order). */
  readonly #sessions = new Map<number, Session>()

  /**
   * @param slotsMax sessions kept (`max.incremental.fetch.session.cache.slots`)
   * @param evictionMsMin how long a session must be unused before any other may evict it
   * @param partitionsMax partitions that all sessions together remember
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
   * @param nowMs monotonic
   * @param randomId a random int32 above 0, used when a session is made
   * @returns the plan, or an error code for the whole response
   */
  plan(request: FetchSessionRequest, nowMs: number, randomId: () => number): FetchPlan | number {
    const { sessionId, sessionEpoch } = request
    const found = this.#sessions.get(sessionId)
    const session = found?.principal === request.principal ? found : undefined
    if (sessionEpoch === INITIAL_EPOCH || sessionEpoch === SESSIONLESS_EPOCH) {
      this.#forget(session)
      if (sessionEpoch === SESSIONLESS_EPOCH) return fullPlan(0, request.targets)
      return this.#newSession(request, nowMs, randomId)
    }
    if (session === undefined) return errorCodes.FETCH_SESSION_ID_NOT_FOUND
    if (session.epoch !== sessionEpoch) return errorCodes.INVALID_FETCH_SESSION_EPOCH
    if (session.usesTopicIds !== request.usesTopicIds)
      return errorCodes.FETCH_SESSION_TOPIC_ID_ERROR
    return this.#incrementalPlan(session, request, nowMs)
  }

  /** If the cache is full, no session is created and the fetcher keeps sending full requests. */
  #newSession(request: FetchSessionRequest, nowMs: number, randomId: () => number): FetchPlan {
    const { targets, isFollower } = request
    const isWorthIt = targets.length > 0 && targets.every(mayExist)
    if (!isWorthIt || !this.#makeRoom(1, targets.length, isFollower, nowMs)) {
      return fullPlan(0, targets)
    }
    let id = randomId()
    while (id === 0 || this.#sessions.has(id)) id = randomId()
    const session: Session = {
      id,
      principal: request.principal,
      usesTopicIds: request.usesTopicIds,
      isFollower: request.isFollower,
      epoch: 1,
      lastUsedMs: nowMs,
      createdMs: nowMs,
      partitions: new Map(),
    }
    for (const target of targets) remember(session, target)
    this.#sessions.set(id, session)
    this.#partitionCount += session.partitions.size
    return sessionPlan(session, true)
  }

  /**
   * Evicts stale sessions; a follower may also evict those of consumers. Evicts nothing and returns
   * false if that would not free enough.
   */
  #makeRoom(slots: number, partitions: number, forFollower: boolean, nowMs: number): boolean {
    let slotsOver = this.#sessions.size + slots - this.#slotsMax
    let partitionsOver = this.#partitionCount + partitions - this.#partitionsMax
    if (slotsOver <= 0 && partitionsOver <= 0) return true
    const leaving: Session[] = []
    for (const session of this.#sessions.values()) {
      const isStale = nowMs - session.lastUsedMs > this.#evictionMsMin
      if (!isStale && (!forFollower || session.isFollower)) continue
      leaving.push(session)
      slotsOver -= 1
      partitionsOver -= session.partitions.size
      if (slotsOver > 0 || partitionsOver > 0) continue
      for (const one of leaving) this.#forget(one)
      return true
    }
    return false
  }

  /** Drops a session that cannot hold the request. The fetcher falls back to full requests. */
  #dismiss(session: Session): number {
    this.#forget(session)
    return errorCodes.FETCH_SESSION_ID_NOT_FOUND
  }

  #forget(session: Session | undefined): void {
    if (session === undefined) return
    this.#sessions.delete(session.id)
    this.#partitionCount -= session.partitions.size
  }

  #incrementalPlan(
    session: Session,
    request: FetchSessionRequest,
    nowMs: number,
  ): FetchPlan | number {
    session.epoch = nextEpoch(session.epoch)
    session.lastUsedMs = nowMs
    this.#sessions.delete(session.id)
    this.#sessions.set(session.id, session)
    const { partitions, isFollower } = session
    if (!request.targets.every(mayExist)) return this.#dismiss(session)
    const sizeBefore = partitions.size
    for (const target of request.targets) remember(session, target)
    for (const part of request.forgotten.filter(mayExist)) partitions.delete(keyOf(part))
    const grown = partitions.size - sizeBefore
    this.#partitionCount += grown
    if (grown > 0 && !this.#makeRoom(0, 0, isFollower, nowMs)) return this.#dismiss(session)
    if (partitions.size > 0) return sessionPlan(session, false)
    this.#forget(session)
    return fullPlan(0, [])
  }
}

function mayExist({ topic }: Pick<FetchTarget, 'topic'>): boolean {
  return topic.length <= TOPIC_NAME_LENGTH_MAX
}

function remember(session: Session, target: FetchTarget): void {
  const known = session.partitions.get(keyOf(target))
  if (known === undefined) {
    session.partitions.set(keyOf(target), {
      target: { ...target },
      highWatermark: -1,
      logStartOffset: -1,
      hadError: false,
    })
    return
  }
  // A fetcher that goes back or changes its leader epoch may have missed the last response.
  const { currentLeaderEpoch, fetchOffset } = known.target
  if (target.currentLeaderEpoch !== currentLeaderEpoch || target.fetchOffset < fetchOffset) {
    known.highWatermark = -1
    known.logStartOffset = -1
  }
  Object.assign(known.target, target)
}

function fullPlan(sessionId: number, targets: Iterable<FetchTarget>): FetchPlan {
  return { sessionId, targets, mustTell: () => true }
}

function sessionPlan(session: Session, isFull: boolean): FetchPlan {
  return {
    sessionId: session.id,
    targets: Array.from(session.partitions.values(), (cached) => cached.target),
    mustTell(target, news) {
      const key = keyOf(target)
      const cached = session.partitions.get(key)
      if (cached === undefined) return true
      const changed =
        news.recordBytes > 0 ||
        news.hasNotice ||
        news.errorCode !== 0 ||
        cached.hadError ||
        cached.highWatermark !== news.highWatermark ||
        cached.logStartOffset !== news.logStartOffset
      cached.highWatermark = news.highWatermark
      cached.logStartOffset = news.logStartOffset
      cached.hadError = news.errorCode !== 0
      if (news.recordBytes > 0) {
        // Fairness (KIP-74): a partition that got bytes goes to the end of the line.
        session.partitions.delete(key)
        session.partitions.set(key, cached)
      }
      return changed || isFull
    },
  }
}
