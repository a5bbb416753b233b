/**
 * Remembers the jobs that a worker has finished, until the partition's leader confirms their
 * acknowledgement. If a handler blocks the event loop for longer than the acquisition lock, its job
 * is redelivered although it is done. Running it again would block again, until the job becomes a
 * dead letter.
 */
import type { Clock } from '#foundation/io'
import type { JobRecord } from '../storage/job-record.ts'
import type { Delivery } from './leader-session.ts'

/**
 * How long to remember a job. This is long, because the redelivery may first go to another worker,
 * whose handler then blocks as long as this worker's did.
 */
const RETENTION_MS = 15 * 60_000

/** One delivery of a job to this worker. */
export interface DeliveredJob {
  readonly job: JobRecord
  readonly delivery: Delivery
}

interface FinishedAttempt {
  readonly task: DeliveredJob
  /**
   * True if the handler succeeded. False if the attempt failed, and the job was requeued for a
   * retry or made a dead letter.
   */
  readonly isDone: boolean
  readonly finishedMs: number
}

export class FinishedJobs {
  readonly #clock: Clock
  /** By the job's id, oldest first. */
  readonly #attempts = new Map<string, FinishedAttempt>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  add(task: DeliveredJob, isDone: boolean): void {
    this.#attempts.delete(task.job.id)
    this.#attempts.set(task.job.id, { task, isDone, finishedMs: this.#clock.monotonicMs() })
  }

  /** Forgets the job. Call it when the leader has confirmed the ACCEPT of this delivery. */
  confirm(task: DeliveredJob): void {
    const finished = this.#attempts.get(task.job.id)
    if (finished?.task === task || this.isRedeliveryOfFinished(task))
      this.#attempts.delete(task.job.id)
  }

  /**
   * True if the handler has succeeded for this delivery, and not just for another delivery of the
   * same job.
   */
  isDone(task: DeliveredJob): boolean {
    const finished = this.#attempts.get(task.job.id)
    return finished?.task === task && finished.isDone
  }

  /**
   * True if this is a redelivery of a finished attempt, which must be acknowledged without running.
   */
  isRedeliveryOfFinished({ job, delivery }: DeliveredJob): boolean {
    this.#dropExpired()
    const finished = this.#attempts.get(job.id)
    if (finished === undefined || !isSameAttempt(finished.task.job, job)) return false
    const isRedelivered = delivery.deliveryCount > 1
    // For a failed job require the same record: a retried dead letter has the same id, value and
    // attempt count, and must run.
    if (!finished.isDone) return isRedelivered && isSameRecord(finished.task.delivery, delivery)
    // `interruptions` is the job's stalled count: its deliveries that were never acknowledged. A
    // higher count means that another worker got the redelivery, and requeued the job as a new
    // record.
    return isRedelivered || job.interruptions > finished.task.job.interruptions
  }

  /** For a redelivery of a finished attempt: true if its handler has succeeded. */
  hasSucceeded({ job }: DeliveredJob): boolean {
    return this.#attempts.get(job.id)?.isDone === true
  }

  #dropExpired(): void {
    for (const [id, { finishedMs }] of this.#attempts) {
      if (this.#clock.monotonicMs() - finishedMs < RETENTION_MS) return
      this.#attempts.delete(id)
    }
  }
}

/**
 * True if two records with the same job id are the same attempt of the same job. An id may be
 * reused for a new job, so this also compares the values and the deduplication tokens (`claim`).
 */
function isSameAttempt(a: JobRecord, b: JobRecord): boolean {
  const isSameValue = a.value !== null && b.value?.equals(a.value) === true
  return isSameValue && a.attempts === b.attempts && a.claim?.token === b.claim?.token
}

function isSameRecord(a: Delivery, b: Delivery): boolean {
  return (
    a.record.offset === b.record.offset &&
    a.partition.topicId === b.partition.topicId &&
    a.partition.partition === b.partition.partition
  )
}
