import type { Clock } from '../../io/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import type { Acks } from '../leader/leader.ts'
import type { Partition } from '../partition.ts'
import type { CommitOutcome, CommitWaiter, CommitWaiters } from './waiting.ts'

/** An append that waits for its acknowledgement. */
export interface PendingAck {
  readonly partition: Partition
  readonly acks: Acks
  readonly offsetEnd: number
  /** Called at most once, before {@link PendingAcks.settled} resolves, with 0 or the error code. */
  done(errorCode: number): void
}

/**
 * The unacknowledged appends of one request. Each starts waiting at once, even while the request
 * still appends to other partitions. That way it misses no event, and the appends of different
 * requests wait in offset order.
 */
export class PendingAcks {
  readonly #added: Array<{ readonly ack: PendingAck; readonly waiter: CommitWaiter }> = []
  #openCount = 0
  #onSettled: (() => void) | null = null

  get count(): number {
    return this.#openCount
  }

  /** To be called in the same turn of the loop as the append. */
  add(ack: PendingAck): void {
    const waiter = waitersOf(ack).add(ack.offsetEnd, (outcome) =>
      this.#settle(ack, errorOfOutcome(ack, outcome)),
    )
    this.#added.push({ ack, waiter })
    this.#openCount += 1
  }

  /**
   * Resolves when every append is acknowledged, has failed, or `timeoutMs` has passed. After the
   * time-out the records stay in the log and may still be committed: REQUEST_TIMED_OUT says
   * "unknown".
   *
   * As in Kafka, the timeout limits only the wait for other replicas. With acks=1 the answer waits
   * for the leader's disk however long it takes: a timeout would make the client send a stored
   * record again.
   *
   * For the same reason, a leader that only suspects that it was replaced goes on waiting.
   */
  settled(clock: Clock, timeoutMs: number): Promise<void> {
    if (this.#openCount === 0) return Promise.resolve()
    return new Promise((resolve) => {
      const timer = clock.after(Math.max(0, timeoutMs), () => this.#timeOut())
      this.#onSettled = () => {
        timer.cancel()
        resolve()
      }
    })
  }

  /** Stops waiting, because the client is gone. */
  giveUp(): void {
    for (const { ack, waiter } of this.#added) this.#expire(ack, waiter)
  }

  #timeOut(): void {
    for (const { ack, waiter } of this.#added) if (ack.acks === -1) this.#expire(ack, waiter)
  }

  #expire(ack: PendingAck, waiter: CommitWaiter): void {
    if (waiter.done === null) return
    // Otherwise the request would stay in memory for as long as the partition stands still.
    waitersOf(ack).remove(waiter)
    this.#settle(ack, errorCodes.REQUEST_TIMED_OUT)
  }

  #settle(ack: PendingAck, errorCode: number): void {
    this.#openCount -= 1
    ack.done(errorCode)
    if (this.#openCount === 0) this.#onSettled?.()
  }
}

function waitersOf({ partition, acks }: PendingAck): CommitWaiters {
  return acks === -1 ? partition.committed : partition.durable
}

function errorOfOutcome(
  { partition, acks, offsetEnd }: PendingAck,
  outcome: CommitOutcome,
): number {
  if (outcome !== 'committed')
    return outcome === 'storageFailed'
      ? errorCodes.KAFKA_STORAGE_ERROR
      : errorCodes.NOT_LEADER_OR_FOLLOWER
  if (acks !== -1) return 0
  partition.checkCommitted(offsetEnd)
  const isShort = partition.leader?.state.hasEnoughAfterAppend === false
  return isShort ? errorCodes.NOT_ENOUGH_REPLICAS_AFTER_APPEND : 0
}
