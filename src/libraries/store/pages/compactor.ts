/**
 * Frees a store's abandoned pages and compacts its memory in short steps, so that this neither
 * blocks the event loop for long nor has to wait for further writes.
 */
import type { Memory } from './memory.ts'
import { Page } from './page.ts'

/** How many cells and overflow blocks one step visits, in a few milliseconds. */
const STEP_VISITS = 20_000

export class Compactor {
  /** Runs its argument in a later turn. Without it, what a step leaves waits for the next. */
  soon: ((work: () => void) => void) | null = null
  readonly #memory: Memory
  #isScheduled = false

  constructor(memory: Memory) {
    this.#memory = memory
  }

  /** It moves pages, so no `Page` may be used across this call. */
  step(): void {
    const memory = this.#memory
    const { abandoned } = memory
    for (let left = STEP_VISITS; left > 0 && abandoned.length > 0;)
      left -= Page.free(memory, abandoned.pop())
    const isDone = memory.compact() && abandoned.length === 0
    if (isDone || this.#isScheduled || this.soon === null) return
    this.#isScheduled = true
    this.soon(() => {
      this.#isScheduled = false
      this.step()
    })
  }
}
