/**
 * A hash index over key-value entries in memory pages. The entries are kept in lists of pages, in
 * the order in which they were added, and are removed only by dropping a whole list.
 *
 * Dropping a list does not touch the index. Its slots name a page by a number that no later page gets,
 * so the slots of dropped pages match nothing, and are removed when their part of the index is
 * rebuilt. The index has many parts, so that a rebuild is short at any size.
 */
import { Entry } from './entry.ts'
import type { Memory } from './memory.ts'
import { Page } from './page.ts'

/** The lowest bits of a hash choose the part. */
const PART_COUNT = 256
/** A slot is two integers: the page's number or 0, and the hash's high bits over the index in the page. */
const INDEX_BITS = 11
const INDEX_MASK = 2 ** INDEX_BITS - 1
const HASH_RANGE = 2 ** (32 - INDEX_BITS)
const SLOTS_MIN = 8
const LOAD_MAX = 0.8
/** After so many pages the numbers begin again. A slot from before can only cost a comparison. */
const NUMBER_MAX = 2 ** 30 - 1
/** How many slots one call of `shrink` visits, in a few milliseconds. */
const SHRINK_SLOTS = 65_536

const removed = new Entry()

/** The numbers of its pages. */
export type PageList = number[]

/** Open addressing with linear probing. */
interface Part {
  readonly slots: Int32Array
  /** It includes the slots of dropped pages. */
  usedCount: number
}

export class HashedPages {
  count = 0
  readonly #memory: Memory
  readonly #pageIds = new Map<number, number>()
  #lastNumber = 0
  #parts: Array<Part | undefined> = []
  #usedCount = 0
  #nextToShrink = 0

  constructor(memory: Memory) {
    this.#memory = memory
  }

  /** Of the index. */
  get sizeBytes(): number {
    return this.#parts.reduce((sum, part) => sum + (part?.slots.byteLength ?? 0), 0)
  }

  pageIdsOf(list: PageList): Int32Array {
    return Int32Array.from(list, (number) => this.#pageIds.get(number) as number)
  }

  /** Lets `found` point to the entry with the key of `sought`, if there is one. */
  find(sought: Entry, found: Entry): boolean {
    const hash = hashOf(sought)
    const slots = this.#parts[hash & (PART_COUNT - 1)]?.slots
    return slots !== undefined && this.#probe(slots, hash, sought, found) < 0
  }

  /** Returns false, and adds nothing, if any list has its key. */
  add(list: PageList, entry: Entry): boolean {
    const hash = hashOf(entry)
    let part = this.#parts[hash & (PART_COUNT - 1)]
    if (part === undefined || 2 * part.usedCount >= LOAD_MAX * part.slots.length - 2)
      part = this.#rebuild(hash & (PART_COUNT - 1))
    const at = this.#probe(part.slots, hash, entry, null)
    if (at < 0) return false
    const page = this.#pageFor(list, entry)
    const index = page.count
    page.insert(index, entry)
    part.slots[at] = list.at(-1) as number
    part.slots[at + 1] = (hash & ~INDEX_MASK) | index
    part.usedCount += 1
    this.#usedCount += 1
    this.count += 1
    return true
  }

  /**
   * Removes the entries of a list, which must not be used again.
   *
   * @param onRemoved gets each of them in turn, and may add it to another list
   */
  drop(list: PageList, onRemoved?: (entry: Entry) => unknown): void {
    for (const number of list) {
      const page = new Page(this.#memory, this.#pageIds.get(number) as number)
      const { count } = page
      this.#pageIds.delete(number)
      this.count -= count
      if (onRemoved !== undefined)
        for (let index = 0; index < count; index++) onRemoved(page.read(index, removed))
      Page.release(this.#memory, page.id)
    }
  }

  /** Gives back some of the index, if most of its slots belong to dropped pages. */
  shrink(): void {
    if (this.count === 0) [this.#parts, this.#usedCount] = [[], 0]
    for (let left = SHRINK_SLOTS; left > 0 && this.#usedCount > 2 * this.count + PART_COUNT;) {
      const at = this.#nextToShrink
      this.#nextToShrink = (at + 1) % PART_COUNT
      left -= (this.#parts[at]?.slots.length ?? 2) / 2
      this.#rebuild(at)
    }
  }

  /** The position of the free slot that the key would get, or -1 if it is there. */
  #probe(slots: Int32Array, hash: number, sought: Entry, found: Entry | null): number {
    for (let at = homeOf(hash, slots); ; at = at + 2 === slots.length ? 0 : at + 2) {
      const number = slots[at] as number
      if (number === 0) return at
      const index = (slots[at + 1] as number) ^ (hash & ~INDEX_MASK)
      const id = index >>> INDEX_BITS === 0 ? this.#pageIds.get(number) : undefined
      if (id === undefined) continue
      const page = new Page(this.#memory, id)
      if (index >= page.count || page.orderAt(index, sought) !== 0) continue
      if (found !== null) page.read(index, found)
      return -1
    }
  }

  /** The list's last page, with room for the entry. */
  #pageFor(list: PageList, entry: Entry): Page {
    const number = list.at(-1)
    if (number !== undefined) {
      const last = new Page(this.#memory, this.#pageIds.get(number) as number)
      if (last.hasRoomFor(entry)) {
        const page = last.writable()
        if (page !== last) this.#pageIds.set(number, page.id)
        return page
      }
    }
    do this.#lastNumber = (this.#lastNumber % NUMBER_MAX) + 1
    while (this.#pageIds.has(this.#lastNumber))
    const page = Page.create(this.#memory)
    this.#pageIds.set(this.#lastNumber, page.id)
    list.push(this.#lastNumber)
    return page
  }

  /** Leaves out the slots of dropped pages, and makes the part less than half full. */
  #rebuild(partIndex: number): Part {
    const old = this.#parts[partIndex] ?? { slots: new Int32Array(0), usedCount: 0 }
    let { usedCount } = old
    for (let at = 0; this.#usedCount > this.count && at < old.slots.length; at += 2) {
      const number = old.slots[at] as number
      if (number === 0 || this.#pageIds.has(number)) continue
      old.slots[at] = 0
      usedCount -= 1
    }
    const slots = new Int32Array(2 * (SLOTS_MIN + Math.ceil(2.5 * usedCount)))
    for (let from = 0; from < old.slots.length; from += 2) {
      if (old.slots[from] === 0) continue
      let at = homeOf(old.slots[from + 1] as number, slots)
      while (slots[at] !== 0) at = at + 2 === slots.length ? 0 : at + 2
      slots[at] = old.slots[from] as number
      slots[at + 1] = old.slots[from + 1] as number
    }
    this.#usedCount += usedCount - old.usedCount
    return (this.#parts[partIndex] = { slots, usedCount })
  }
}

/** Where the search for a hash begins. It uses only the bits that a slot keeps. */
function homeOf(hash: number, slots: Int32Array): number {
  return 2 * Math.floor(((hash >>> INDEX_BITS) * (slots.length / 2)) / HASH_RANGE)
}

/** The keys are hashes already, so a simple mix will do. */
function hashOf({ slab: { view }, start, keyEnd }: Entry): number {
  let hash = 0
  for (let at = start; at < keyEnd;) {
    const isWord = at + 4 <= keyEnd
    hash = Math.imul(hash ^ (isWord ? view.getInt32(at, true) : view.getUint8(at)), 0x9e37_79b1)
    hash ^= hash >>> 15
    at += isWord ? 4 : 1
  }
  return hash
}
