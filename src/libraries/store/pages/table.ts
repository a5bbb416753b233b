/**
 * Maps keys to texts, in the order of the keys: a sorted list of pages, none of them empty. A search
 * finds the page by its first key, so no key is kept in the heap.
 */
import { Entry } from './entry.ts'
import { IntList } from './int-list.ts'
import type { Memory } from './memory.ts'
import { FILL_BYTES, NEIGHBOURS_MAX, Page } from './page.ts'
import { newPrefix, readPrefix } from './prefixes.ts'

/**
 * A full page with fewer rows shares them with its neighbours, which keeps pages fuller than a split
 * does. For smaller rows that takes too long, and a store's size counts more than their pages waste.
 */
const FEW_ROWS = 96
/** Appending leaves the rest of a page for values that grow later. */
const APPENDED_BYTES_MAX = Math.floor(FILL_BYTES * 0.95)
export const NO_ROW = -1

const given = new Entry()
const found = new Entry()
const prefix = newPrefix()

type Rows = Generator<readonly [key: string, text: string], undefined>

export class Table {
  size = 0
  readonly #memory: Memory
  readonly #pageIds = new IntList()

  constructor(memory: Memory) {
    this.#memory = memory
  }

  /** A copy, in the order of the keys. */
  pageIds(): Int32Array {
    return this.#pageIds.copy()
  }

  get(key: string): string | undefined {
    if (this.size === 0) return undefined
    const page = this.#pageAt(this.#findPage(given.encode(key)))
    const index = page.search(given)
    return index < 0 ? undefined : page.read(index, found).value()
  }

  /** Undefined removes the row. Returns the bytes of its former text, or NO_ROW. */
  put(key: string, text: string | undefined): number {
    given.encode(key, text)
    if (this.size === 0) {
      if (text !== undefined) this.#append(null, given)
      return NO_ROW
    }
    const at = this.#findPage(given)
    const page = this.#pageAt(at)
    const index = page.search(given)
    if (index >= 0) {
      const formerBytes = page.valueBytesAt(index)
      if (text === undefined) this.#remove(at, this.#writable(at, page), index)
      else this.#replace(at, this.#writable(at, page), index, given)
      // Outboxes lose their rows from the front, so their first page is soon gone anyway.
      const isFront = at === 0 && index === 0
      if (!isFront && (text === undefined || given.valueBytes < formerBytes)) this.#mergeAround(at)
      return formerBytes
    }
    if (text === undefined) return NO_ROW
    if (at === this.#pageIds.length - 1 && ~index === page.count) {
      this.#append(page, given)
      if (at < this.#pageIds.length - 1) this.#mergeAround(at)
    } else this.#insert(at, page, ~index, given)
    return NO_ROW
  }

  /**
   * Returns a function that adds a row without a search, and throws unless its key comes after all
   * others. Nothing else may change the store while that is in use, and no snapshot may share its pages.
   */
  appender(): (entry: Entry) => void {
    let last = this.size === 0 ? null : this.#pageAt(this.#pageIds.length - 1)
    return (entry) => {
      if (last?.tryAppend(entry, APPENDED_BYTES_MAX)) return void (this.size += 1)
      if (last !== null && last.orderAt(last.count - 1, entry) >= 0)
        throw new Error('the keys of a table do not ascend')
      this.#append(last, entry)
      const at = this.#pageIds.length - 1
      if (last?.id !== this.#pageIds.at(at)) last = this.#pageAt(at)
    }
  }

  /** The rows from `first` on. The table must not change meanwhile. */
  *from(first: string): Rows {
    for (let [at, index] = this.#seek(first); at < this.#pageIds.length; at++, index = 0)
      for (const { count } = this.#pageAt(at); index < count; index++) yield this.#rowAt(at, index)
    return undefined
  }

  /** The rows below `end`, or all, from the last to the first. The table must not change meanwhile. */
  *below(end: string | undefined): Rows {
    for (let [at, index] = this.#seek(end); ; index = this.#pageAt(--at).count) {
      while (index > 0) yield this.#rowAt(at, --index)
      if (at === 0) return undefined
    }
  }

  /** Of the keys from `first` on that lie below `end`. It adds up pages, and visits no row. */
  count(first: string, end: string | undefined): number {
    if (end === undefined && first === '') return this.size
    if (end !== undefined && end <= first) return 0
    const [firstAt, firstIndex] = this.#seek(first)
    const [endAt, endIndex] = this.#seek(end)
    let count = endIndex - firstIndex
    for (let at = firstAt; at < endAt; at++) count += this.#pageAt(at).count
    return count
  }

  #pageAt(at: number): Page {
    return new Page(this.#memory, this.#pageIds.at(at))
  }

  #writable(at: number, current: Page): Page {
    const page = current.writable()
    if (page !== current) this.#setPages(at, 1, [page.id])
    return page
  }

  /** Replaces `count` pages from `at` on. */
  #setPages(at: number, count: number, ids: readonly number[]): void {
    this.#pageIds.splice(at, count, ids)
    for (const id of ids) this.#noteFirstKey(new Page(this.#memory, id))
  }

  #noteFirstKey(page: Page): void {
    this.#memory.prefixes.set(page.id, readPrefix(page.readKey(0, found), prefix))
  }

  #rowAt(at: number, index: number): readonly [string, string] {
    this.#pageAt(at).read(index, found)
    return [found.key(), found.value()]
  }

  /** The last page whose first key is not after that of `entry`, or else the first page. */
  #findPage(entry: Entry): number {
    const { prefixes } = this.#memory
    readPrefix(entry, prefix)
    let low = 1
    for (let high = this.#pageIds.length; low < high;) {
      const middle = (low + high) >>> 1
      const order =
        prefixes.orderOf(this.#pageIds.at(middle), prefix) || this.#pageAt(middle).orderAt(0, entry)
      if (order <= 0) low = middle + 1
      else high = middle
    }
    return low - 1
  }

  /** Where the key is, or would be inserted. Undefined stands for a key above all others. */
  #seek(key: string | undefined): [at: number, index: number] {
    if (key === undefined || this.size === 0) return [this.#pageIds.length, 0]
    const at = this.#findPage(given.encode(key))
    const index = this.#pageAt(at).search(given)
    return [at, index < 0 ? ~index : index]
  }

  /** It splits no page, so ascending keys leave well-filled pages behind. */
  #append(last: Page | null, entry: Entry): void {
    const at = this.#pageIds.length - 1
    this.size += 1
    if (last?.hasRoomFor(entry) && last.usedBytesWith(entry) <= APPENDED_BYTES_MAX)
      return this.#writable(at, last).insert(last.count, entry)
    const page = Page.create(this.#memory)
    page.insert(0, entry)
    this.#setPages(at + 1, 0, [page.id])
  }

  #insert(at: number, page: Page, index: number, entry: Entry): void {
    this.size += 1
    if (page.hasRoomFor(entry)) {
      const target = this.#writable(at, page)
      target.insert(index, entry)
      if (index === 0) this.#noteFirstKey(target)
      return
    }
    const isAlone = page.count >= FEW_ROWS || page.usedBytesWith(entry) <= FILL_BYTES
    const [first, ids] = isAlone ? [at, [page.id]] : this.#neighboursOf(at)
    let indexInAll = index
    for (let before = first; before < at; before++) indexInAll += this.#pageAt(before).count
    const newIds = Page.redistribute(this.#memory, ids, { index: indexInAll, entry })
    this.#setPages(first, ids.length, newIds)
  }

  #replace(at: number, page: Page, index: number, entry: Entry): void {
    if (page.overwrite(index, entry)) return
    page.remove(index)
    this.size -= 1
    this.#insert(at, page, index, entry)
  }

  #remove(at: number, page: Page, index: number): void {
    this.size -= 1
    if (page.count === 1) {
      Page.release(this.#memory, page.id)
      return this.#setPages(at, 1, [])
    }
    page.remove(index)
    if (index === 0) this.#noteFirstKey(page)
  }

  /** Frees a page if the rows around it fit into fewer. So pages stay about two thirds full or more. */
  #mergeAround(at: number): void {
    if (at >= this.#pageIds.length || this.#pageAt(at).usedBytes > FILL_BYTES * 0.75) return
    const [first, ids] = this.#neighboursOf(at)
    let usedBytes = 0
    for (const id of ids) usedBytes += new Page(this.#memory, id).usedBytes
    if (usedBytes > (ids.length - 1) * FILL_BYTES) return
    this.#setPages(first, ids.length, Page.redistribute(this.#memory, ids))
  }

  /** The pages around this one, which is among them. */
  #neighboursOf(at: number): [first: number, ids: number[]] {
    const { length } = this.#pageIds
    const first = Math.max(0, Math.min(at - 1, length - NEIGHBOURS_MAX))
    const ids: number[] = []
    for (let next = first; next < length && ids.length < NEIGHBOURS_MAX; next++)
      ids.push(this.#pageIds.at(next))
    return [first, ids]
  }
}
