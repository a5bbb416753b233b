/**
 * A worker's membership in the share group for one topic, and its sessions with the leaders of the
 * assigned partitions. Each topic has its own member, so that every worker is assigned partitions
 * of every topic.
 */
import { partitionName } from '#foundation/base'
import { sleepUnlessAborted, Wakeup } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import { findLeaderships, KafkaError } from '#client'
import { Membership } from '#client/consumer'
import type { AssignedPartition, Assignment } from '#client/consumer'
import { QueueError } from '../errors.ts'
import { ERASER_ID_PREFIX, MEMBER_ID_PREFIX } from '../state/members.ts'
import type { CopiedRanges } from './copied-ranges.ts'
import { WorkerShareSession } from './leader-session.ts'
import type { WorkerShareSessionOptions } from './leader-session.ts'
import { RetryTracker } from './loop-backoff.ts'
import type { WorkerContext } from './loop-backoff.ts'

/** A member that has no assignment for this long reports an error. */
const UNASSIGNED_MS = 30_000

interface SubscriptionCallbacks extends Pick<
  WorkerShareSessionOptions,
  'slots' | 'receive' | 'onBlockedByLongJob' | 'countCancelledAfter' | 'onRecordsDeleted'
> {
  /**
   * Called when the member has no partitions or a session has failed. Either may mean that the
   * queue's topics are not writable.
   */
  readonly onFailure: () => void
  readonly onMemberCreated: (topic: string, member: Membership) => void
  /** Replaces the assignment. */
  readonly copies?: CopiedRanges | undefined
}

export class Subscription {
  readonly #context: WorkerContext
  readonly #topic: string
  readonly #callbacks: SubscriptionCallbacks
  readonly #member: Membership
  readonly #wakeup: Wakeup
  readonly #retries: RetryTracker
  /** By leader id. A session stays in the map until it has closed its connection. */
  readonly #sessions = new Map<number, { session: WorkerShareSession; ended: Promise<void> }>()
  /** The latest failure since the leaders were looked up. */
  #failure: unknown = null
  /** The topic's partition count at the last metadata lookup. */
  #partitionCount = Infinity
  /** The highest sum of the topic's leader epochs so far. Each election raises it. */
  #leaderEpochSum = 0

  /** Starts joining the group. The caller must call {@link run}. */
  constructor(context: WorkerContext, topic: string, callbacks: SubscriptionCallbacks) {
    const { client, layout, limits } = context.store
    this.#context = context
    this.#topic = topic
    this.#callbacks = callbacks
    this.#wakeup = new Wakeup(client.io.clock)
    this.#retries = new RetryTracker(context, `fetch jobs from topic '${topic}'`)
    // A member that has all partitions can heartbeat rarely: learning of a reassignment late cannot
    // make it miss any jobs.
    const heartbeatIntervalMsMin = (count: number): number =>
      count >= this.#partitionCount ? (limits.heartbeatMsMax ?? 0) : 0
    // A fenced share group member rejoins and keeps its locks, so that needs no warning.
    const options = {
      groupId: layout.name,
      topics: [topic],
      memberIdPrefix: callbacks.copies ? ERASER_ID_PREFIX : MEMBER_ID_PREFIX,
      heartbeatIntervalMsMin,
      warn: () => {},
    }
    this.#member = new Membership(client, 'share', options)
    if (callbacks.copies !== undefined) callbacks.copies.onChange = this.#wakeup.wake
    callbacks.onMemberCreated(topic, this.#member)
  }

  /**
   * Settles when the queue closes or the membership fails, after the acquired jobs have finished.
   */
  async run(): Promise<void> {
    const { stopping } = this.#context
    const stop = (): void => {
      this.#assign(new Map())
      this.#wakeup.wake()
    }
    stopping.addEventListener('abort', stop)
    try {
      while (!stopping.aborted) await this.#serveAssignment(this.#member.acceptAssignment())
    } finally {
      stopping.removeEventListener('abort', stop)
      stop()
      await Promise.all(Array.from(this.#sessions.values(), ({ ended }) => ended))
      await this.#member.leave()
    }
  }

  /** Routes each partition to the session with its current leader, until the assignment changes. */
  async #serveAssignment({ partitions, changedSignal }: Assignment): Promise<void> {
    const { store, stopping, report } = this.#context
    const { clock } = store.client.io
    changedSignal.addEventListener('abort', this.#wakeup.wake)
    if (partitions.length === 0) this.#callbacks.onFailure()
    const timer = clock.after(UNASSIGNED_MS, () => {
      if (partitions.length > 0) return
      const message = `Group '${store.layout.name}' has assigned this worker no partition of topic '${this.#topic}' for ${UNASSIGNED_MS / 1000} s. Is the cluster down, or are there too few brokers for __share_group_state?`
      report(new QueueError('UNAVAILABLE', message))
    })
    while (!changedSignal.aborted && !stopping.aborted) {
      // A member gets its first partition only when the group can be fetched from.
      const copied = partitions.length > 0 ? this.#callbacks.copies?.partitions : undefined
      await this.#routeToLeaders(copied ?? partitions).catch(this.#recordFailure)
      await this.#wakeup.sleep()
      if (this.#failure === null || stopping.aborted) continue
      await sleepUnlessAborted(clock, this.#retries.onFailure(this.#failure), stopping)
      this.#failure = null
    }
    timer.cancel()
  }

  async #routeToLeaders(partitions: readonly AssignedPartition[]): Promise<void> {
    const { store, stopping } = this.#context
    const leaders =
      partitions.length > 0 ? await findLeaderships(store.client, [this.#topic]) : null
    if (stopping.aborted) return
    this.#partitionCount = leaders?.size ?? Infinity
    const byLeader = Map.groupBy(
      partitions,
      (it) => leaders?.get(partitionName(it))?.leaderId ?? -1,
    )
    const lacksLeader = byLeader.delete(-1)
    this.#assign(byLeader)
    if (lacksLeader) throw new KafkaError(errorCodes.LEADER_NOT_AVAILABLE, 'fetch')
    // An election ends an outage. Otherwise those of a rolling restart would add up to a long one.
    const epochSum = [...(leaders?.values() ?? [])].reduce((sum, it) => sum + it.leaderEpoch, 0)
    if (epochSum <= this.#leaderEpochSum) return
    this.#leaderEpochSum = epochSum
    this.#retries.reset()
  }

  #assign(byLeader: ReadonlyMap<number, readonly AssignedPartition[]>): void {
    for (const leaderId of byLeader.keys()) {
      if (!this.#sessions.has(leaderId)) this.#openSession(leaderId)
    }
    for (const [leaderId, { session }] of this.#sessions) {
      session.assign(byLeader.get(leaderId) ?? [])
    }
  }

  #openSession(leaderId: number): void {
    const { client, layout } = this.#context.store
    const session = new WorkerShareSession({
      ...this.#callbacks,
      client,
      groupId: layout.name,
      memberId: this.#member.memberId,
      leaderId,
      onPartitionFailed: this.#recordFailure,
    })
    const ended = session
      .run()
      .catch(this.#recordFailure)
      .finally(() => {
        this.#sessions.delete(leaderId)
        // Route again, because the session may have been assigned partitions while it was closing.
        this.#wakeup.wake()
      })
    this.#sessions.set(leaderId, { session, ended })
  }

  readonly #recordFailure = (error: unknown): void => {
    this.#failure = error
    this.#callbacks.onFailure()
    this.#wakeup.wake()
  }
}
