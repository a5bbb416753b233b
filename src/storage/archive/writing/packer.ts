/**
 * Gathers blocks (record batches or files) into packs, the archive's data objects, and uploads full
 * packs in the background.
 */
import { assert, BufferPool, crc32c, joinCrc32c } from '#foundation/base'
import type { Archive } from '../archive.ts'
import { writtenByTwin } from '../errors.ts'
import { PACK_BYTES_LIMIT } from '../format/bodies.ts'
import { SEAL_BYTES } from '../format/cipher.ts'
import { PACKS, placeOf } from '../format/names.ts'
import type { Block, Pack } from '../point.ts'

/** Only a single block makes a pack larger. */
const PACK_BYTES_MAX = 16 * 1024 * 1024
const UPLOAD_COUNT_MAX = 2
/** A pack is kept in pieces of this size, so that a small one takes little memory. */
const SLAB_BYTES = 1024 * 1024

/** What was added between two commits. */
export interface Flushed {
  readonly packs: ReadonlyMap<string, Pack>
  /** The number of the next pack. */
  readonly numberEnd: number
  /** Resolves when all of them are in the store. */
  readonly stored: Promise<void>
}

export class Packer {
  readonly #archive: Archive
  readonly #run: string
  readonly #pool = new BufferPool((UPLOAD_COUNT_MAX + 1) * PACK_BYTES_MAX)
  /** The open pack. */
  #number = 1
  #name: string
  #slabs: Buffer[] = []
  #sizeBytes = 0
  #crc = 0
  #hasBlock = false
  #sealed = new Map<string, Pack>()
  /** They never reject: a failure is kept for the next call. */
  readonly #uploads = new Set<Promise<void>>()
  /** The first pack whose name was not seen to be free. From it on, packs may be a twin's. */
  #unprovenNumber = Infinity
  #failure: { readonly error: unknown } | null = null

  constructor(archive: Archive, run: string) {
    this.#archive = archive
    this.#run = run
    this.#name = placeOf(run, this.#number)
  }

  /** Has copied `bytes` when it returns. */
  async add(bytes: Buffer): Promise<Block> {
    this.#throwFailure()
    const { cipher } = this.#archive
    const sizeBytes = bytes.length + (cipher === null ? 0 : SEAL_BYTES)
    assert(sizeBytes <= PACK_BYTES_LIMIT, 'a block is no larger than a batch can be')
    if (this.#sizeBytes + sizeBytes > PACK_BYTES_MAX) this.#seal()
    const pack = this.#name
    const position = this.#sizeBytes
    let crc = 0
    for (const part of cipher?.seal(PACKS + pack, position, bytes) ?? [bytes]) {
      crc = crc32c(part, 0, part.length, crc)
      this.#append(part)
    }
    this.#crc = joinCrc32c(this.#crc, crc, sizeBytes)
    this.#hasBlock = true
    while (this.#uploads.size > UPLOAD_COUNT_MAX) await Promise.race(this.#uploads)
    this.#throwFailure()
    return { pack, position, sizeBytes, crc }
  }

  /** Adds blocks that share their pack with no others. No other call may run meanwhile. */
  async addPack<K>(contents: ReadonlyMap<K, Buffer>): Promise<Map<K, Block>> {
    const blocks = new Map<K, Block>()
    this.#seal()
    for (const [key, bytes] of contents) blocks.set(key, await this.add(bytes))
    this.#seal()
    return blocks
  }

  /** Ends the open pack, and hands over the packs since the last call. */
  flush(): Flushed {
    this.#seal()
    this.#pool.trim()
    const packs = this.#sealed
    this.#sealed = new Map()
    const stored = Promise.all(this.#uploads).then(() => this.#throwFailure())
    return { packs, numberEnd: this.#number, stored }
  }

  /** Waits for the uploads, and names the packs from `number` on that may be in the store. */
  async sentFrom(number: number): Promise<string[]> {
    await Promise.all(this.#uploads)
    const length = Math.min(this.#number, this.#unprovenNumber) - number
    return Array.from({ length }, (_, index) => placeOf(this.#run, number + index))
  }

  #append(bytes: Buffer): void {
    for (let done = 0; done < bytes.length;) {
      const used = this.#sizeBytes % SLAB_BYTES
      if (used === 0) this.#slabs.push(this.#pool.take(SLAB_BYTES))
      const copiedBytes = bytes.copy(this.#slabs.at(-1) as Buffer, used, done)
      done += copiedBytes
      this.#sizeBytes += copiedBytes
    }
  }

  #seal(): void {
    if (!this.#hasBlock) return
    const sizeBytes = this.#sizeBytes
    const parts = this.#slabs.map((slab, index) => slab.subarray(0, sizeBytes - index * SLAB_BYTES))
    this.#sealed.set(this.#name, { sizeBytes, crc: this.#crc })
    const upload = this.#upload(this.#number, parts).then(() => {
      this.#uploads.delete(upload)
    })
    this.#uploads.add(upload)
    this.#number += 1
    this.#name = placeOf(this.#run, this.#number)
    this.#slabs = []
    this.#sizeBytes = 0
    this.#crc = 0
    this.#hasBlock = false
  }

  async #upload(number: number, parts: readonly Buffer[]): Promise<void> {
    const { folder } = this.#archive
    const key = PACKS + placeOf(this.#run, number)
    let isFree = false
    try {
      isFree = (await folder.get(key, { position: 0, sizeBytes: 1 })) === null
      if (!isFree) throw writtenByTwin(folder.pathOf(key))
      // An attempt that has failed may still send these bytes, so they must never change.
      const isUnshared = await folder.put(key, parts)
      if (isUnshared) for (const part of parts) this.#pool.release(part)
    } catch (error) {
      if (!isFree) this.#unprovenNumber = Math.min(this.#unprovenNumber, number)
      this.#failure ??= { error }
    }
  }

  #throwFailure(): void {
    if (this.#failure !== null) throw this.#failure.error
  }
}
