/** Runs a handler on one job, within its time limit. */
import type { Clock } from '#foundation/io'
import type { Codec, Handler, Job } from '../api.ts'
import { FinalError, QueueError } from '../errors.ts'
import type { QueueErrorCode } from '../errors.ts'
import { refusalOfForeignFields } from '../other-libraries.ts'
import type { JobRecord } from '../storage/job-record.ts'
import type { Delivery } from './leader-session.ts'

export interface AttemptOptions<T> {
  readonly clock: Clock
  readonly codec: Codec<T>
  readonly handler: Handler<T>
  readonly timeoutMs: number
}

/**
 * How an attempt has ended.
 *
 * - `aborted`: the job lost its acquisition lock, which aborted its signal, and the handler then
 *   returned. So its work may be incomplete.
 * - `shutdownTimeout`: the timeout of `close` expired, so the job is requeued unchanged.
 */
export type Outcome =
  | { readonly kind: 'done'; readonly result: unknown }
  | { readonly kind: 'aborted' | 'shutdownTimeout' }
  | { readonly kind: 'failed'; readonly cause: unknown }

export class Attempt<T> {
  /**
   * Resolves when the handler ends, the time limit expires or {@link abortForShutdown} is called,
   * whichever comes first. The handler may therefore still be running.
   */
  readonly outcome: Promise<Outcome>
  readonly #jobId: string
  readonly #resolve: (outcome: Outcome) => void
  #job: RunningJob<T> | null = null

  /**
   * Starts the handler in a microtask, so that the worker has registered the attempt if the handler
   * calls `close`.
   */
  constructor(record: JobRecord, delivery: Delivery, options: AttemptOptions<T>) {
    const { clock, timeoutMs } = options
    const { promise, resolve } = Promise.withResolvers<Outcome>()
    this.#jobId = record.id
    this.#resolve = resolve
    const timer = clock.after(timeoutMs, () => {
      const message = `The job has exceeded its time limit of ${timeoutMs} ms`
      resolve({ kind: 'failed', cause: this.#abort('TIMED_OUT', message) })
    })
    delivery.onLockLost = () =>
      this.#abort('LOCK_LOST', 'The job has lost its lock, and may run again')
    this.outcome = promise.finally(() => {
      timer.cancel()
      delivery.onLockLost = null
    })
    void Promise.resolve()
      .then(() => this.#run(record, delivery, options))
      .then(resolve, (cause: unknown) => resolve({ kind: 'failed', cause }))
  }

  /** Aborts the attempt because the queue is closing. The worker then requeues the job. */
  abortForShutdown(): void {
    this.#resolve({ kind: 'shutdownTimeout' })
    this.#abort('CLOSED', 'The queue is closing, and requeues the job for another worker')
  }

  async #run(
    record: JobRecord,
    delivery: Delivery,
    { codec, handler }: AttemptOptions<T>,
  ): Promise<Outcome> {
    const job = (this.#job = new RunningJob(record, decode(record, delivery, codec)))
    const result = await handler(job)
    return job.mayHaveSeenAbort ? { kind: 'aborted' } : { kind: 'done', result }
  }

  #abort(code: QueueErrorCode, message: string): QueueError {
    const reason = new QueueError(code, message, { jobId: this.#jobId })
    this.#job?.abort(reason)
    return reason
  }
}

function decode<T>({ value }: JobRecord, { decodeError }: Delivery, codec: Codec<T>): T {
  try {
    if (value === null) throw decodeError ?? new Error('the record has no value')
    // A copy, so that a codec or a handler that changes the bytes does not change the next attempt.
    return codec.decode(Buffer.from(value))
  } catch (cause) {
    throw new FinalError('Cannot decode the job', { cause })
  }
}

class RunningJob<T> implements Job<T> {
  readonly id: string
  readonly value: T
  readonly attempt: number
  readonly key: Job['key']
  readonly headers: Job['headers']
  /** Created lazily, because an AbortController costs more than the rest of a short job. */
  #controller: AbortController | null = null
  #abortReason: QueueError | null = null

  constructor({ id, attempts, key, headers }: JobRecord, value: T) {
    this.id = id
    this.value = value
    this.attempt = attempts + 1
    this.key = key
    this.headers = headers
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController()
    if (this.#abortReason !== null) this.#controller.abort(this.#abortReason)
    return this.#controller.signal
  }

  get mayHaveSeenAbort(): boolean {
    return this.#controller?.signal.aborted === true
  }

  abort(reason: QueueError): void {
    this.#abortReason ??= reason
    this.#controller?.abort(reason)
  }
}

Object.setPrototypeOf(RunningJob.prototype, refusalOfForeignFields())
