import type { Clock, Timer } from '../../io/index.ts'

/** The renames cannot be given up. Requests wait this much longer for them. */
const RENAMES_MS_MAX = 4000

/** The time in which a log takes no changes, because it is about to switch to another log dir. */
export class Pause {
  /** True while the directories are renamed. Reads must wait then, too. */
  isRenaming = false
  /** Resolves when the switch should be given up, unless the renames have begun. */
  readonly overdue: Promise<void>
  /**
   * What requests wait for: resolves when the pause ends or they have waited long enough, and is
   * null afterwards.
   */
  patience: Promise<void> | null
  readonly #ended = Promise.withResolvers<void>()
  readonly #timers: readonly Timer[]
  readonly #endPatience: () => void

  constructor(clock: Clock, durationMsMax: number) {
    const [overdue, patience] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    this.overdue = overdue.promise
    this.patience = patience.promise
    this.#endPatience = () => {
      this.patience = null
      patience.resolve()
    }
    this.#timers = [
      clock.after(durationMsMax, overdue.resolve),
      clock.after(durationMsMax + RENAMES_MS_MAX, this.#endPatience),
    ]
  }

  get ended(): Promise<void> {
    return this.#ended.promise
  }

  end(): void {
    for (const timer of this.#timers) timer.cancel()
    this.#ended.resolve()
    this.#endPatience()
  }
}
