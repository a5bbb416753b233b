/**
 * Hands out blocks of bytes of one size, and counts the references to each. The blocks are cut from
 * slabs, because an object for each would fill the heap.
 *
 * A block is known by its id, and lies in a place. {@link Pool.compact} moves the last blocks into the
 * places of freed ones, so that whole slabs become empty and can be dropped.
 */
import { assert } from '#foundation/base'
import { IntList } from './int-list.ts'

const NO_BLOCK = -1
const SPARE_PLACES_MAX = 256
/** Node 24 takes a write of a view's last four bytes for out of bounds, and stops inlining that call. */
const VIEW_SPARE_BYTES = 8

export interface Slab {
  readonly bytes: Buffer
  readonly view: DataView
}

export function newSlab(sizeBytes: number): Slab {
  const buffer = new ArrayBuffer(sizeBytes + VIEW_SPARE_BYTES)
  return { bytes: Buffer.from(buffer, 0, sizeBytes), view: new DataView(buffer) }
}

export class Pool {
  readonly #blockBytes: number
  readonly #slabShift: number
  /** They have 1, 1, 2, 4, … places up to the full size, so that a small store stays small. */
  readonly #slabs: Slab[] = []
  /** These two are by id. */
  readonly #places = new IntList()
  readonly #referenceCounts = new IntList()
  /** The id of the block in each place. */
  readonly #ids = new IntList()
  readonly #freeIds = new IntList()
  /** It may also name places that have been cut off the end, or filled again since. */
  readonly #freePlaces = new IntList()
  #count = 0

  /** @param slabShift a full slab has 2 ** slabShift blocks */
  constructor(blockBytes: number, slabShift: number) {
    this.#blockBytes = blockBytes
    this.#slabShift = slabShift
  }

  /** Of all slabs. */
  get sizeBytes(): number {
    return this.#slabs.reduce((sum, { bytes }) => sum + bytes.length, 0)
  }

  get usedBytes(): number {
    return this.#count * this.#blockBytes
  }

  get isEmpty(): boolean {
    return this.#count === 0
  }

  /** No free place lies before a block. */
  get isCompact(): boolean {
    return this.#ids.length === this.#count
  }

  /** This and {@link startOf} hold until the next {@link compact}. */
  slabOf(id: number): Slab {
    return this.#slabs[this.#slabIndexOf(this.#places.at(id))] as Slab
  }

  startOf(id: number): number {
    const place = this.#places.at(id)
    const shift = Math.min(this.#slabShift, 31 - Math.clz32(place | 1))
    return (place & ((1 << shift) - 1)) * this.#blockBytes
  }

  /** The block has one reference, and any bytes. */
  allocate(): number {
    const id = this.#freeIds.length > 0 ? this.#freeIds.pop() : this.#places.length
    const place = this.#takePlace()
    if (this.#slabIndexOf(place) === this.#slabs.length) {
      const blockCount = Math.min(Math.max(1, place), 1 << this.#slabShift)
      this.#slabs.push(newSlab(blockCount * this.#blockBytes))
    }
    this.#ids.set(place, id)
    this.#places.set(id, place)
    this.#referenceCounts.set(id, 1)
    this.#count += 1
    return id
  }

  isShared(id: number): boolean {
    return this.#referenceCounts.at(id) > 1
  }

  retain(id: number): void {
    this.#referenceCounts.set(id, this.#referenceCounts.at(id) + 1)
  }

  /** The last reference frees the block. */
  release(id: number): void {
    const left = this.#referenceCounts.at(id) - 1
    assert(left >= 0, 'A block is released once for each reference')
    this.#referenceCounts.set(id, left)
    if (left > 0) return
    const place = this.#places.at(id)
    this.#ids.set(place, NO_BLOCK)
    this.#freePlaces.push(place)
    this.#freeIds.push(id)
    this.#count -= 1
  }

  /** Drops the slabs that are not needed, and copies at most `bytesMax` for that. */
  compact(bytesMax: number): void {
    const ids = this.#ids
    if (this.isCompact) return
    this.#cutFreeEnd()
    for (let left = bytesMax; left > 0 && ids.length > this.#count; left -= this.#blockBytes) {
      this.#move(ids.at(ids.length - 1), this.#takePlace())
      ids.pop()
      this.#cutFreeEnd()
    }
    if (ids.length === this.#count) this.#freePlaces.resize(0)
    if (this.#count === 0)
      for (const list of [this.#places, this.#referenceCounts, this.#freeIds]) list.resize(0)
    // Without spare places, a store that grows and shrinks a little could make a slab each time.
    const end = ids.length + Math.min(SPARE_PLACES_MAX, 4 + (ids.length >> 3))
    this.#slabs.length = Math.min(this.#slabs.length, this.#slabIndexOf(end) + 1)
  }

  #slabIndexOf(place: number): number {
    const shift = this.#slabShift
    return place >> shift === 0 ? 32 - Math.clz32(place) : shift + (place >> shift)
  }

  /** A free place, or else the one after the last. */
  #takePlace(): number {
    while (this.#freePlaces.length > 0) {
      const place = this.#freePlaces.pop()
      if (place < this.#ids.length && this.#ids.at(place) === NO_BLOCK) return place
    }
    return this.#ids.length
  }

  #cutFreeEnd(): void {
    let end = this.#ids.length
    while (end > 0 && this.#ids.at(end - 1) === NO_BLOCK) end -= 1
    this.#ids.resize(end)
  }

  #move(id: number, place: number): void {
    const { bytes } = this.slabOf(id)
    const start = this.startOf(id)
    this.#ids.set(place, id)
    this.#places.set(id, place)
    bytes.copy(this.slabOf(id).bytes, this.startOf(id), start, start + this.#blockBytes)
  }
}
