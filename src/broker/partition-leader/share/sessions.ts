/**
 * Share sessions: which partitions a member fetches from this broker, and the epoch of its next
 * request (SharePartitionManager.newContext in Apache Kafka). A session ends with its connection.
 */
import { INT32_MAX, partitionKey } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { refusal } from './acknowledgements.ts'
import type { ShareRequestRefusal } from './acknowledgements.ts'

export const OPENING_EPOCH = 0
export const CLOSING_EPOCH = -1
/** Clients choose the partitions, which need not exist. */
export const SESSION_PARTITIONS_MAX = 10_000
const NODE_PARTITIONS_MAX = 500_000

export interface SessionMember {
  readonly groupId: string
  readonly memberId: string
}

export interface PartitionRef {
  readonly topicId: Uuid
  readonly index: number
  /** See {@link partitionKey}. */
  readonly key: string
}

export interface SessionPartition extends PartitionRef {
  /** When the session began to name it. */
  readonly addedMs: number
}

export interface ShareSession extends SessionMember {
  /** The partition that was served longest ago comes first. */
  readonly partitions: Map<string, SessionPartition>
  epoch: number
  /** Ends the session's waiting fetch, if it has one. */
  interrupt: (() => void) | null
  stopWatching: () => void
}

export function partitionRef(topicId: Uuid, index: number): PartitionRef {
  return { topicId, index, key: partitionKey(topicId, index) }
}

export class ShareSessions {
  readonly #sessions = new Map<string, ShareSession>()
  readonly #onEnd: (member: SessionMember) => void
  #partitionCount = 0

  /** @param onEnd releases the records of a member whose session has ended */
  constructor(onEnd: (member: SessionMember) => void) {
    this.#onEnd = onEnd
  }

  get count(): number {
    return this.#sessions.size
  }

  get partitionCount(): number {
    return this.#partitionCount
  }

  /**
   * Replaces the member's session, if it has one; the member keeps its locks then.
   *
   * @param onDisconnect registers a handler for the end of the connection
   */
  open(
    member: SessionMember,
    sessionsMax: number,
    onDisconnect: (handler: () => void) => () => void,
  ): ShareSession | ShareRequestRefusal {
    const key = keyOf(member)
    const former = this.#sessions.get(key)
    if (former !== undefined) this.#remove(former)
    else if (this.count >= sessionsMax) {
      const message = `Cannot open a share session: this broker has ${this.count}, group.share.max.share.sessions is ${sessionsMax}`
      return refusal(errorCodes.SHARE_SESSION_LIMIT_REACHED, message)
    }
    const session: ShareSession = {
      ...member,
      partitions: new Map(),
      epoch: 1,
      interrupt: null,
      stopWatching: () => {},
    }
    this.#sessions.set(key, session)
    session.stopWatching = onDisconnect(() => this.end(session))
    return this.#has(session) ? session : refusal(errorCodes.SHARE_SESSION_NOT_FOUND)
  }

  /** Checks the epoch of a request that does not open its session, and moves on to the next. */
  resume(member: SessionMember, epoch: number): ShareSession | ShareRequestRefusal {
    if (epoch === OPENING_EPOCH) {
      const message = 'Cannot open a share session with ShareAcknowledge: use ShareFetch'
      return refusal(errorCodes.INVALID_SHARE_SESSION_EPOCH, message)
    }
    const session = this.#sessions.get(keyOf(member))
    if (session === undefined) return refusal(errorCodes.SHARE_SESSION_NOT_FOUND)
    if (epoch !== session.epoch && epoch !== CLOSING_EPOCH) {
      const message = `Cannot use share session epoch ${epoch}: the next is ${session.epoch}`
      return refusal(errorCodes.INVALID_SHARE_SESSION_EPOCH, message)
    }
    session.epoch = session.epoch === INT32_MAX ? 1 : session.epoch + 1
    session.interrupt?.()
    return session
  }

  /** Adds partitions, then forgets others. A session that exceeds a limit ends. */
  update(
    session: ShareSession,
    added: readonly PartitionRef[],
    forgotten: readonly PartitionRef[],
    nowMs: number,
  ): ShareRequestRefusal | null {
    const { partitions } = session
    const countBefore = partitions.size
    for (const { topicId, index, key } of added) {
      if (!partitions.has(key)) partitions.set(key, { topicId, index, key, addedMs: nowMs })
    }
    for (const { key } of forgotten) partitions.delete(key)
    this.#partitionCount += partitions.size - countBefore
    const isWithinLimits =
      partitions.size <= SESSION_PARTITIONS_MAX && this.#partitionCount <= NODE_PARTITIONS_MAX
    if (isWithinLimits) return null
    this.end(session)
    const message = `Cannot keep a share session of ${partitions.size} partitions: allowed are ${SESSION_PARTITIONS_MAX} in one, and ${NODE_PARTITIONS_MAX} in all of a broker`
    return refusal(errorCodes.SHARE_SESSION_LIMIT_REACHED, message)
  }

  end(session: ShareSession): void {
    if (!this.#has(session)) return
    this.#remove(session)
    this.#onEnd(session)
  }

  #has(session: ShareSession): boolean {
    return this.#sessions.get(keyOf(session)) === session
  }

  #remove(session: ShareSession): void {
    this.#sessions.delete(keyOf(session))
    this.#partitionCount -= session.partitions.size
    session.stopWatching()
    session.interrupt?.()
  }
}

function keyOf({ groupId, memberId }: SessionMember): string {
  return `${memberId.length}:${memberId}${groupId}`
}
