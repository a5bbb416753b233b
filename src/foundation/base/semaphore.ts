import { assert } from './assert.ts'

interface Waiter {
  readonly start: () => void
  next: Waiter | null
}

/**
 * Limits how many calls run at the same time. Waiting calls start in the order of their arrival.
 */
export class Semaphore {
  #free: number
  /** A linked list, because `shift` on an array of many thousands moves all of them. */
  #first: Waiter | null = null
  #last: Waiter | null = null

  constructor(permits: number) {
    this.#free = permits
  }

  get isFree(): boolean {
    return this.#free > 0
  }

  get hasWaiters(): boolean {
    return this.#first !== null
  }

  /** Takes a permit that is free, for a caller that will {@link release} it. */
  take(): void {
    assert(this.#free > 0, 'only a free permit is taken without waiting')
    this.#free -= 1
  }

  /** Starts `call` synchronously if a permit is free. */
  async run<T>(call: () => Promise<T>): Promise<T> {
    const waiting = this.acquire()
    if (waiting !== null) await waiting
    try {
      return await call()
    } finally {
      this.release()
    }
  }

  /**
   * Takes a permit, for a caller that wants no promise while one is free. Returns null then, and
   * otherwise resolves when it has one. The caller must {@link release} it.
   */
  acquire(): Promise<void> | null {
    if (this.#free === 0) return new Promise((resolve) => this.#enqueue(resolve))
    this.#free -= 1
    return null
  }

  #enqueue(start: () => void): void {
    const waiter = { start, next: null }
    if (this.#last === null) this.#first = waiter
    else this.#last.next = waiter
    this.#last = waiter
  }

  release(): void {
    const waiter = this.#first
    if (waiter === null) {
      this.#free += 1
      return
    }
    this.#first = waiter.next
    if (waiter === this.#last) this.#last = null
    waiter.start()
  }
}
