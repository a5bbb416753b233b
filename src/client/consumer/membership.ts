/**
 * Keeps a member in a group whose coordinator assigns the partitions: a consumer group (KIP-848) or
 * a share group (KIP-932). The heartbeat request does all of that: it joins the group, keeps the
 * session alive, receives the assignment, confirms revoked partitions, and leaves the group.
 */
import { comparePartitions, partitionName, randomUuid, retryDelayMs } from '#foundation/base'
import type { TopicPartition, Uuid } from '#foundation/base'
import { sleepUnlessAborted } from '#foundation/io'
import type { Decoded } from '#kafka/codec'
import {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
  errorCodes,
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { checkGroupFeature, mustServe } from '../admin/group-features.ts'
import type { NewGroupKind } from '../admin/group-features.ts'
import { Backoff } from '../backoff.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { KafkaError, isRetriable } from '../errors.ts'

const JOIN = 0
const LEAVE = -1
const REBALANCE_MS = 60_000
/** The member gives up after failing for this long. */
const FAILING_MS_MAX = 60_000
/** A member without partitions asks again after this, then ever more slowly. */
const EAGER_MS = 100

/** Errors that say that the coordinator has dropped the member, or its whole group. */
const DROPPED = new Set<number>([
  errorCodes.FENCED_MEMBER_EPOCH,
  errorCodes.UNKNOWN_MEMBER_ID,
  errorCodes.GROUP_ID_NOT_FOUND,
])

export interface MembershipOptions {
  readonly groupId: string
  /** Replaces the start of the random member id. */
  readonly memberIdPrefix?: string
  readonly topics: readonly string[]
  /** The assignor that the member of a consumer group votes for. */
  readonly assignor?: string | undefined
  /** How long the member of a consumer group may take to give partitions up. Default: a minute. */
  readonly rebalanceMs?: number
  /** Lets a member with so many partitions wait longer between heartbeats than the coordinator asks. */
  readonly heartbeatIntervalMsMin?: (partitionCount: number) => number
  readonly warn: (message: string) => void
}

export interface AssignedPartition extends TopicPartition {
  readonly topicId: Uuid
}

export interface Assignment {
  readonly partitions: readonly AssignedPartition[]
  /** Aborted when the member has another assignment, or has failed. */
  readonly changedSignal: AbortSignal
  /**
   * Aborted when the coordinator has dropped the member, so that others may own its partitions
   * already. All assignments between two joins have the same signal.
   */
  readonly lost: AbortSignal
}

type HeartbeatResult = Decoded<typeof ConsumerGroupHeartbeatResponse>
type AssignedTopics = NonNullable<HeartbeatResult['assignment']>['topicPartitions']

export class Membership {
  /** It lasts through all joins. */
  readonly memberId: string
  readonly #client: ClusterClient
  readonly #kind: NewGroupKind
  readonly #options: MembershipOptions
  readonly #topicNames = new Map<Uuid, string>()
  readonly #running: Promise<void>
  #coordinator: NodeConnection | null = null
  #stopWatching = (): void => {}
  #connectedMs: number | null = null
  #heartbeatMs = -Infinity
  #epoch = JOIN
  /** As the coordinator has sent it. Topics whose names are still unknown are not in `#assigned`. */
  #granted: AssignedTopics = []
  #assigned: readonly AssignedPartition[] = []
  /** What the consumer may be reading. */
  #held: readonly AssignedPartition[] = []
  #outdated = new AbortController()
  #lost = new AbortController()
  #heartbeatNow = new AbortController()
  #isLeaving = false
  #failure: Error | null = null

  /** Begins to join. The caller must call {@link leave}. */
  constructor(client: ClusterClient, kind: NewGroupKind, options: MembershipOptions) {
    this.#client = client
    this.#kind = kind
    this.#options = options
    const { memberIdPrefix = '' } = options
    const uuid = randomUuid((size) => client.io.entropy.randomBytes(size))
    this.memberId = memberIdPrefix + uuid.slice(memberIdPrefix.length)
    this.#running = this.#keepAlive().catch((error: unknown) => {
      this.#failure = error as Error
      this.#loseAll()
    })
  }

  get epoch(): number {
    return this.#epoch
  }

  /**
   * Since when its heartbeats have succeeded without a break, by `client.nowMs()`. Null while they do
   * not: the coordinator may then have removed the member.
   */
  get connectedMs(): number | null {
    return this.#coordinator?.isClosed === false ? this.#connectedMs : null
  }

  /** When it sent the last heartbeat that has succeeded, by `client.nowMs()`. */
  get heartbeatMs(): number {
    return this.#heartbeatMs
  }

  /**
   * Returns the newest assignment. With this call the consumer says that it has stopped reading the
   * one before, and has committed. Throws the error that has ended the membership.
   */
  acceptAssignment(): Assignment {
    if (this.#failure !== null) throw this.#failure
    const kept = new Set(this.#assigned.map((it) => partitionName(it)))
    // Another member waits for these.
    if (this.#held.some((it) => !kept.has(partitionName(it)))) this.heartbeatNow()
    this.#held = this.#assigned
    return { partitions: this.#held, changedSignal: this.#outdated.signal, lost: this.#lost.signal }
  }

  /** Sends the next heartbeat at once. */
  heartbeatNow(): void {
    this.#heartbeatNow.abort()
  }

  /** Leaves the group. If the coordinator cannot be reached, the session expires instead. */
  async leave(): Promise<void> {
    this.#isLeaving = true
    this.heartbeatNow()
    // A join that arrived after the leave would bring the member back.
    await this.#running
    try {
      if (this.#failure === null) await this.#send(LEAVE)
    } catch (error) {
      if (!(error instanceof KafkaError) && !isRetriable(error)) throw error
    } finally {
      this.#useCoordinator(null)
    }
  }

  async #keepAlive(): Promise<void> {
    const backoff = new Backoff(this.#client, FAILING_MS_MAX)
    let idleCount = 0
    while (!this.#isLeaving) {
      this.#heartbeatNow = new AbortController()
      try {
        const intervalMs = await this.#heartbeat()
        backoff.reset()
        // Apache Kafka names its whole interval even while a new member's partitions are on their way.
        idleCount = this.#assigned.length === 0 ? idleCount + 1 : 0
        const fullMs = Math.max(
          intervalMs,
          this.#options.heartbeatIntervalMsMin?.(this.#assigned.length) ?? 0,
        )
        // The members of a process beat at the same moments, which wakes it and the broker once.
        const alignedMs = fullMs - (this.#client.nowMs() % Math.max(fullMs, 1))
        const delayMs = idleCount === 0 ? alignedMs : retryDelayMs(idleCount - 1, fullMs, EAGER_MS)
        await sleepUnlessAborted(this.#client.io.clock, delayMs, this.#heartbeatNow.signal)
      } catch (error) {
        if (this.#wasDropped(error)) continue
        this.#useCoordinator(null)
        if (!isRetriable(error) || !(await backoff.wait())) throw error
      }
    }
  }

  /** Returns how long the next heartbeat may wait. */
  async #heartbeat(): Promise<number> {
    const sentMs = this.#client.nowMs()
    const answer = await this.#send(this.#epoch)
    this.#heartbeatMs = sentMs
    this.#connectedMs ??= this.#client.nowMs()
    this.#epoch = answer.memberEpoch
    this.#granted = answer.assignment?.topicPartitions ?? this.#granted
    if (this.#granted.some(({ topicId }) => !this.#topicNames.has(topicId))) {
      const { topics } = await this.#client.metadata(this.#options.topics)
      for (const { topicId, name } of topics) if (name !== null) this.#topicNames.set(topicId, name)
    }
    const assigned = this.#granted.flatMap(({ topicId, partitions }) => {
      const topic = this.#topicNames.get(topicId)
      return topic === undefined
        ? []
        : partitions.map((partition) => ({ topic, topicId, partition }))
    })
    assigned.sort(comparePartitions)
    if (JSON.stringify(assigned) !== JSON.stringify(this.#assigned)) this.#assign(assigned)
    return answer.heartbeatIntervalMs
  }

  /** Sends every field each time: such a request gets the assignment again, if an answer was lost. */
  async #send(memberEpoch: number): Promise<HeartbeatResult> {
    const { groupId, topics, assignor = null, rebalanceMs = REBALANCE_MS } = this.#options
    const action = `${this.#epoch === JOIN ? 'join' : 'stay in'} group '${groupId}'`
    let node = this.#coordinator
    if (node?.isClosed !== false) {
      node = await this.#client.coordinator(groupId, 'heartbeat')
      this.#useCoordinator(node)
    }
    const request = { groupId, memberId: this.memberId, memberEpoch, subscribedTopicNames: topics }
    let answer: HeartbeatResult
    if (this.#kind === 'share') {
      mustServe(node, ShareGroupHeartbeatRequest, 'share', action)
      answer = await node.send(ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse, request)
    } else {
      mustServe(node, ConsumerGroupHeartbeatRequest, 'consumer', action)
      answer = await node.send(ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, {
        ...request,
        rebalanceTimeoutMs: rebalanceMs,
        serverAssignor: assignor,
        topicPartitions: memberEpoch === JOIN ? [] : this.#owned(),
      })
    }
    checkGroupFeature(answer.errorCode, this.#kind, action, answer.errorMessage)
    return answer
  }

  /** Highwater soon drops a member whose connection has closed, unless it hears from it again. */
  #useCoordinator(node: NodeConnection | null): void {
    this.#stopWatching()
    this.#coordinator = node
    this.#connectedMs = null
    this.#stopWatching = node?.onClosed(() => this.heartbeatNow()) ?? (() => {})
  }

  /**
   * The coordinator may give away what is not named here. So this includes what the consumer could
   * take up while the request is on its way.
   */
  #owned(): AssignedTopics {
    const all = Map.groupBy([...this.#held, ...this.#assigned], ({ topicId }) => topicId)
    return Array.from(all, ([topicId, items]) => ({
      topicId,
      partitions: [...new Set(items.map(({ partition }) => partition))],
    }))
  }

  #assign(partitions: readonly AssignedPartition[]): void {
    const outdated = this.#outdated
    this.#assigned = partitions
    this.#outdated = new AbortController()
    outdated.abort()
  }

  /** If the error says so, gives up all partitions. The next heartbeat then joins again. */
  #wasDropped(error: unknown): boolean {
    if (this.#epoch === JOIN) return false
    if (!(error instanceof KafkaError) || !DROPPED.has(error.errorCode)) return false
    this.#options.warn(`the group has dropped this member (${error.code}); joining again`)
    this.#loseAll()
    return true
  }

  #loseAll(): void {
    this.#connectedMs = null
    this.#epoch = JOIN
    this.#granted = []
    this.#held = []
    this.#lost.abort()
    this.#lost = new AbortController()
    this.#assign([])
  }
}
