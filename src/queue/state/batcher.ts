/** Batches the items that are added in one turn of the event loop into one call of `send`. */
import { nextTurn } from '../../io/index.ts'
import type { Clock } from '../../io/index.ts'

/** This many jobs, with ids of the maximum length, still fit into one commit. */
const ITEMS_MAX = 1_000

export class Batcher<Item, Outcome> {
  readonly #clock: Clock
  readonly #send: (items: readonly Item[]) => Promise<Outcome>
  #open: { readonly items: Item[]; readonly outcome: Promise<Outcome> } | null = null

  constructor(clock: Clock, send: (items: readonly Item[]) => Promise<Outcome>) {
    this.#clock = clock
    this.#send = send
  }

  /** Returns the item's index in its batch, and the outcome of the whole batch. */
  add(item: Item): { index: number; outcome: Promise<Outcome> } {
    if (this.#open === null || this.#open.items.length >= ITEMS_MAX) {
      const items: Item[] = []
      const outcome = nextTurn(this.#clock).then(() => {
        if (this.#open?.items === items) this.#open = null
        return this.#send(items)
      })
      this.#open = { items, outcome }
    }
    return { index: this.#open.items.push(item) - 1, outcome: this.#open.outcome }
  }
}
