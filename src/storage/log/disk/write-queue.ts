/** The FIFO queue for the deferred file operations of a log dir. */
import { TimeSlice, DiskError, sleep } from '#foundation/io'
import type { Clock } from '#foundation/io'

/** A job that fails with ENOSPC or EMFILE is retried for this long. */
const RETRY_TIMEOUT_MS = 30_000
const RETRY_BACKOFF_MS = 50

interface Job {
  readonly run: () => unknown
  readonly onDone: (() => void) | undefined
  /** Null until somebody waits for the job. */
  completion: PromiseWithResolvers<void> | null
}

/**
 * Runs jobs one at a time, in order. It starts at the end of the current event loop iteration, so
 * that the appends of one iteration can share a write. After a job has failed permanently, it runs
 * no more jobs.
 */
export class WriteQueue {
  /** Number of jobs added so far. */
  addedCount = 0
  /** Number of jobs finished so far. */
  doneCount = 0
  /** Called before the queue begins to run its jobs. */
  beforeRun = (): void => {}
  readonly #clock: Clock
  readonly #onFailure: (error: DiskError) => void
  readonly #jobs: Job[] = []
  #failure: DiskError | null = null

  constructor(clock: Clock, onFailure: (error: DiskError) => void) {
    this.#clock = clock
    this.#onFailure = onFailure
  }

  get isEmpty(): boolean {
    return this.doneCount === this.addedCount
  }

  /**
   * `run` may return a promise. `onDone` is called synchronously, just before `doneCount` is
   * incremented. Throws the DiskError that stopped the queue, if one did.
   */
  add(run: () => unknown, onDone?: () => void): void {
    if (this.#failure !== null) throw this.#failure
    const job = { run, onDone, completion: null }
    this.addedCount += 1
    if (this.#jobs.push(job) === 1) this.#clock.soon(this.#run)
  }

  /** Resolves when the jobs added so far are finished. Rejects with DiskError. */
  drained(): Promise<void> {
    if (this.#failure !== null) return Promise.reject(this.#failure)
    const last = this.#jobs.at(-1)
    if (last === undefined) return Promise.resolve()
    return (last.completion ??= Promise.withResolvers()).promise
  }

  readonly #run = (): void => {
    this.beforeRun()
    void this.#drain()
  }

  async #drain(): Promise<void> {
    // Limits how long the jobs run before the loop yields to the event loop.
    const timeSlice = new TimeSlice(this.#clock, 'urgent')
    try {
      for (let job = this.#jobs[0]; job !== undefined; job = this.#jobs[0]) {
        if (timeSlice.isSpent()) await timeSlice.yield()
        const running = this.#runWithRetries(job, this.#clock.monotonicMs() + RETRY_TIMEOUT_MS)
        if (running !== null) await running
        job.onDone?.()
        this.#jobs.shift()
        this.doneCount += 1
        job.completion?.resolve()
      }
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      this.#failure = error
      for (const { completion } of this.#jobs.splice(0)) {
        // Avoid an unhandled rejection if nobody awaits the promise any more. `onFailure` reports
        // the error in any case.
        completion?.promise.catch(() => undefined)
        completion?.reject(error)
      }
      this.#onFailure(error)
    }
  }

  /** Returns null if the job completed synchronously. */
  #runWithRetries(job: Job, deadlineMs: number): Promise<unknown> | null {
    try {
      const result = job.run()
      if (!(result instanceof Promise)) return null
      return result.catch((error: unknown) => this.#retry(job, deadlineMs, error))
    } catch (error) {
      return this.#retry(job, deadlineMs, error)
    }
  }

  async #retry(job: Job, deadlineMs: number, error: unknown): Promise<void> {
    const code = error instanceof DiskError ? error.code : null
    const isRetriable = code === 'NO_SPACE' || code === 'TOO_MANY_FILES'
    if (!isRetriable || this.#clock.monotonicMs() > deadlineMs) throw error
    await sleep(this.#clock, RETRY_BACKOFF_MS)
    await this.#runWithRetries(job, deadlineMs)
  }
}
