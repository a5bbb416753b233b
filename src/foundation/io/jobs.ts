/**
 * The interface for offloading CPU-heavy work on bytes to other threads while the event loop is the
 * bottleneck.
 *
 * A pool is only an optimization: it may reject a job, or end a job without a result. The caller
 * then does the work on the event loop, as it does without a pool. A job sees a copy of its bytes
 * and no other state.
 */

/** The most numbers in the result of a job. */
export const JOB_RESULT_LENGTH_MAX = 6

/** A function of the bytes alone, which it must not keep. Null leaves the work to the caller. */
export type Job = (bytes: Buffer) => readonly number[] | null

export interface JobProgram {
  /** The loop calls it too, for jobs that the threads are slow to reach. */
  readonly job: Job
  /** A module that passes `job` to `serveJobs`. If the file is missing, no thread starts. */
  readonly entry: URL
}

/** @param spentMs how long the job has taken */
export type JobDone = (result: ReturnType<Job>, spentMs: number) => void

export interface JobPool {
  /**
   * Returns false, and does nothing, if the loop should do the work: it has the time, the bytes are
   * too few or too many, or the threads are busy. Otherwise `done` is called once, later, and must
   * not throw. Jobs end in any order. The caller may change `bytes` at once.
   */
  offer(bytes: Buffer, done: JobDone): boolean
  /** Ends the threads. Their jobs end without a result. */
  close(): void
}
