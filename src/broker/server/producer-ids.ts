/** Hands out producer ids on a broker, from blocks that it requests from the controller. */

/** A block of producer ids that the controller gave to this broker. */
export interface ProducerIdBlock {
  readonly firstId: number
  readonly count: number
}

/**
 * Allocates producer ids, each only once in the life of the cluster. The ids come in blocks from
 * the controller, which commits each block before it responds, so a crash can only skip ids.
 */
export class ProducerIdManager {
  readonly #allocate: () => Promise<ProducerIdBlock | null>
  #nextId = 0
  #blockEnd = 0
  #refill: Promise<boolean> | null = null

  /** @param allocate requests a block from the controller; resolves with null if that fails */
  constructor(allocate: () => Promise<ProducerIdBlock | null>) {
    this.#allocate = allocate
  }

  /** Returns an unused id, or null if no block is available now. The client may then retry. */
  async next(): Promise<number | null> {
    while (this.#nextId >= this.#blockEnd) {
      this.#refill ??= this.#fetchBlock()
      if (!(await this.#refill)) return null
    }
    return this.#nextId++
  }

  async #fetchBlock(): Promise<boolean> {
    try {
      const block = await this.#allocate()
      if (block === null) return false
      this.#nextId = block.firstId
      this.#blockEnd = block.firstId + block.count
      return true
    } finally {
      this.#refill = null
    }
  }
}
