/**
 * Writes a job to the topic for its state: due, delayed or dead. Records are immutable, so each
 * change of state writes a new copy.
 */
import type { ClusterClient, ProducedRecord } from '#client'
import { QueueError } from '../errors.ts'
import type { SourceLog } from '../state/source-log.ts'
import { delayLevelFor } from './delay-levels.ts'
import { newJob, encodeJob, withoutPlaces, withWaitHeader } from './job-record.ts'
import type { JobFailure, JobRecord } from './job-record.ts'
import type { QueueLayout } from './layout.ts'
import type { QueueLimits } from './setup.ts'
import { TopicWriter } from './topic-writer.ts'

/** Bytes kept free for the headers that a job gains with its retries. */
const RETRY_HEADROOM_BYTES = 256

export class JobStore {
  readonly client: ClusterClient
  readonly layout: QueueLayout
  readonly limits: QueueLimits
  /** Null unless the queue is a reader of a replicated log. */
  readonly source: SourceLog | null
  readonly #dueWriter: TopicWriter
  readonly #delayedWriter: TopicWriter
  readonly #deadLetterWriter: TopicWriter

  constructor(
    client: ClusterClient,
    layout: QueueLayout,
    limits: QueueLimits,
    source: SourceLog | null = null,
  ) {
    this.client = client
    this.layout = layout
    this.limits = limits
    this.source = source
    this.#dueWriter = new TopicWriter(client, layout.name, limits.jobBytesMax)
    this.#delayedWriter = new TopicWriter(client, layout.delayed, limits.jobBytesMax)
    this.#deadLetterWriter = new TopicWriter(client, layout.dead, limits.deadLetterBytesMax)
  }

  /** Rejects with TOO_LARGE, with the client's error, or with the reason of the signal. */
  add(job: JobRecord, signal?: AbortSignal): Promise<void> {
    const { writer, record } = this.#place(job)
    return writer.write(record, RETRY_HEADROOM_BYTES, signal)
  }

  /** Sends the requests that the first {@link add} of such a job would wait for. */
  prepare({ dueMs }: JobRecord): void {
    const writer = dueMs > 0 ? this.#delayedWriter : this.#dueWriter
    writer.prepare()
  }

  /** Whether {@link requeue} can write the job. That of another producer may be too large. */
  canRequeue(job: JobRecord): boolean {
    const { writer, record } = this.#place(withoutPlaces(job))
    return writer.fitsCopy(record)
  }

  /** As {@link canRequeue}, with the headers of any backoff. */
  isSmallEnoughToRetry(job: JobRecord): boolean {
    const longestMs = Number.MAX_SAFE_INTEGER
    const record = withWaitHeader(encodeJob({ ...withoutPlaces(job), dueMs: longestMs }), longestMs)
    return this.#delayedWriter.fitsCopy(record)
  }

  /** What to do about a job that is too large. */
  get sizeAdvice(): string {
    const { name, delayed } = this.layout
    return `Raise max.message.bytes of the topics '${name}' and '${delayed}', and open the queue again`
  }

  /**
   * Writes a new copy of a job that is already in the queue, and so must not be rejected. Resolves
   * with null, or with the reason why it has written a dead letter instead: the copy is too large,
   * because the job is another producer's, or the topic's limit was lowered.
   */
  async requeue(job: JobRecord): Promise<JobFailure | null> {
    try {
      const { writer, record } = this.#place(job)
      await writer.writeCopy(record)
      return null
    } catch (error) {
      if (!isTooLarge(error)) throw error
      // Another producer's job may have no room for that header.
      if (job.firstPlace !== undefined) return this.requeue(withoutPlaces(job))
      const failure = { error: `${error.message}. ${this.sizeAdvice}`, stack: null }
      await this.writeDeadLetter(job, failure)
      return failure
    }
  }

  /** @param timestampMs when the job first became a dead letter; default: now */
  async writeDeadLetter(job: JobRecord, failure: JobFailure, timestampMs?: number): Promise<void> {
    const time = timestampMs === undefined ? {} : { timestampMs }
    try {
      await this.#deadLetterWriter.writeCopy({
        ...encodeJob({ ...job, dueMs: 0 }, failure),
        ...time,
      })
    } catch (error) {
      if (!isTooLarge(error)) throw error
      const withoutValue = {
        ...failure,
        error: `${failure.error}. The job's value is omitted: ${error.message}`,
      }
      await this.#deadLetterWriter.write({
        ...encodeJob(newJob(job.id, null), withoutValue),
        ...time,
      })
    }
  }

  /** Resolves when all writes so far have succeeded or failed. */
  async settled(): Promise<void> {
    await Promise.all([
      this.#dueWriter.settled(),
      this.#delayedWriter.settled(),
      this.#deadLetterWriter.settled(),
    ])
  }

  #place(job: JobRecord): { writer: TopicWriter; record: ProducedRecord } {
    const timestampMs = this.client.io.clock.wallMs()
    const remainingMs = job.dueMs - timestampMs
    if (remainingMs <= 0)
      return { writer: this.#dueWriter, record: encodeJob({ ...job, dueMs: 0 }) }
    const record = withWaitHeader(encodeJob(job), remainingMs)
    // Each partition of the topic of delayed jobs is one level of a timing wheel (delay-levels.ts).
    const partition = delayLevelFor(remainingMs)
    return { writer: this.#delayedWriter, record: { ...record, partition, timestampMs } }
  }
}

function isTooLarge(error: unknown): error is QueueError {
  return error instanceof QueueError && error.code === 'TOO_LARGE'
}
