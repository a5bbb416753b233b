/**
 * A worker's share session (KIP-932) with one broker. It acquires jobs for free slots, renews their
 * acquisition locks, and acknowledges those that are done. The protocol allows one request at a
 * time in a session, so one loop does all three.
 *
 * It never sends RELEASE or REJECT. A release would redeliver the job without a backoff, and a
 * reject would lose it on a broker that writes no dead letters.
 */
import { partitionKey, partitionName } from '../../base/index.ts'
import {
  acknowledgementBatches,
  acquiredOffsets,
  ShareSession,
} from '../../client/consumer/index.ts'
import type {
  AcknowledgeType,
  AssignedPartition,
  PartitionAcknowledgements,
  SharedPartition,
} from '../../client/consumer/index.ts'
import { KafkaError } from '../../client/index.ts'
import type { ClusterClient, ConsumedRecord } from '../../client/index.ts'
import { nextTurn, sleep, Wakeup } from '../../io/index.ts'
import type { Timer } from '../../io/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import type { NodeConnection } from '../../rpc/index.ts'
import type { Fetcher, SlotReservation, Slots } from './slots.ts'

/** The fetch's max wait on Apache Kafka. It cannot be interrupted there, so it delays a close. */
const LONG_WAIT_MS = 500
/** The max wait while jobs run, because their acknowledgements queue behind the fetch. */
const SHORT_WAIT_MS = 100
/**
 * The delay after an empty fetch with a max wait of 0, and before repeating an interrupt that
 * reached the broker before the fetch did.
 */
const IDLE_MS = 50
/**
 * Locks are renewed after this fraction of their duration, which leaves room for a slow response.
 */
const RENEWAL_SHARE = 1 / 3
/**
 * The grace period for a renewal, after a handler has blocked the event loop past the locks'
 * expiry.
 */
const LATE_RENEWAL_MS = 2_000

/** These errors mean that the leader has dropped all locks of the partition. */
const ENDS_LOCKS = new Set<number>([
  errorCodes.NOT_LEADER_OR_FOLLOWER,
  errorCodes.FENCED_LEADER_EPOCH,
  errorCodes.FENCED_STATE_EPOCH,
])

/** A record that is locked for this worker. It takes one slot. */
export interface Delivery {
  readonly partition: AssignedPartition
  /** Has no key, value or headers if `unreadable` is set. */
  readonly record: ConsumedRecord
  readonly unreadable: Error | null
  /** 1 at the first delivery, more if a member acquired it before and did not accept it. */
  readonly deliveryCount: number
  /** The lock has expired, or may have. The broker will then redeliver the record. */
  isLost: boolean
  onLost: (() => void) | null
  /**
   * Acknowledges the record with ACCEPT. Resolves with true if the leader confirmed that before the
   * lock expired, and with false if it failed or is uncertain.
   */
  accept(): Promise<boolean>
}

export interface SessionOptions {
  readonly client: ClusterClient
  readonly groupId: string
  readonly memberId: string
  readonly leaderId: number
  readonly slots: Slots
  readonly receive: (deliveries: readonly Delivery[]) => void
  /**
   * Called on Apache Kafka if fetches return nothing while this job, a partition's oldest, runs
   * long.
   */
  readonly onBlockedByLongJob: (delivery: Delivery) => void
  /** The session has stopped fetching a partition, whose leader may have changed. */
  readonly onPartitionFailed: (error: Error) => void
}

/** What the session holds of one partition. */
interface Locks {
  readonly partition: AssignedPartition
  /** By offset. */
  readonly running: Map<number, Delivery>
  /** The offsets that the next request acknowledges. */
  readonly done: Map<number, AcknowledgeType>
}

export class LeaderSession implements Fetcher {
  readonly #options: SessionOptions
  readonly #wakeup: Wakeup
  /** By {@link keyOf}. Only partitions with something running or done are here. */
  readonly #locks = new Map<string, Locks>()
  #node: NodeConnection | null = null
  #assigned: readonly AssignedPartition[] = []
  #hasFoundJobs = false
  /** Resolves with whether the request that carries the entries of `done` has succeeded. */
  #acknowledged = Promise.withResolvers<boolean>()
  /** A lower bound for when the locks of the running jobs were acquired or last renewed. */
  #lockedMs = 0
  #lockTimer: Timer | null = null
  #idleUntilMs = 0
  #emptyFetchMs = -Infinity
  /** The session while it has a long poll in flight, otherwise null. */
  #longPolling: ShareSession | null = null
  #interruption: Promise<void> | null = null

  constructor(options: SessionOptions) {
    this.#options = options
    this.#wakeup = new Wakeup(options.client.io.clock)
  }

  get isBusy(): boolean {
    return this.#hasFoundJobs && this.#assigned.length > 0
  }

  get isLongPolling(): boolean {
    return this.#longPolling !== null
  }

  interrupt(): void {
    if (this.#longPolling !== null)
      this.#interruption ??= this.#interruptLongPoll(this.#longPolling)
  }

  wake(): void {
    this.#wakeup.wake()
  }

  /** Sets what it fetches. The jobs of other partitions keep their locks until they are done. */
  assign(partitions: readonly AssignedPartition[]): void {
    if (partitions.map(keyOf).join() !== this.#assigned.map(keyOf).join()) this.interrupt()
    this.#assigned = partitions
    this.wake()
  }

  /** Resolves when it has no partitions and no locks. When it rejects, all its locks are lost. */
  async run(): Promise<void> {
    const { client, groupId, memberId, leaderId, slots } = this.#options
    const node = await client.node(leaderId, `share ${memberId}`)
    const session = new ShareSession(node, groupId, memberId)
    this.#node = node
    node.onClosed(() => this.wake())
    slots.join(this)
    try {
      while (this.#assigned.length > 0 || this.#locks.size > 0) {
        node.checkOpen()
        await this.#step(session)
        await this.#interruption
        this.#interruption = null
        // Yield, so that jobs which end in this turn of the event loop share the next request.
        await nextTurn(client.io.clock)
      }
    } finally {
      slots.leave(this)
      this.#lockTimer?.cancel()
      for (const { partition } of this.#locks.values()) this.#lose(partition)
      this.#acknowledged.resolve(false)
      await session.close()
    }
  }

  async #step(session: ShareSession): Promise<void> {
    const { client, slots } = this.#options
    const nowMs = client.nowMs()
    const renewalMs = this.#isRunning ? this.#lockedMs + session.lockMs * RENEWAL_SHARE : Infinity
    const isRenewing = nowMs >= renewalMs
    const isIdle = nowMs < this.#idleUntilMs
    const done = [...this.#locks.values()].filter((locks) => locks.done.size > 0)
    // Acknowledge revoked partitions separately: a ShareFetch would add them to the session again.
    const mayFetch =
      !isRenewing &&
      !isIdle &&
      this.#assigned.length > 0 &&
      done.every(({ partition }) => this.#assigned.some((it) => keyOf(it) === keyOf(partition)))
    const reservation = mayFetch ? slots.reserve(this) : null
    if (reservation !== null) return this.#fetch(session, reservation)
    const isAcknowledging = isRenewing || done.length > 0
    if (isAcknowledging || !mayFetch) slots.withdraw(this)
    if (isAcknowledging) return this.#acknowledge(session, isRenewing)
    await this.#wakeup.sleep(Math.min(renewalMs, isIdle ? this.#idleUntilMs : Infinity) - nowMs)
  }

  get #isRunning(): boolean {
    return [...this.#locks.values()].some(({ running }) => running.size > 0)
  }

  async #fetch(session: ShareSession, reservation: SlotReservation): Promise<void> {
    const { client, slots, receive } = this.#options
    const { count, mayWait } = reservation
    const sentMs = client.nowMs()
    const { acknowledgements, answered } = this.#takeAcknowledgements(false)
    const waitMs = this.#waitMsFor(reservation, acknowledgements.length > 0)
    if (waitMs > LONG_WAIT_MS) this.#longPolling = session
    let deliveries: readonly Delivery[] = []
    try {
      const fetched = await session.fetch(this.#assigned, count, waitMs, acknowledgements)
      this.#longPolling = null
      answered(fetched.every(({ acknowledgeErrorCode }) => acknowledgeErrorCode === 0))
      for (const partition of fetched) this.#checkFetched(partition)
      const wasRunning = this.#isRunning
      deliveries = fetched.flatMap((partition) => this.#addDeliveries(session, partition))
      this.#hasFoundJobs = deliveries.length > 0
      if (!this.#hasFoundJobs) {
        this.#emptyFetchMs = client.nowMs()
        if (!mayWait) this.#idleUntilMs = this.#emptyFetchMs + IDLE_MS
        return
      }
      // A long poll acquires its locks just before it returns, not when it is sent.
      const lockedMs = waitMs > LONG_WAIT_MS ? client.nowMs() - SHORT_WAIT_MS : sentMs
      if (!wasRunning) this.#watchLocks(session, Math.max(sentMs, lockedMs))
      receive(deliveries)
    } finally {
      this.#longPolling = null
      slots.release(count - deliveries.length)
      answered(false)
    }
  }

  #waitMsFor({ mayWait, mayLongPoll }: SlotReservation, isAcknowledging: boolean): number {
    if (!mayWait) return 0
    if (!mayLongPoll || this.#isRunning) return SHORT_WAIT_MS
    if (this.#node?.isHighwater !== true) return LONG_WAIT_MS
    return isAcknowledging ? SHORT_WAIT_MS : this.#options.client.timeoutMs / 2
  }

  async #interruptLongPoll(session: ShareSession): Promise<void> {
    const { client, leaderId } = this.#options
    try {
      const other = await client.node(leaderId, 'interrupt')
      while (this.isLongPolling && !(await session.interrupt(other))) {
        await sleep(client.io.clock, IDLE_MS)
      }
    } catch {
      // The session's next epoch is unknown now. Its loop reports the closed connection.
      this.#node?.close()
    }
  }

  async #acknowledge(session: ShareSession, isRenewing: boolean): Promise<void> {
    const sentMs = this.#options.client.nowMs()
    const { acknowledgements, answered } = this.#takeAcknowledgements(isRenewing)
    try {
      const errors = await session.acknowledge(acknowledgements)
      answered(errors.every((error) => error === null))
      for (const [index, partition] of acknowledgements.entries()) {
        const error = errors[index] ?? null
        if (error !== null) this.#fail(partition, error, true)
      }
      if (!isRenewing) return
      if (this.#emptyFetchMs > this.#lockedMs) this.#reportBlockingJobs()
      this.#watchLocks(session, sentMs)
    } finally {
      answered(false)
    }
  }

  #reportBlockingJobs(): void {
    if (this.#node?.isHighwater === true) return
    for (const { running } of this.#locks.values()) {
      const oldest = running.get(Math.min(...running.keys()))
      if (oldest !== undefined) this.#options.onBlockedByLongJob(oldest)
    }
  }

  #takeAcknowledgements(isRenewing: boolean) {
    const acknowledgements: PartitionAcknowledgements[] = []
    for (const [key, { partition, running, done }] of this.#locks) {
      const types = [...done]
      if (isRenewing) for (const offset of running.keys()) types.push([offset, 'renew'])
      done.clear()
      if (running.size === 0) this.#locks.delete(key)
      if (types.length === 0) continue
      const batches = acknowledgementBatches(types.sort(([one], [other]) => one - other))
      acknowledgements.push({ ...partition, batches })
    }
    const { resolve: answered } = this.#acknowledged
    this.#acknowledged = Promise.withResolvers()
    return { acknowledgements, answered }
  }

  /** Ends the session if the locks run out before the leader has confirmed their renewal. */
  #watchLocks(session: ShareSession, lockedMs: number): void {
    const { client } = this.#options
    const { clock } = client.io
    const endMs = lockedMs + session.lockMs
    const giveUp = (): void => {
      if (this.#isRunning) this.#node?.close()
    }
    this.#lockedMs = lockedMs
    this.#lockTimer?.cancel()
    this.#lockTimer = clock.after(endMs - client.nowMs(), () => {
      // Highwater accepts a late renewal, unless another member has acquired the record since.
      const wasBlocked = client.nowMs() - endMs > SHORT_WAIT_MS
      if (wasBlocked && this.#node?.isHighwater)
        this.#lockTimer = clock.after(LATE_RENEWAL_MS, giveUp)
      else giveUp()
    })
  }

  #checkFetched(fetched: SharedPartition): void {
    const { errorCode, errorMessage, acknowledgeErrorCode, acknowledgeErrorMessage } = fetched
    const name = partitionName(fetched)
    if (acknowledgeErrorCode !== 0) {
      const action = `acknowledge records of ${name}`
      const error = new KafkaError(acknowledgeErrorCode, action, acknowledgeErrorMessage)
      this.#fail(fetched, error, true)
    } else if (errorCode !== 0) {
      const error = new KafkaError(errorCode, `fetch ${name}`, errorMessage)
      this.#fail(fetched, error, ENDS_LOCKS.has(errorCode))
    }
  }

  #fail(partition: AssignedPartition, error: Error, endsLocks: boolean): void {
    if (endsLocks) this.#lose(partition)
    this.#assigned = this.#assigned.filter((it) => keyOf(it) !== keyOf(partition))
    this.#options.onPartitionFailed(error)
  }

  /**
   * Marks all locks of a partition as lost. A leader applies a partition's acknowledgements all or
   * none, so one expired lock would fail the others too.
   */
  #lose(partition: AssignedPartition): void {
    const locks = this.#locks.get(keyOf(partition))
    if (locks === undefined) return
    this.#locks.delete(keyOf(partition))
    for (const delivery of locks.running.values()) lose(delivery)
    // No acknowledgement is left to send, so fail the callers of `accept` now, or they could hang.
    if (locks.done.size > 0 && ![...this.#locks.values()].some(({ done }) => done.size > 0)) {
      this.#acknowledged.resolve(false)
      this.#acknowledged = Promise.withResolvers()
    }
  }

  #addDeliveries(session: ShareSession, fetched: SharedPartition): Delivery[] {
    if (fetched.acquiredRecords.length === 0) return []
    const { topic, topicId, partition: index } = fetched
    const partition = { topic, topicId, partition: index }
    const locks = this.#locks.get(keyOf(partition)) ?? {
      partition,
      running: new Map<number, Delivery>(),
      done: new Map<number, AcknowledgeType>(),
    }
    this.#locks.set(keyOf(partition), locks)
    const deliveries: Delivery[] = []
    for (const acquired of acquiredOffsets(fetched, this.#options.leaderId)) {
      const { offset, deliveryCount, unreadable } = acquired
      // If the offset is still running here, its earlier lock has expired unnoticed.
      const earlier = locks.running.get(offset)
      if (earlier !== undefined) lose(earlier)
      locks.running.delete(offset)
      locks.done.delete(offset)
      if (acquired.record === null && unreadable === null) {
        locks.done.set(offset, 'gap')
        continue
      }
      const record = acquired.record ?? { ...NO_RECORD, offset }
      const accept = (): Promise<boolean> => {
        if (delivery.isLost) return Promise.resolve(false)
        locks.running.delete(offset)
        locks.done.set(offset, 'accept')
        this.wake()
        // An ACCEPT after the lock's expiry proves nothing: it also succeeds if another member has
        // meanwhile requeued the job.
        const { client } = this.#options
        const endMs = this.#lockedMs + session.lockMs
        return this.#acknowledged.promise.then((isStored) => isStored && client.nowMs() < endMs)
      }
      const delivery: Delivery = {
        partition,
        record,
        unreadable,
        deliveryCount,
        isLost: false,
        onLost: null,
        accept,
      }
      locks.running.set(offset, delivery)
      deliveries.push(delivery)
    }
    return deliveries
  }
}

const NO_RECORD = { timestampMs: -1, key: null, value: null, headers: [] } as const

function lose(delivery: Delivery): void {
  delivery.isLost = true
  delivery.onLost?.()
}

function keyOf({ topicId, partition }: AssignedPartition): string {
  return partitionKey(topicId, partition)
}
