/**
 * Finds where a damaged range of the source ends, by asking for single batches: in steps that double
 * until one is sound, and then by halves. So it may take a few sound batches between two damaged
 * ranges for damage.
 */
import { readBatchHeader, verifyBatch } from '../../records/index.ts'
import type { Fetched, Want } from '../source.ts'

export class Detour {
  readonly #from: number
  readonly #until: number
  /** The last offset that is known to be damaged, and the first after it that is known not to be. */
  #damaged: number
  #sound: number

  /** @param from is damaged */
  constructor(from: number, until: number) {
    this.#from = this.#damaged = from
    this.#until = this.#sound = until
  }

  /** Null while it is not known. */
  get offsetEnd(): number | null {
    return this.#sound === this.#damaged + 1 ? this.#sound : null
  }

  want(log: string): Want {
    return { log, offset: this.#next, offsetEnd: this.#until, previous: null, expectedBytes: 1 }
  }

  /** False if the source has been repaired meanwhile: the detour might end within a batch. */
  take(answer: Extract<Fetched, { kind: 'batches' | 'damaged' }>): boolean {
    const { bytes = null } = answer.kind === 'batches' ? answer : {}
    const isSound = bytes !== null && (bytes.length === 0 || !verifyBatch(bytes, 0, bytes.length))
    if (isSound) this.#sound = this.#next
    else this.#damaged = this.#next
    return !isSound || bytes.length === 0 || readBatchHeader(bytes, 0).baseOffset > this.#damaged
  }

  get #next(): number {
    const middle = Math.floor((this.#damaged + this.#sound) / 2)
    return Math.min(middle, 2 * this.#damaged - this.#from + 1)
  }
}
