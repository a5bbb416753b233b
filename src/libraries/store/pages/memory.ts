/**
 * The memory of one store: its pages, and the overflow blocks that hold most of each large entry.
 * The blocks of one entry form a chain, which never changes. Its first block counts the references.
 */
import { IntList } from './int-list.ts'
import { Pool } from './pool.ts'
import { Prefixes } from './prefixes.ts'

/** Not a power of two, or the headers of all pages would compete for the same lines of the CPU's cache. */
export const PAGE_BYTES = 8192 + 64
/** A block begins with the id of the next one. */
const LINK_BYTES = 4
export const BLOCK_DATA_BYTES = 512
const CHAIN_END = -1
/** What one call of `compact` copies in each pool, in a few milliseconds. */
const COMPACT_BYTES = 2 * 1024 * 1024

export class Memory {
  /**
   * A full slab of either pool has just over 32 MiB. Only from that size on does glibc always map an
   * allocation by itself, and so return it to the system when it is freed. Its unused part is not resident.
   */
  readonly pages = new Pool(PAGE_BYTES, 12)
  readonly #blocks = new Pool(LINK_BYTES + BLOCK_DATA_BYTES, 16)
  readonly prefixes = new Prefixes()
  /** The ids of pages that nobody uses any more, but which may still refer to chains. */
  readonly abandoned = new IntList()

  /** What it holds outside the heap, in use or not. */
  get sizeBytes(): number {
    return this.pages.sizeBytes + this.#blocks.sizeBytes
  }

  /** Of the pages and blocks that are in use. */
  get usedBytes(): number {
    return this.pages.usedBytes + this.#blocks.usedBytes
  }

  /** Gives freed memory back, and tells whether that was all. It moves pages. */
  compact(): boolean {
    this.pages.compact(COMPACT_BYTES)
    this.#blocks.compact(COMPACT_BYTES)
    if (this.pages.isEmpty) this.prefixes.clear()
    return this.pages.isCompact && this.#blocks.isCompact
  }

  /** Takes a whole number of blocks, and returns the id of the first. */
  writeChain(bytes: Buffer, start: number, end: number): number {
    const blocks = this.#blocks
    let next = CHAIN_END
    for (let from = end - BLOCK_DATA_BYTES; from >= start; from -= BLOCK_DATA_BYTES) {
      const id = blocks.allocate()
      const slab = blocks.slabOf(id)
      const at = blocks.startOf(id)
      slab.view.setInt32(at, next, true)
      bytes.copy(slab.bytes, at + LINK_BYTES, from, from + BLOCK_DATA_BYTES)
      next = id
    }
    return next
  }

  /** Copies blocks to `bytes` from `start` on, until it has reached `end`. */
  readChain(first: number, bytes: Buffer, start: number, end: number): void {
    const blocks = this.#blocks
    for (let id = first, to = start; to < end; id = this.#nextOf(id), to += BLOCK_DATA_BYTES) {
      const from = blocks.startOf(id) + LINK_BYTES
      blocks.slabOf(id).bytes.copy(bytes, to, from, from + BLOCK_DATA_BYTES)
    }
  }

  retainChain(first: number): void {
    this.#blocks.retain(first)
  }

  /** Returns how many blocks it has visited. */
  releaseChain(first: number): number {
    const isShared = this.#blocks.isShared(first)
    let count = 0
    for (let id = first; id !== CHAIN_END; count++) {
      const next = isShared ? CHAIN_END : this.#nextOf(id)
      this.#blocks.release(id)
      id = next
    }
    return count
  }

  get hasChains(): boolean {
    return !this.#blocks.isEmpty
  }

  #nextOf(id: number): number {
    return this.#blocks.slabOf(id).view.getInt32(this.#blocks.startOf(id), true)
  }
}
