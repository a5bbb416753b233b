/** Delays the response to a produce request until its appends satisfy `acks`. */
import type { Clock, Timer } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import type { Acks } from '../leader/append.ts'
import type { Partition } from '../partition.ts'
import type { ProduceWaitOutcome, ProduceWaiter, ProduceWaiters } from './waiting.ts'

/** An append that waits for its acknowledgement. */
export interface PendingAck {
  readonly partition: Partition
  readonly acks: Acks
  /** The offset after the last appended record. */
  readonly offsetEnd: number
  /**
   * Called at most once, with 0 or the error code, before {@link PendingAcks.waitForAll} resolves.
   */
  done(errorCode: number): void
}

class AckWaiter implements ProduceWaiter {
  readonly offsetEnd: number
  isWaiting = true
  readonly ack: PendingAck
  readonly #owner: PendingAcks

  constructor(ack: PendingAck, owner: PendingAcks) {
    this.offsetEnd = ack.offsetEnd
    this.ack = ack
    this.#owner = owner
  }

  done(outcome: ProduceWaitOutcome): void {
    this.#owner.complete(this.ack, errorCodeOfOutcome(this.ack, outcome))
  }

  expire(): void {
    if (!this.isWaiting) return
    // Remove the waiter, or it would keep the request in memory while the partition is stalled.
    waitersOf(this.ack).remove(this)
    this.#owner.complete(this.ack, errorCodes.REQUEST_TIMED_OUT)
  }
}

/**
 * The unacknowledged appends of one request (DelayedProduce in Apache Kafka). Each append registers
 * its waiter immediately, even while the request is still appending to other partitions. So no
 * waiter misses a high watermark update, and the waiters of different requests are in offset order.
 *
 * There is no central purgatory: the waiters are stored on the replica, and
 * `Leader.advanceHighWatermark` completes them. For acks=all, `Leader.onFollowerFetch` calls it on
 * each fetch of a follower.
 */
export class PendingAcks {
  #waiters: AckWaiter[] = []
  #pendingCount = 0
  #timer: Timer | null = null
  #onAllComplete: (() => void) | null = null

  get count(): number {
    return this.#pendingCount
  }

  /** Call this in the same event loop iteration as the append. */
  add(ack: PendingAck): void {
    const waiter = new AckWaiter(ack, this)
    waitersOf(ack).insert(waiter)
    // Use an array literal to save memory: V8 grows an empty array to 17 slots on the first push.
    if (this.#waiters.length === 0) this.#waiters = [waiter]
    else this.#waiters.push(waiter)
    this.#pendingCount += 1
  }

  /**
   * Resolves when every append is acknowledged or has failed, or `timeoutMs` has passed. After a
   * timeout the records stay in the log and may still be committed: REQUEST_TIMED_OUT means that
   * the outcome is unknown.
   *
   * As in Kafka, the timeout limits only the wait for other replicas. With acks=1, the response
   * waits for the leader's disk without a limit, because a timeout would make the client resend a
   * record that is already in the log.
   *
   * To avoid such duplicates, a leader also keeps waiting while it suspects, but does not know,
   * that it was replaced.
   */
  waitForAll(clock: Clock, timeoutMs: number): Promise<void> {
    if (this.#pendingCount === 0) return Promise.resolve()
    this.#timer = clock.after(Math.max(0, timeoutMs), () => this.#onTimeout())
    return new Promise((resolve) => (this.#onAllComplete = resolve))
  }

  /** Stops waiting. Call it when the client has disconnected. */
  cancel(): void {
    for (const waiter of this.#waiters) waiter.expire()
  }

  /** For the waiters only. */
  complete(ack: PendingAck, errorCode: number): void {
    this.#pendingCount -= 1
    ack.done(errorCode)
    if (this.#pendingCount > 0) return
    this.#timer?.cancel()
    this.#onAllComplete?.()
  }

  #onTimeout(): void {
    for (const waiter of this.#waiters) if (waiter.ack.acks === -1) waiter.expire()
  }
}

/**
 * An append with acks=all waits for the high watermark. With acks=1 it waits only until the leader
 * has completed its local write.
 */
function waitersOf({ partition, acks }: PendingAck): ProduceWaiters {
  return acks === -1 ? partition.replica.commitWaiters : partition.replica.localWriteWaiters
}

function errorCodeOfOutcome(
  { partition, acks, offsetEnd }: PendingAck,
  outcome: ProduceWaitOutcome,
): number {
  if (outcome !== 'committed')
    return outcome === 'storageFailed'
      ? errorCodes.KAFKA_STORAGE_ERROR
      : errorCodes.NOT_LEADER_OR_FOLLOWER
  if (acks !== -1) return 0
  partition.assertCommitted(offsetEnd)
  const isUnderMinIsr = partition.leader?.state.hasMinIsrAfterAppend === false
  return isUnderMinIsr ? errorCodes.NOT_ENOUGH_REPLICAS_AFTER_APPEND : 0
}
