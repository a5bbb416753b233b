/** Batches the items that are added in one iteration of the event loop into one call of `send`. */
import { nextTurn } from '#foundation/io'
import type { Clock } from '#foundation/io'

/**
 * The maximum batch size. The items are jobs, and this many still fit into one commit to the
 * queue's replicated state machine, even with ids of the maximum length.
 */
const ITEMS_MAX = 1_000

export class Batcher<Item, Outcome> {
  readonly #clock: Clock
  readonly #send: (items: readonly Item[]) => Promise<Outcome>
  /** The batch that still accepts items. */
  #currentBatch: { readonly items: Item[]; readonly outcome: Promise<Outcome> } | null = null

  constructor(clock: Clock, send: (items: readonly Item[]) => Promise<Outcome>) {
    this.#clock = clock
    this.#send = send
  }

  /** Returns the item's index in its batch, and the outcome of the whole batch. */
  add(item: Item): { index: number; outcome: Promise<Outcome> } {
    if (this.#currentBatch === null || this.#currentBatch.items.length >= ITEMS_MAX) {
      const items: Item[] = []
      const outcome = nextTurn(this.#clock).then(() => {
        if (this.#currentBatch?.items === items) this.#currentBatch = null
        return this.#send(items)
      })
      this.#currentBatch = { items, outcome }
    }
    return { index: this.#currentBatch.items.push(item) - 1, outcome: this.#currentBatch.outcome }
  }
}

/** As {@link Batcher}, but without a size limit, and a batch grows until the one before it has ended. */
export class SerialBatcher<Item, Outcome> {
  readonly #clock: Clock
  readonly #send: (items: readonly Item[]) => Promise<Outcome>
  #currentBatch: { readonly items: Item[]; readonly outcome: Promise<Outcome> } | null = null
  #lastEnd: Promise<unknown> = Promise.resolve()

  constructor(clock: Clock, send: (items: readonly Item[]) => Promise<Outcome>) {
    this.#clock = clock
    this.#send = send
  }

  /** Resolves with the outcome of the whole batch. */
  add(item: Item): Promise<Outcome> {
    if (this.#currentBatch === null) {
      const items: Item[] = []
      const outcome = this.#lastEnd.then(async () => {
        await nextTurn(this.#clock)
        this.#currentBatch = null
        return this.#send(items)
      })
      this.#currentBatch = { items, outcome }
      this.#lastEnd = outcome.then(
        () => {},
        () => {},
      )
    }
    this.#currentBatch.items.push(item)
    return this.#currentBatch.outcome
  }
}
