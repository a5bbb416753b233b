/**
 * A worker's share session (KIP-932) with one broker. It acquires one job for each free slot (a
 * unit of the worker's concurrency), renews their acquisition locks, and acknowledges the jobs that
 * are done. The protocol allows one request at a time in a session, so one loop does all three.
 *
 * It never sends RELEASE or REJECT. A release would redeliver the job without a backoff, and a
 * reject would lose it on a broker that writes no dead letters.
 */
import { partitionKey, partitionName } from '#foundation/base'
import { nextTurn, sleep, Wakeup } from '#foundation/io'
import type { Timer } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { KafkaError } from '#client'
import type { ClusterClient } from '#client'
import { acknowledgementBatches, acquiredOffsets, ShareSession } from '#client/consumer'
import type {
  AcknowledgeType,
  AssignedPartition,
  PartitionAcknowledgements,
  ShareFetchPartition,
} from '#client/consumer'
import { withLeaderEpoch } from '../storage/job-record.ts'
import type { FetchedRecord } from '../storage/job-record.ts'
import type { JobFetcher, SlotReservation, ConcurrencySlots } from './slots.ts'

/** The fetch's max wait on Apache Kafka. It cannot be interrupted there, so it delays a close. */
const LONG_WAIT_MS = 500
/** The max wait while jobs run, because their acknowledgements queue behind the fetch. */
const SHORT_WAIT_MS = 100
/**
 * The backoff after an empty fetch with a max wait of 0. Also the delay before retrying the
 * interrupt of a long poll, if the interrupt reached the broker before the fetch did.
 */
const BACKOFF_MS = 50
/**
 * Locks are renewed after this fraction of their duration, which leaves room for a slow response.
 */
const RENEWAL_FRACTION = 1 / 3
/**
 * The grace period for a renewal, after a handler has blocked the event loop past the locks'
 * expiry.
 */
const LATE_RENEWAL_MS = 2_000

/** How many jobs that `cancelAll` has cancelled one fetch may acquire. */
const CANCELLED_AT_ONCE = 500

/** These errors mean that the leader has dropped all locks of the partition. */
const LOCKS_LOST_ERRORS = new Set<number>([
  errorCodes.NOT_LEADER_OR_FOLLOWER,
  errorCodes.FENCED_LEADER_EPOCH,
  errorCodes.FENCED_STATE_EPOCH,
])

/** A record that is locked for this worker. It takes one slot. */
export interface Delivery {
  readonly partition: AssignedPartition
  /** Has no key, value or headers if `decodeError` is set. */
  readonly record: FetchedRecord
  /** Why the record could not be decoded; null if it could. */
  readonly decodeError: Error | null
  readonly isTransactional: boolean
  /** 1 at the first delivery, more if a member acquired it before and did not accept it. */
  readonly deliveryCount: number
  /** It was fetched without a free slot, among cancelled jobs, and must not run. */
  isSurplus: boolean
  /**
   * True if the acquisition lock has expired, or may have. The broker will then redeliver the
   * record.
   */
  isLockLost: boolean
  onLockLost: (() => void) | null
  /**
   * Acknowledges the record with ACCEPT. Resolves with true if the leader confirmed that before the
   * lock expired, and with false if it failed or is uncertain.
   */
  accept(): Promise<boolean>
}

export interface WorkerShareSessionOptions {
  readonly client: ClusterClient
  readonly groupId: string
  readonly memberId: string
  readonly leaderId: number
  readonly slots: ConcurrencySlots
  readonly receive: (deliveries: readonly Delivery[]) => void
  /**
   * Called with a partition's oldest running job if fetches return nothing while it runs for long,
   * because it may be blocking later records. Called only if the broker is Apache Kafka.
   */
  readonly onBlockedByLongJob: (delivery: Delivery) => void
  /**
   * Called when an error has made the session stop fetching a partition, whose leader may have
   * changed.
   */
  readonly onPartitionFailed: (error: Error) => void
  /** How many of the records right after this one `cancelAll` has cancelled. */
  readonly countCancelledAfter: (delivery: Delivery) => number
  /** Called when Highwater says that it has passed over deleted records. */
  readonly onRecordsDeleted: (partition: AssignedPartition, details: string) => void
}

/** The records of one partition that this session has acquired. */
interface PartitionLocks {
  readonly partition: AssignedPartition
  /** The deliveries that are still being processed, by offset. */
  readonly running: Map<number, Delivery>
  /** The offsets that the next request acknowledges. */
  readonly done: Map<number, AcknowledgeType>
}

export class WorkerShareSession implements JobFetcher {
  readonly #options: WorkerShareSessionOptions
  readonly #wakeup: Wakeup
  /** By {@link keyOf}. Contains only partitions with running jobs or unsent acknowledgements. */
  readonly #locks = new Map<string, PartitionLocks>()
  #connection: NodeConnection | null = null
  #assigned: readonly AssignedPartition[] = []
  #lastFetchHadJobs = false
  /** How many records the next fetch is expected to drop. */
  #cancelledAhead = 0
  /** Resolves with whether the request that carries the entries of `done` has succeeded. */
  #nextAckResult = Promise.withResolvers<boolean>()
  /** A lower bound for when the locks of the running jobs were acquired or last renewed. */
  #lockedAtMs = 0
  #lockTimer: Timer | null = null
  #backoffUntilMs = 0
  #lastEmptyFetchMs = -Infinity
  /** The session while it has a long poll in flight, otherwise null. */
  #longPollingSession: ShareSession | null = null
  #pendingInterrupt: Promise<void> | null = null

  constructor(options: WorkerShareSessionOptions) {
    this.#options = options
    this.#wakeup = new Wakeup(options.client.io.clock)
  }

  /** True if the last fetch returned jobs, so that this leader probably has more. */
  get lastFetchHadJobs(): boolean {
    return this.#lastFetchHadJobs && this.#assigned.length > 0
  }

  get isLongPolling(): boolean {
    return this.#longPollingSession !== null
  }

  interrupt(): void {
    if (this.#longPollingSession !== null)
      this.#pendingInterrupt ??= this.#interruptLongPoll(this.#longPollingSession)
  }

  wake(): void {
    this.#wakeup.wake()
  }

  /**
   * Sets the partitions to fetch. The jobs of other partitions keep their locks until they are
   * done.
   */
  assign(partitions: readonly AssignedPartition[]): void {
    if (partitions.map(keyOf).join() !== this.#assigned.map(keyOf).join()) this.interrupt()
    this.#assigned = partitions
    this.wake()
  }

  /**
   * Resolves when the session has no partitions and no locks left. If it rejects, all locks are
   * lost.
   */
  async run(): Promise<void> {
    const { client, groupId, memberId, leaderId, slots } = this.#options
    const connection = await client.node(leaderId, `share ${memberId}`)
    const session = new ShareSession(connection, groupId, memberId)
    this.#connection = connection
    connection.onClosed(() => this.wake())
    slots.join(this)
    try {
      while (this.#assigned.length > 0 || this.#locks.size > 0) {
        connection.checkOpen()
        await this.#sendNextRequest(session)
        await this.#pendingInterrupt
        this.#pendingInterrupt = null
        // Yield, so that jobs which finish in this event loop iteration share the next request.
        await nextTurn(client.io.clock)
      }
    } finally {
      slots.leave(this)
      this.#lockTimer?.cancel()
      for (const { partition } of this.#locks.values()) this.#markPartitionLost(partition)
      this.#nextAckResult.resolve(false)
      await session.close()
    }
  }

  /** Sends a fetch, an acknowledgement or a renewal, or sleeps until one is needed. */
  async #sendNextRequest(session: ShareSession): Promise<void> {
    const { client, slots } = this.#options
    const nowMs = client.nowMs()
    const renewAtMs = this.#hasRunningJobs
      ? this.#lockedAtMs + session.lockMs * RENEWAL_FRACTION
      : Infinity
    const isRenewing = nowMs >= renewAtMs
    const isBackingOff = nowMs < this.#backoffUntilMs
    const locksToAck = [...this.#locks.values()].filter((locks) => locks.done.size > 0)
    // Acknowledge revoked partitions separately: a ShareFetch would add them to the session again.
    const mayFetch =
      !isRenewing &&
      !isBackingOff &&
      this.#assigned.length > 0 &&
      locksToAck.every(({ partition }) =>
        this.#assigned.some((it) => keyOf(it) === keyOf(partition)),
      )
    const reservation = mayFetch ? slots.reserve(this) : null
    if (reservation !== null) return this.#fetch(session, reservation)
    const isAcknowledging = isRenewing || locksToAck.length > 0
    // Leave the wait queue for slots, because this session will not fetch now.
    if (isAcknowledging || !mayFetch) slots.stopWaiting(this)
    if (isAcknowledging) return this.#acknowledge(session, isRenewing)
    await this.#wakeup.sleep(
      Math.min(renewAtMs, isBackingOff ? this.#backoffUntilMs : Infinity) - nowMs,
    )
  }

  get #hasRunningJobs(): boolean {
    return [...this.#locks.values()].some(({ running }) => running.size > 0)
  }

  async #fetch(session: ShareSession, reservation: SlotReservation): Promise<void> {
    const { client, slots, receive } = this.#options
    const { count, mayWait } = reservation
    const sentMs = client.nowMs()
    const { acknowledgements, resolveAcks } = this.#takeAcknowledgements(false)
    const waitMs = this.#waitMsFor(reservation, acknowledgements.length > 0)
    if (waitMs > LONG_WAIT_MS) this.#longPollingSession = session
    let deliveries: readonly Delivery[] = []
    try {
      const countMax = Math.max(count, Math.min(this.#cancelledAhead, CANCELLED_AT_ONCE))
      const fetched = await session.fetch(this.#assigned, countMax, waitMs, acknowledgements)
      this.#longPollingSession = null
      resolveAcks(fetched.every(({ acknowledgeErrorCode }) => acknowledgeErrorCode === 0))
      for (const partition of fetched) this.#checkFetched(partition)
      const hadRunningJobs = this.#hasRunningJobs
      deliveries = fetched.flatMap((partition) => this.#addDeliveries(session, partition))
      if (countMax > count) for (const it of deliveries.slice(count)) it.isSurplus = true
      const last = deliveries.at(-1)
      this.#cancelledAhead = last === undefined ? 0 : this.#options.countCancelledAfter(last)
      this.#lastFetchHadJobs = deliveries.length > 0
      if (!this.#lastFetchHadJobs) {
        this.#lastEmptyFetchMs = client.nowMs()
        if (!mayWait) this.#backoffUntilMs = this.#lastEmptyFetchMs + BACKOFF_MS
        return
      }
      // A long poll acquires its locks just before it returns, not when it is sent.
      const lockedAtMs = waitMs > LONG_WAIT_MS ? client.nowMs() - SHORT_WAIT_MS : sentMs
      if (!hadRunningJobs) this.#resetLockTimer(session, Math.max(sentMs, lockedAtMs))
      receive(deliveries)
    } finally {
      this.#longPollingSession = null
      slots.release(count - deliveries.length)
      slots.fetched()
      resolveAcks(false)
    }
  }

  #waitMsFor({ mayWait, mayLongPoll }: SlotReservation, isAcknowledging: boolean): number {
    if (!mayWait || this.#options.slots.isFetchAwaited) return 0
    if (!mayLongPoll || this.#hasRunningJobs) return SHORT_WAIT_MS
    if (this.#connection?.isHighwater !== true) return LONG_WAIT_MS
    if (isAcknowledging) return SHORT_WAIT_MS
    // The polls of a process end at the same moments, which wakes it and the broker once.
    const { client } = this.#options
    const periodMs = client.timeoutMs / 2
    const alignedMs = Math.ceil(periodMs - (client.nowMs() % periodMs))
    return alignedMs > LONG_WAIT_MS ? alignedMs : periodMs
  }

  async #interruptLongPoll(session: ShareSession): Promise<void> {
    const { client, leaderId } = this.#options
    try {
      const interruptConnection = await client.node(leaderId, 'interrupt')
      while (this.isLongPolling && !(await session.interrupt(interruptConnection))) {
        await sleep(client.io.clock, BACKOFF_MS)
      }
    } catch {
      // The session's next epoch is unknown now, so close its connection. `run` then rejects.
      this.#connection?.close()
    }
  }

  async #acknowledge(session: ShareSession, isRenewing: boolean): Promise<void> {
    const sentMs = this.#options.client.nowMs()
    const { acknowledgements, resolveAcks } = this.#takeAcknowledgements(isRenewing)
    try {
      const errors = await session.acknowledge(acknowledgements)
      resolveAcks(errors.every((error) => error === null))
      for (const [index, partition] of acknowledgements.entries()) {
        const error = errors[index] ?? null
        if (error !== null) this.#failPartition(partition, error, true)
      }
      if (!isRenewing) return
      if (this.#lastEmptyFetchMs > this.#lockedAtMs) this.#reportBlockingJobs()
      this.#resetLockTimer(session, sentMs)
    } finally {
      resolveAcks(false)
    }
  }

  #reportBlockingJobs(): void {
    if (this.#connection?.isHighwater === true) return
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
    const { resolve: resolveAcks } = this.#nextAckResult
    this.#nextAckResult = Promise.withResolvers()
    return { acknowledgements, resolveAcks }
  }

  /** Ends the session if the locks expire before the leader has confirmed their renewal. */
  #resetLockTimer(session: ShareSession, lockedAtMs: number): void {
    const { client } = this.#options
    const { clock } = client.io
    const lockExpiryMs = lockedAtMs + session.lockMs
    const closeIfJobsRunning = (): void => {
      if (this.#hasRunningJobs) this.#connection?.close()
    }
    this.#lockedAtMs = lockedAtMs
    this.#lockTimer?.cancel()
    this.#lockTimer = clock.after(lockExpiryMs - client.nowMs(), () => {
      // Highwater accepts a late renewal, unless another member has acquired the record since.
      const wasBlocked = client.nowMs() - lockExpiryMs > SHORT_WAIT_MS
      if (wasBlocked && this.#connection?.isHighwater)
        this.#lockTimer = clock.after(LATE_RENEWAL_MS, closeIfJobsRunning)
      else closeIfJobsRunning()
    })
  }

  #checkFetched(fetched: ShareFetchPartition): void {
    const { errorCode, errorMessage, acknowledgeErrorCode, acknowledgeErrorMessage } = fetched
    const name = partitionName(fetched)
    if (errorCode === 0 && errorMessage && this.#connection?.isHighwater) {
      this.#options.onRecordsDeleted(fetched, errorMessage)
    }
    if (acknowledgeErrorCode !== 0) {
      const action = `acknowledge records of ${name}`
      const error = new KafkaError(acknowledgeErrorCode, action, acknowledgeErrorMessage)
      this.#failPartition(fetched, error, true)
    } else if (errorCode !== 0) {
      const error = new KafkaError(errorCode, `fetch ${name}`, errorMessage)
      this.#failPartition(fetched, error, LOCKS_LOST_ERRORS.has(errorCode))
    }
  }

  #failPartition(partition: AssignedPartition, error: Error, areLocksLost: boolean): void {
    if (areLocksLost) this.#markPartitionLost(partition)
    this.#assigned = this.#assigned.filter((it) => keyOf(it) !== keyOf(partition))
    this.#options.onPartitionFailed(error)
  }

  /**
   * Marks all locks of a partition as lost. A leader applies a partition's acknowledgements
   * atomically, so one expired lock would fail the others too.
   */
  #markPartitionLost(partition: AssignedPartition): void {
    const locks = this.#locks.get(keyOf(partition))
    if (locks === undefined) return
    this.#locks.delete(keyOf(partition))
    for (const delivery of locks.running.values()) markLost(delivery)
    // No acknowledgement is left to send, so fail the callers of `accept` now, or they could hang.
    if (locks.done.size > 0 && ![...this.#locks.values()].some(({ done }) => done.size > 0)) {
      this.#nextAckResult.resolve(false)
      this.#nextAckResult = Promise.withResolvers()
    }
  }

  #addDeliveries(session: ShareSession, fetched: ShareFetchPartition): Delivery[] {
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
      // `unreadable` is the error from decoding the record's batch, or null.
      const { offset, deliveryCount, leaderEpoch, unreadable } = acquired
      // If the offset is still running here, its earlier lock has expired unnoticed.
      const earlier = locks.running.get(offset)
      if (earlier !== undefined) markLost(earlier)
      locks.running.delete(offset)
      locks.done.delete(offset)
      if (acquired.record === null && unreadable === null) {
        locks.done.set(offset, 'gap')
        continue
      }
      const record = withLeaderEpoch(acquired.record ?? { ...NO_RECORD, offset }, leaderEpoch)
      const accept = (): Promise<boolean> => {
        if (delivery.isLockLost) return Promise.resolve(false)
        locks.running.delete(offset)
        locks.done.set(offset, 'accept')
        this.wake()
        // An ACCEPT after the lock's expiry proves nothing: it also succeeds if another member has
        // meanwhile requeued the job.
        const { client } = this.#options
        const lockExpiryMs = this.#lockedAtMs + session.lockMs
        return this.#nextAckResult.promise.then(
          (isAccepted) => isAccepted && client.nowMs() < lockExpiryMs,
        )
      }
      const delivery: Delivery = {
        partition,
        record,
        decodeError: unreadable,
        isTransactional: acquired.isTransactional,
        deliveryCount,
        isSurplus: false,
        isLockLost: false,
        onLockLost: null,
        accept,
      }
      locks.running.set(offset, delivery)
      deliveries.push(delivery)
    }
    return deliveries
  }
}

const NO_RECORD = { timestampMs: -1, key: null, value: null, headers: [] } as const

function markLost(delivery: Delivery): void {
  delivery.isLockLost = true
  delivery.onLockLost?.()
}

function keyOf({ topicId, partition }: AssignedPartition): string {
  return partitionKey(topicId, partition)
}
