import { AssertionError, describeBug } from '#foundation/base'
import { DiskError } from '#foundation/io'
import { CorruptLogError, LogError } from '../errors.ts'

/**
 * Decides whether an error takes a log dir offline (compare Kafka's LogDirFailureChannel). An I/O
 * error from a write or fsync does so until the next restart, because the page cache may then show
 * data that the device does not have ("fsyncgate"). So does a failed assertion, because the state
 * in memory may then be wrong.
 */
export class DirHealth {
  /** The first failure; null while the log dir works. */
  failure: LogError | null = null
  readonly #path: string
  readonly #onFailure: (error: LogError) => void

  constructor(path: string, onFailure: (error: LogError) => void) {
    this.#path = path
    this.#onFailure = onFailure
  }

  /** Throws LogError FAILED if the log dir has failed. */
  throwIfFailed(): void {
    if (this.failure !== null) throw this.failure
  }

  /**
   * Converts a caught error to the LogError to throw. A DiskError takes the log dir offline, except
   * for ENOSPC, EMFILE and ENAMETOOLONG. An AssertionError takes it offline and is rethrown. Any
   * other unexpected error is only rethrown.
   */
  handleError(error: unknown): LogError {
    if (error instanceof LogError) return error
    if (error instanceof CorruptLogError) return new LogError('UNREADABLE', error.message, error)
    if (error instanceof AssertionError) this.takeOffline(error)
    if (!(error instanceof DiskError)) throw error
    if (this.failure !== null) return this.failure
    if (error.code === 'NO_SPACE' || error.code === 'TOO_MANY_FILES') {
      return new LogError(error.code, error.message, error)
    }
    if (error.code === 'NAME_TOO_LONG') return new LogError('INVALID', error.message, error)
    return this.takeOffline(error)
  }

  /**
   * Like {@link handleError}, for background work that has waiters. The waiters must be rejected
   * even after a failed assertion, so this method returns a LogError for it instead of rethrowing.
   */
  handleBackgroundError(error: unknown): LogError {
    return error instanceof AssertionError ? this.takeOffline(error) : this.handleError(error)
  }

  /**
   * Like {@link handleError}, for an error from fsync. Here ENOSPC also takes the log dir offline,
   * because it means that written data was lost.
   */
  handleFsyncError(error: unknown): LogError {
    if (error instanceof DiskError && error.code === 'NO_SPACE') return this.takeOffline(error)
    return this.handleError(error)
  }

  /**
   * Awaits an fsync or queued writes, and passes an error to {@link handleFsyncError}. Rejects with
   * LogError, also if the log dir went offline for another reason during the wait.
   */
  async awaitOrTakeOffline(sync: Promise<unknown>): Promise<void> {
    try {
      await sync
    } catch (error) {
      throw this.handleFsyncError(error)
    }
    this.throwIfFailed()
  }

  /**
   * Like {@link awaitOrTakeOffline}, for concurrent fsyncs. It waits for all of them, so that an
   * early retriable error cannot hide a later error that means data loss.
   */
  async awaitAllOrTakeOffline(syncs: readonly Promise<unknown>[]): Promise<void> {
    const handledSyncs = syncs.map((sync) => this.awaitOrTakeOffline(sync))
    await Promise.allSettled(handledSyncs)
    this.throwIfFailed()
    await Promise.all(handledSyncs)
  }

  /** Runs `work` and turns its disk errors into LogErrors. */
  async withErrorHandling<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work()
    } catch (error) {
      throw this.handleError(error)
    }
  }

  /**
   * Takes the log dir offline, and returns the AssertionError to throw. Going offline first ensures
   * that code which catches the error cannot write or acknowledge anything more.
   */
  failAssertion(message: string): AssertionError {
    const error = new AssertionError(message)
    this.takeOffline(error)
    return error
  }

  /** Takes the log dir offline until the next startup. */
  takeOffline(cause: DiskError | LogError | AssertionError): LogError {
    if (this.failure !== null) return this.failure
    const reason = cause instanceof AssertionError ? describeBug(cause) : cause.message
    const message = `Log dir ${this.#path} has failed: ${reason}`
    this.failure = new LogError('FAILED', message, cause)
    this.#onFailure(this.failure)
    return this.failure
  }
}
