/**
 * Tracks whether a state machine is running, has failed or is closed, and holds the calls that wait
 * for the machine's state.
 */
import type { Clock } from '#foundation/io'
import { LogError } from '#storage/log'
import { aborted, isMet, ofCommit } from './calls.ts'

export class MachineStatus {
  /** Set once the state may differ from what a replay would give. Call {@link wake} afterwards. */
  failure: LogError | null = null
  /** Set by the first call of `close`. */
  closing: Promise<void> | null = null
  readonly #label: string
  readonly #clock: Clock
  readonly #waiters = new Set<() => void>()
  #isClosed = false

  /** @param label the log's path or quoted name */
  constructor(label: string, clock: Clock) {
    this.#label = label
    this.#clock = clock
  }

  /** True if no further change will be applied. */
  get hasStopped(): boolean {
    return this.#isClosed || this.failure !== null
  }

  throwIfFailed(): void {
    if (this.failure !== null) throw this.failure
  }

  /** Throws LogError CLOSED, or the failure. */
  checkOpen(): void {
    if (this.closing !== null) throw this.#closedError()
    this.throwIfFailed()
  }

  /** Why a new commit is not stored; null if it may be sent. */
  commitRefusal(): LogError | null {
    if (this.failure !== null) return ofCommit(this.failure, false)
    return this.closing === null ? null : this.#closedError()
  }

  /** Call it when closing has applied the last change. The calls that still wait reject. */
  markClosed(): void {
    this.#isClosed = true
    this.wake()
  }

  /** Call it when the state has changed, or the machine has failed. */
  wake(): void {
    if (this.#waiters.size > 0) for (const check of this.#waiters) check()
  }

  /** Resolves with false if the time passes first. Rejects if the machine stops, or `isSo` throws. */
  until(isSo: () => boolean, signal?: AbortSignal, timeoutMs?: number): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const end = (): void => {
        timer?.cancel()
        this.#waiters.delete(check)
        signal?.removeEventListener('abort', check)
      }
      const check = (): void => {
        try {
          this.throwIfFailed()
          if (signal?.aborted) throw aborted(signal)
          if (isMet(isSo())) resolve(true)
          else if (this.#isClosed) throw this.#closedError()
          else return
        } catch (error) {
          reject(error)
        }
        end()
      }
      const giveUp = (): void => {
        resolve(false)
        end()
      }
      signal?.addEventListener('abort', check)
      const timer = timeoutMs === undefined ? null : this.#clock.after(timeoutMs, giveUp)
      this.#waiters.add(check)
      check()
    })
  }

  #closedError(): LogError {
    const message = `Cannot use the log ${this.#label}: it is closed`
    return new LogError('CLOSED', message, undefined, false)
  }
}
