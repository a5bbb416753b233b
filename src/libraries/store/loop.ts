/** A background loop that calls a function when the store changes, a timer fires or it is woken. */
import { nextTurn, Wakeup } from '#foundation/io'
import { LogError } from '#storage/log'
import type { StoreContext } from './host.ts'

/** Steps follow each other without a turn of the event loop for this long. */
const SLICE_MS = 10
/** The pauses before whatever has failed is tried again. */
export const RETRY_MS = { first: 100, max: 30_000 }

export class Loop {
  readonly wake: () => void
  readonly #wakeup: Wakeup
  readonly #onStop: () => void
  #isStopped = false

  /**
   * @param step does all that is due, and returns the monotonic time of the next step
   * @param onStop is also called when the store's machine has failed
   */
  constructor(context: StoreContext, step: () => number, onStop = (): void => {}) {
    this.#wakeup = new Wakeup(context.io.clock)
    this.wake = this.#wakeup.wake
    this.#onStop = onStop
    void this.#run(context, step)
  }

  get isStopped(): boolean {
    return this.#isStopped
  }

  stop(): void {
    this.#isStopped = true
    this.#onStop()
    this.wake()
  }

  async #run({ io: { clock }, machine }: StoreContext, step: () => number): Promise<void> {
    // The program's functions may use the variable that gets the store.
    await nextTurn(clock)
    const onChange = (): boolean => {
      this.wake()
      return this.#isStopped
    }
    // It rejects when the machine has failed or is closed.
    machine.waitFor(onChange).catch(() => this.stop())
    for (let sliceEndMs = 0; !this.#isStopped;) {
      try {
        await this.#wakeup.sleep(Math.max(0, Math.ceil(step() - clock.monotonicMs())))
      } catch (error) {
        // A machine that has failed throws at each use of its state, and has reported why.
        if (!(error instanceof LogError)) throw error
        return this.stop()
      }
      if (clock.monotonicMs() < sliceEndMs) continue
      await nextTurn(clock)
      sliceEndMs = clock.monotonicMs() + SLICE_MS
    }
  }
}
