import { AssertionError, describeBug } from '../../base/index.ts'
import { DiskError } from '../../io/index.ts'
import { DamagedLog, LogError } from '../errors.ts'

/**
 * Decides what a disk error means for a log dir. A failed write or sync fails the log dir for good,
 * because the page cache may then show data that the device does not have ("fsyncgate"). So does a
 * failed assertion, because the state in memory may then be wrong.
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
   * Returns the LogError to throw for a caught error, and rethrows bugs. A disk error takes the log
   * dir offline, unless it is a lack of space or descriptors, or a name that is too long. So does
   * an AssertionError.
   */
  handleError(error: unknown): LogError {
    if (error instanceof LogError) return error
    if (error instanceof DamagedLog) return new LogError('UNREADABLE', error.message, error)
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
   * Like {@link handleError}, for background work that others wait for. They must get an answer even
   * after a failed assertion, so this method returns that error instead of rethrowing it.
   */
  handleBackgroundError(error: unknown): LogError {
    return error instanceof AssertionError ? this.takeOffline(error) : this.handleError(error)
  }

  /**
   * Like {@link handleError}, for a sync: a full disk also fails the log dir, because that sync has lost
   * data.
   */
  handleSyncError(error: unknown): LogError {
    if (error instanceof DiskError && error.code === 'NO_SPACE') return this.takeOffline(error)
    return this.handleError(error)
  }

  /** Awaits a sync. Rejects with LogError, also if another file failed the log dir meanwhile. */
  async awaitOrFailDir(sync: Promise<unknown>): Promise<void> {
    try {
      await sync
    } catch (error) {
      throw this.handleSyncError(error)
    }
    this.throwIfFailed()
  }

  /**
   * Like {@link awaitOrFailDir}, for syncs that run concurrently. It waits for all of them, so that an
   * early retriable error cannot hide a later one that has lost data.
   */
  async awaitAllOrFailDir(syncs: readonly Promise<unknown>[]): Promise<void> {
    const watched = syncs.map((sync) => this.awaitOrFailDir(sync))
    await Promise.allSettled(watched)
    this.throwIfFailed()
    await Promise.all(watched)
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
   * Returns the error to throw for a failed assertion. The log dir is offline by then, so whoever
   * catches the error cannot write or acknowledge anything more.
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
