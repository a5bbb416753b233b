/**
 * Remembers the jobs that a worker has finished, until their leader has confirmed the acceptance.
 * A handler that blocks the event loop outlasts its lock, so its job comes again. To run it again
 * would block again, until the job is a dead letter.
 */
import type { Clock } from '../../io/index.ts'
import type { JobRecord } from '../storage/job-record.ts'
import type { Delivery } from './leader-session.ts'

/** Meanwhile another worker may have run the job, and has blocked for just as long. */
const MEMORY_MS = 15 * 60_000

export interface Task {
  readonly job: JobRecord
  readonly delivery: Delivery
}

interface Entry {
  readonly task: Task
  /** False if the attempt has failed, and its copy is stored. */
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

  /** The leader has stored the acceptance of this delivery. */
  confirm(task: Task): void {
    const entry = this.#entries.get(task.job.id)
    if (entry?.task === task || this.has(task)) this.#entries.delete(task.job.id)
  }

  /** True if the handler has returned in this very delivery. */
  isDone(task: Task): boolean {
    const entry = this.#entries.get(task.job.id)
    return entry?.task === task && entry.isDone
  }

  /** True if the delivery needs only to be accepted. */
  has({ job, delivery }: Task): boolean {
    this.#dropExpired()
    const entry = this.#entries.get(job.id)
    if (entry === undefined || !isSameAttempt(entry.task.job, job)) return false
    const isRedelivered = delivery.deliveryCount > 1
    // A job that has failed may be back in the same attempt, as a dead letter that was retried.
    if (!entry.isDone) return isRedelivered && isSameRecord(entry.task.delivery, delivery)
    return isRedelivered || job.interruptions > entry.task.job.interruptions
  }

  #dropExpired(): void {
    for (const [id, { finishedMs }] of this.#entries) {
      if (this.#clock.monotonicMs() - finishedMs < MEMORY_MS) return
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
