/**
 * Waits that an abort signal or another task can end early, and a repeating timer. `clock.ts` has
 * the plain `sleep`.
 */
import type { Clock, Timer } from './clock.ts'

/** Resolves when the signal is aborted. */
export function aborted(signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve()
  return new Promise((resolve) => {
    signal.addEventListener('abort', () => resolve(), { once: true })
  })
}

/** Resolves after `delayMs` or when the signal is aborted, and leaves no timer or listener behind. */
export function sleepUnlessAborted(
  clock: Clock,
  delayMs: number,
  signal: AbortSignal,
): Promise<void> {
  if (signal.aborted) return Promise.resolve()
  return new Promise((resolve) => {
    const end = (): void => {
      timer.cancel()
      signal.removeEventListener('abort', end)
      resolve()
    }
    const timer = clock.after(delayMs, end)
    signal.addEventListener('abort', end)
  })
}

/**
 * Starts `work`, and rejects as soon as the signal is aborted. It does not stop the work.
 *
 * @param errorOf makes the error to reject with. Default: the signal's reason
 */
export function unlessAborted<T>(
  signal: AbortSignal | undefined,
  work: () => Promise<T>,
  errorOf = ({ reason }: AbortSignal): unknown => reason,
): Promise<T> {
  if (signal === undefined) return work()
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(errorOf(signal))
    if (signal.aborted) abort()
    signal.addEventListener('abort', abort)
    void work()
      .then(resolve, reject)
      .finally(() => signal.removeEventListener('abort', abort))
  })
}

/** Calls `callback` every `intervalMs` until the returned timer is cancelled. */
export function repeat(clock: Clock, intervalMs: number, callback: () => void): Timer {
  const tick = (): void => {
    // Set the next timer first, so that the callback can cancel it.
    timer = clock.after(intervalMs, tick)
    callback()
  }
  let timer = clock.after(intervalMs, tick)
  return { cancel: () => timer.cancel() }
}

/**
 * Lets one loop sleep until another task wakes it, like a condition variable. No wake-up is lost:
 * one that comes while the loop is awake ends its next sleep at once.
 */
export class Wakeup {
  readonly #clock: Pick<Clock, 'after'>
  #isPending = false
  #resume: (() => void) | null = null

  constructor(clock: Pick<Clock, 'after'>) {
    this.#clock = clock
  }

  /** True if the next {@link sleep} would end at once. */
  get isPending(): boolean {
    return this.#isPending
  }

  readonly wake = (): void => {
    this.#isPending = true
    this.#resume?.()
  }

  /** Forgets earlier wake-ups. For a loop that is about to read the state which they announce. */
  clear(): void {
    this.#isPending = false
  }

  /** Resolves at {@link wake}, or after `msMax`. */
  sleep(msMax = Infinity): Promise<void> {
    if (this.#isPending) {
      this.clear()
      return Promise.resolve()
    }
    const { promise, resolve } = Promise.withResolvers<void>()
    const timer = msMax === Infinity ? null : this.#clock.after(msMax, resolve)
    this.#resume = resolve
    // This runs just before the caller resumes, so several wake-ups until then count as one.
    void promise.then(() => {
      timer?.cancel()
      this.#resume = null
      this.clear()
    })
    return promise
  }
}
