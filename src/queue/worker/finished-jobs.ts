/**
 * Remembers the jobs that a worker has finished, until the partition's leader confirms their
 * acknowledgement. If a handler blocks the event loop for longer than the acquisition lock, its job
 * is redelivered although it is done. Running it again would block again, until the job becomes a
 * dead letter.
 */
import type { Clock } from '../../io/index.ts'
import type { JobRecord } from '../storage/job-record.ts'
import type { Delivery } from './leader-session.ts'

/** How long to remember a job. Another worker may get it first, and block for just as long. */
const RETENTION_MS = 15 * 60_000

export interface Task {
  readonly job: JobRecord
  readonly delivery: Delivery
}

interface Entry {
  readonly task: Task
  /** False if the attempt failed, and the job was requeued for a retry or made a dead letter. */
  readonly isDone: boolean
  readonly finishedMs: number
}

export class FinishedJobs {
  readonly #clock: Clock
  /** By the job's id, oldest first. */
  readonly #entries = new Map<string, Entry>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  add(task: Task, isDone: boolean): void {
    this.#entries.delete(task.job.id)
    this.#entries.set(task.job.id, { task, isDone, finishedMs: this.#clock.monotonicMs() })
  }

  /** Call it when the leader has confirmed the ACCEPT of this delivery. */
  confirm(task: Task): void {
    const entry = this.#entries.get(task.job.id)
    if (entry?.task === task || this.has(task)) this.#entries.delete(task.job.id)
  }

  /**
   * True if the handler has succeeded for this delivery, and not just for another of the same job.
   */
  isDone(task: Task): boolean {
    const entry = this.#entries.get(task.job.id)
    return entry?.task === task && entry.isDone
  }

  /**
   * True if this is a redelivery of a finished attempt, which must be acknowledged without running.
   */
  has({ job, delivery }: Task): boolean {
    this.#dropExpired()
    const entry = this.#entries.get(job.id)
    if (entry === undefined || !isSameAttempt(entry.task.job, job)) return false
    const isRedelivered = delivery.deliveryCount > 1
    // For a failed job require the same record: a retried dead letter has the same id, value and
    // attempt count, and must run.
    if (!entry.isDone) return isRedelivered && isSameRecord(entry.task.delivery, delivery)
    return isRedelivered || job.interruptions > entry.task.job.interruptions
  }

  #dropExpired(): void {
    for (const [id, { finishedMs }] of this.#entries) {
      if (this.#clock.monotonicMs() - finishedMs < RETENTION_MS) return
      this.#entries.delete(id)
    }
  }
}

/** Compares the values too, because an id may be given to a new job. */
function isSameAttempt(one: JobRecord, other: JobRecord): boolean {
  const isSameValue = one.value !== null && other.value?.equals(one.value) === true
  return isSameValue && one.attempts === other.attempts && one.claim?.token === other.claim?.token
}

function isSameRecord(one: Delivery, other: Delivery): boolean {
  return (
    one.record.offset === other.record.offset &&
    one.partition.topicId === other.partition.topicId &&
    one.partition.partition === other.partition.partition
  )
}
