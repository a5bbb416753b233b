import type { Clock, Timer } from '../../io/index.ts'

/** The time in which a log takes no changes, because it is about to switch to another log dir. */
export class Pause {
  /** True while the directories are renamed. Reads must wait then, too. */
  isRenaming = false
  /**
   * What requests wait for: resolves when the pause ends or its time is up, and is null afterwards.
   */
  patience: Promise<void> | null
  readonly #ended = Promise.withResolvers<void>()
  readonly #timer: Timer
  readonly #endPatience: () => void

  constructor(clock: Clock, durationMsMax: number) {
    const { promise, resolve } = Promise.withResolvers<void>()
    this.patience = promise
    this.#endPatience = () => {
      this.patience = null
      resolve()
    }
    this.#timer = clock.after(durationMsMax, this.#endPatience)
  }

  get ended(): Promise<void> {
    return this.#ended.promise
  }

  end(): void {
    this.#timer.cancel()
    this.#ended.resolve()
    this.#endPatience()
  }
}
