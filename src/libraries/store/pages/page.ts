/**
 * A slotted page. After its header come the slots, each the position of one cell, in the order of the
 * entries. The cells fill the page from its end. All these numbers have two bytes.
 *
 * A cell has the size of its key, that of its value, and then both. A large entry keeps only its
 * first bytes in the cell, and the rest in a chain of overflow blocks. Its cell has LARGE, the count
 * of those first bytes, the bytes, and then three numbers of four bytes: both sizes, and the chain.
 *
 * A page that a snapshot shares never changes. A writer takes {@link Page.writable} first.
 */
import { assert } from '#foundation/base'
import { copyBytes, Entry } from './entry.ts'
import { BLOCK_DATA_BYTES, PAGE_BYTES } from './memory.ts'
import type { Memory } from './memory.ts'
import { newSlab } from './pool.ts'
import type { Slab } from './pool.ts'

const HEADER = { count: 0, cellsStart: 2, usedBytes: 4 }
const HEADER_BYTES = 6
const SLOT_BYTES = 2
const CELL_HEAD_BYTES = 4
const LARGE = 0xffff
const LARGE_TAIL_BYTES = 12
/** A large entry keeps at least this in its cell, so that most keys are compared without the chain. */
const INLINE_BYTES_MIN = 128
/** From this size on an entry is large. Its cell takes what would not fill a block, so no block has a gap. */
const LARGE_BYTES = INLINE_BYTES_MIN + BLOCK_DATA_BYTES
const CELL_BYTES_MAX = SLOT_BYTES + CELL_HEAD_BYTES + LARGE_BYTES + LARGE_TAIL_BYTES
/** A page with this much in use still has room for any entry. */
export const FILL_BYTES = PAGE_BYTES - HEADER_BYTES - CELL_BYTES_MAX
/** How many pages {@link Page.redistribute} takes at most. */
export const NEIGHBOURS_MAX = 4

const largeKey = new Entry()
/** The pages that are being redistributed, one for a new cell, and one that is being filled. */
let workspace: Slab | undefined

export interface Insertion {
  /** Among all the entries of the pages. */
  readonly index: number
  readonly entry: Entry
}

/** A short-lived view: see `Compactor.step`. */
export class Page {
  readonly id: number
  readonly #memory: Memory
  readonly #slab: Slab
  readonly #view: DataView
  readonly #start: number

  constructor(
    memory: Memory,
    id: number,
    slab = memory.pages.slabOf(id),
    start = memory.pages.startOf(id),
  ) {
    this.id = id
    this.#memory = memory
    this.#slab = slab
    this.#view = slab.view
    this.#start = start
  }

  static create(memory: Memory): Page {
    return new Page(memory, memory.pages.allocate()).#clear()
  }

  /** Drops one reference to a page. To free a page with chains takes long, so the compactor does that. */
  static release(memory: Memory, id: number): void {
    if (memory.hasChains && !memory.pages.isShared(id)) memory.abandoned.push(id)
    else memory.pages.release(id)
  }

  /** Frees an abandoned page, and releases its chains. Returns how many cells and blocks it has visited. */
  static free(memory: Memory, id: number): number {
    const page = new Page(memory, id)
    let visits = 1 + page.count
    for (const chain of page.#chains()) visits += memory.releaseChain(chain)
    memory.pages.release(id)
    return visits
  }

  /**
   * Spreads the entries of these pages evenly over as few new ones as leave each some room. It
   * releases the old pages, and returns the ids of the new.
   */
  static redistribute(memory: Memory, ids: readonly number[], insertion?: Insertion): number[] {
    const slab = (workspace ??= newSlab((NEIGHBOURS_MAX + 2) * PAGE_BYTES))
    const pageAt = (index: number): Page => new Page(memory, -1, slab, index * PAGE_BYTES)
    const cells: number[] = []
    let totalBytes = 0
    ids.forEach((id, at) => {
      const copy = new Page(memory, id).#moveTo(pageAt(at))
      for (let index = 0, { count } = copy; index < count; index++) cells.push(copy.#cellAt(index))
      totalBytes += copy.usedBytes
    })
    if (insertion !== undefined) {
      const page = pageAt(NEIGHBOURS_MAX).#clear()
      page.insert(0, insertion.entry)
      cells.splice(insertion.index, 0, page.#cellAt(0))
      totalBytes += page.usedBytes
    }
    const pageCount = Math.ceil(totalBytes / FILL_BYTES)
    const output = pageAt(NEIGHBOURS_MAX + 1)
    const newIds: number[] = []
    for (let index = 0, doneBytes = 0; index < cells.length;) {
      const goalBytes = (totalBytes * (newIds.length + 1)) / pageCount
      output.#clear()
      for (let count = 0; doneBytes < goalBytes; count++) {
        const cell = cells[index++] as number
        const size = output.#sizeOf(cell)
        copyBytes(slab, cell, slab, output.#addCell(count, size), size)
        doneBytes += SLOT_BYTES + size
      }
      newIds.push(output.#copyTo(new Page(memory, memory.pages.allocate())).id)
    }
    return newIds
  }

  get count(): number {
    return this.#numberAt(this.#start + HEADER.count)
  }

  /** Of its slots and their cells. The cells of removed entries do not count. */
  get usedBytes(): number {
    return this.#numberAt(this.#start + HEADER.usedBytes)
  }

  /** This page if nobody shares it. Otherwise a copy, which the caller holds in its stead. */
  writable(): Page {
    const memory = this.#memory
    if (!memory.pages.isShared(this.id)) return this
    return this.#moveTo(new Page(memory, memory.pages.allocate()))
  }

  /** Lets `entry` point to the one at `index`, until the page changes or `entry` is used again. */
  read(index: number, entry: Entry): Entry {
    const cell = this.#cellAt(index)
    const keyBytes = this.#numberAt(cell)
    if (keyBytes === LARGE) return this.#readLarge(cell, entry, this.valueBytesAt(index))
    return entry.point(this.#slab, cell + CELL_HEAD_BYTES, keyBytes, this.#numberAt(cell + 2))
  }

  /** As {@link read}, but the value may be missing. */
  readKey(index: number, entry: Entry): Entry {
    const cell = this.#cellAt(index)
    return this.#numberAt(cell) === LARGE
      ? this.#readLarge(cell, entry, 0)
      : this.read(index, entry)
  }

  valueBytesAt(index: number): number {
    const cell = this.#cellAt(index)
    if (this.#numberAt(cell) !== LARGE) return this.#numberAt(cell + 2)
    return this.#view.getInt32(this.#tailOf(cell) + 4, true)
  }

  /** Negative if the key at `index` comes before that of `entry`, and 0 if they are equal. */
  orderAt(index: number, entry: Entry): number {
    const cell = this.#cellAt(index)
    const keyBytes = this.#numberAt(cell)
    if (keyBytes === LARGE) return this.#orderOfLarge(cell, entry)
    return entry.orderOf(this.#view, cell + CELL_HEAD_BYTES, keyBytes)
  }

  /** For sorted entries: the index of the key, or else `~index` of the first entry after it. */
  search(entry: Entry): number {
    let low = 0
    for (let high = this.count; low < high;) {
      const middle = (low + high) >>> 1
      const order = this.orderAt(middle, entry)
      if (order === 0) return middle
      if (order < 0) low = middle + 1
      else high = middle
    }
    return ~low
  }

  hasRoomFor(entry: Entry): boolean {
    return this.#slotAt(this.count + 1) + cellBytesOf(entry) <= this.#start + this.#cellsStart()
  }

  /** What `usedBytes` would be with this entry. */
  usedBytesWith(entry: Entry): number {
    return this.usedBytes + SLOT_BYTES + cellBytesOf(entry)
  }

  insert(index: number, entry: Entry): void {
    const { slab, start, end, keyBytes, valueBytes } = entry
    const inlineBytes = inlineBytesOf(end - start)
    const isLarge = inlineBytes < end - start
    const cell = this.#addCell(index, cellBytesOf(entry))
    this.#setNumber(cell, isLarge ? LARGE : keyBytes)
    this.#setNumber(cell + 2, isLarge ? inlineBytes : valueBytes)
    copyBytes(slab, start, this.#slab, cell + CELL_HEAD_BYTES, inlineBytes)
    if (!isLarge) return
    const tail = this.#tailOf(cell)
    this.#view.setInt32(tail, keyBytes, true)
    this.#view.setInt32(tail + 4, valueBytes, true)
    this.#view.setInt32(
      tail + 8,
      this.#memory.writeChain(slab.bytes, start + inlineBytes, end),
      true,
    )
  }

  /**
   * Adds a small entry whose key comes after all others, if the page then uses at most `bytesMax`.
   * Otherwise it returns false. An opening calls it for each row, so it reads the header only once.
   */
  tryAppend(entry: Entry, bytesMax: number): boolean {
    const { start, end, keyEnd } = entry
    const view = this.#view
    const page = this.#start
    const count = view.getUint16(page + HEADER.count, true)
    const size = CELL_HEAD_BYTES + end - start
    const usedBytes = view.getUint16(page + HEADER.usedBytes, true) + SLOT_BYTES + size
    const cellsStart = view.getUint16(page + HEADER.cellsStart, true) - size
    const slot = HEADER_BYTES + SLOT_BYTES * count
    if (end - start >= LARGE_BYTES || usedBytes > bytesMax || slot + SLOT_BYTES > cellsStart)
      return false
    if (this.orderAt(count - 1, entry) >= 0) return false
    view.setUint16(page + slot, cellsStart, true)
    view.setUint16(page + HEADER.count, count + 1, true)
    view.setUint16(page + HEADER.cellsStart, cellsStart, true)
    view.setUint16(page + HEADER.usedBytes, usedBytes, true)
    view.setUint16(page + cellsStart, keyEnd - start, true)
    view.setUint16(page + cellsStart + 2, end - keyEnd, true)
    copyBytes(entry.slab, start, this.#slab, page + cellsStart + CELL_HEAD_BYTES, end - start)
    return true
  }

  /** Overwrites the value at `index` if the new one fits into its cell. The keys are equal. */
  overwrite(index: number, { slab, keyEnd, keyBytes, valueBytes }: Entry): boolean {
    const cell = this.#cellAt(index)
    const spareBytes = this.#numberAt(cell + 2) - valueBytes
    if (this.#numberAt(cell) === LARGE || spareBytes < 0) return false
    this.#setNumber(cell + 2, valueBytes)
    this.#setNumber(this.#start + HEADER.usedBytes, this.usedBytes - spareBytes)
    copyBytes(slab, keyEnd, this.#slab, cell + CELL_HEAD_BYTES + keyBytes, valueBytes)
    return true
  }

  /** The cell leaves a gap until the page is redistributed. */
  remove(index: number): void {
    const { count, usedBytes } = this
    const cell = this.#cellAt(index)
    if (this.#numberAt(cell) === LARGE) this.#memory.releaseChain(this.#chainOf(cell))
    this.#slab.bytes.copyWithin(this.#slotAt(index), this.#slotAt(index + 1), this.#slotAt(count))
    this.#setNumber(this.#start + HEADER.count, count - 1)
    this.#setNumber(this.#start + HEADER.usedBytes, usedBytes - SLOT_BYTES - this.#sizeOf(cell))
  }

  #clear(): this {
    this.#setNumber(this.#start + HEADER.count, 0)
    this.#setNumber(this.#start + HEADER.cellsStart, PAGE_BYTES)
    this.#setNumber(this.#start + HEADER.usedBytes, 0)
    return this
  }

  /** Returns where the caller writes the cell. */
  #addCell(index: number, size: number): number {
    const { count, usedBytes } = this
    const start = this.#start
    const cellsStart = this.#cellsStart() - size
    const slot = this.#slotAt(index)
    const slotsEnd = this.#slotAt(count)
    assert(slotsEnd + SLOT_BYTES <= start + cellsStart, 'A cell fits into its page')
    if (slot < slotsEnd) this.#slab.bytes.copyWithin(slot + SLOT_BYTES, slot, slotsEnd)
    const view = this.#view
    view.setUint16(slot, cellsStart, true)
    view.setUint16(start + HEADER.count, count + 1, true)
    view.setUint16(start + HEADER.cellsStart, cellsStart, true)
    view.setUint16(start + HEADER.usedBytes, usedBytes + SLOT_BYTES + size, true)
    return start + cellsStart
  }

  #copyTo(target: Page): Page {
    this.#slab.bytes.copy(target.#slab.bytes, target.#start, this.#start, this.#start + PAGE_BYTES)
    return target
  }

  /** Gives up the caller's reference to this page for a copy, which has references to the chains. */
  #moveTo(target: Page): Page {
    const memory = this.#memory
    this.#copyTo(target)
    if (memory.hasChains && memory.pages.isShared(this.id))
      for (const chain of this.#chains()) memory.retainChain(chain)
    memory.pages.release(this.id)
    return target
  }

  #chains(): number[] {
    const chains: number[] = []
    for (let index = 0, { count } = this; index < count; index++) {
      const cell = this.#cellAt(index)
      if (this.#numberAt(cell) === LARGE) chains.push(this.#chainOf(cell))
    }
    return chains
  }

  /** Reads the key, and so many bytes of the value. */
  #readLarge(cell: number, entry: Entry, valueBytes: number): Entry {
    const inlineBytes = this.#numberAt(cell + 2)
    const keyBytes = this.#view.getInt32(this.#tailOf(cell), true)
    const slab = entry.scratch.reserve(keyBytes + valueBytes + LARGE_BYTES)
    copyBytes(this.#slab, cell + CELL_HEAD_BYTES, slab, 0, inlineBytes)
    this.#memory.readChain(this.#chainOf(cell), slab.bytes, inlineBytes, keyBytes + valueBytes)
    return entry.point(slab, 0, keyBytes, valueBytes)
  }

  #orderOfLarge(cell: number, entry: Entry): number {
    const keyBytes = this.#view.getInt32(this.#tailOf(cell), true)
    const inlineBytes = this.#numberAt(cell + 2)
    const start = cell + CELL_HEAD_BYTES
    if (keyBytes <= inlineBytes) return entry.orderOf(this.#view, start, keyBytes)
    const end = entry.start + Math.min(inlineBytes, entry.keyBytes)
    const order = this.#slab.bytes.compare(
      entry.bytes,
      entry.start,
      end,
      start,
      start + inlineBytes,
    )
    if (order !== 0) return order
    const { bytes } = this.#readLarge(cell, largeKey, 0)
    return bytes.compare(entry.bytes, entry.start, entry.keyEnd, 0, keyBytes)
  }

  #cellsStart(): number {
    return this.#numberAt(this.#start + HEADER.cellsStart)
  }

  #slotAt(index: number): number {
    return this.#start + HEADER_BYTES + SLOT_BYTES * index
  }

  #cellAt(index: number): number {
    return this.#start + this.#numberAt(this.#slotAt(index))
  }

  #sizeOf(cell: number): number {
    const first = this.#numberAt(cell)
    return CELL_HEAD_BYTES + this.#numberAt(cell + 2) + (first === LARGE ? LARGE_TAIL_BYTES : first)
  }

  #tailOf(cell: number): number {
    return cell + CELL_HEAD_BYTES + this.#numberAt(cell + 2)
  }

  #chainOf(cell: number): number {
    return this.#view.getInt32(this.#tailOf(cell) + 8, true)
  }

  #numberAt(position: number): number {
    return this.#view.getUint16(position, true)
  }

  #setNumber(position: number, value: number): void {
    this.#view.setUint16(position, value, true)
  }
}

function cellBytesOf({ start, end }: Entry): number {
  const tailBytes = end - start < LARGE_BYTES ? 0 : LARGE_TAIL_BYTES
  return CELL_HEAD_BYTES + inlineBytesOf(end - start) + tailBytes
}

function inlineBytesOf(entryBytes: number): number {
  if (entryBytes < LARGE_BYTES) return entryBytes
  return INLINE_BYTES_MIN + ((entryBytes - INLINE_BYTES_MIN) % BLOCK_DATA_BYTES)
}
