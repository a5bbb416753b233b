/**
 * Time. Durations and deadlines use the monotonic clock. Timestamps use the wall clock, and so does
 * what is measured against them: retention and rolling.
 */
export interface Clock {
  /**
   * Milliseconds since an arbitrary start, never going back.
   * It may stand still while the machine sleeps. May have a fraction.
   */
  monotonicMs(): number
  /** Milliseconds since 1970-01-01 UTC, whole. May jump. */
  wallMs(): number
  /**
   * Calls `callback` once, not before `delayMs` from now. Does not keep the process alive by
   * itself.
   */
  after(delayMs: number, callback: () => void): Timer
  /** Calls `callback` in a later macrotask, after I/O that is ready. */
  soon(callback: () => void): void
  /** How long the event loop has waited for events so far. It stays 0 where that is not measured. */
  idleMs?(): number
}

export interface Timer {
  /** After this the callback never runs. Harmless when it has run. */
  cancel(): void
}

/** {@link Clock.after} as a promise. It cannot be cancelled. */
export function sleep(clock: Pick<Clock, 'after'>, delayMs: number): Promise<void> {
  return new Promise((resolve) => clock.after(delayMs, resolve))
}

/** {@link Clock.soon} as a promise. Long work yields through a `Budget` (time-slices.ts). */
export function nextTurn(clock: Pick<Clock, 'soon'>): Promise<void> {
  return new Promise((resolve) => clock.soon(resolve))
}

/** Null if `work` fails or takes longer than `waitMs`. It does not stop `work`. */
export function within<T>(
  clock: Pick<Clock, 'after'>,
  waitMs: number,
  work: Promise<T>,
): Promise<T | null> {
  return new Promise((resolve) => {
    const timer = clock.after(waitMs, () => resolve(null))
    void work.then(resolve, () => resolve(null)).finally(() => timer.cancel())
  })
}

/** A test cluster's `Io.storageClock`, whose monotonic time jumps. */
export interface JumpingClock extends Clock {
  readonly withoutJumps: Clock
}

/** The clock with which to measure a real wait. */
export function withoutJumps(clock: Clock | JumpingClock): Clock {
  return 'withoutJumps' in clock ? clock.withoutJumps : clock
}
