/** Holds a message back while an earlier message with the same key is still in the outbox. */
import { Fifo } from '#foundation/base'

export class Lanes {
  /** By the messages' key: the keys of their rows. Only the first of each may be handled. */
  readonly #lanes = new Map<string, Fifo<string>>()
  /** The rows that have become the first of their lane, and have not been started since. */
  readonly released = new Set<string>()
  heldCount = 0

  /** Call it for each row with a key, in their order. A row that need not wait is released at once. */
  add(key: string, rowKey: string): void {
    let lane = this.#lanes.get(key)
    if (lane === undefined) {
      this.#lanes.set(key, (lane = new Fifo()))
      this.released.add(rowKey)
    } else this.heldCount += 1
    lane.push(rowKey)
  }

  advance(isOver: (rowKey: string) => boolean): void {
    for (const [key, lane] of this.#lanes) {
      while (lane.first !== undefined && isOver(lane.first)) {
        this.released.delete(lane.shift() as string)
        if (lane.length === 0) break
        this.heldCount -= 1
        this.released.add(lane.first)
      }
      if (lane.length === 0) this.#lanes.delete(key)
    }
  }
}
