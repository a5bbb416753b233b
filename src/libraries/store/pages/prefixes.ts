/**
 * Caches the first bytes of the first key of each page of a table, by the page's id. A search for a
 * page reads these, which lie close together, and visits a page only if they do not decide.
 */
import type { Entry } from './entry.ts'
import { IntList } from './int-list.ts'

/** A prefix has so many integers of four bytes. A shorter key is padded with zeros. */
const WORDS = 8

export type Prefix = Int32Array

export function newPrefix(): Prefix {
  return new Int32Array(WORDS)
}

/** Fills `prefix` with integers that sort as the bytes do. */
export function readPrefix({ slab: { view }, start, keyEnd }: Entry, prefix: Prefix): Prefix {
  for (let index = 0, at = start; index < WORDS; index++, at += 4) {
    let word = 0
    if (at + 4 <= keyEnd) word = view.getInt32(at)
    else
      for (let byte = at; byte < keyEnd; byte++)
        word |= view.getUint8(byte) << (24 - 8 * (byte - at))
    prefix[index] = word ^ (1 << 31)
  }
  return prefix
}

export class Prefixes {
  readonly #words = new IntList()

  set(id: number, prefix: Prefix): void {
    if (this.#words.length <= id * WORDS) this.#words.resize((id + 1) * WORDS)
    for (let index = 0; index < WORDS; index++)
      this.#words.set(id * WORDS + index, prefix[index] as number)
  }

  /** Negative if the page's first key comes before a key with this prefix. 0 decides nothing. */
  orderOf(id: number, prefix: Prefix): number {
    for (let index = 0; index < WORDS; index++) {
      const own = this.#words.at(id * WORDS + index)
      const other = prefix[index] as number
      if (own !== other) return own < other ? -1 : 1
    }
    return 0
  }

  clear(): void {
    this.#words.resize(0)
  }
}
