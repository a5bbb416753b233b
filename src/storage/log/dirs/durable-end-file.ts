/**
 * `highwater.flushed` holds an offset below which an embedded log's records are durable. A commit
 * that bypasses the journal is only in its segment, so without this file recovery would mistake
 * damage to that commit for a torn write, and truncate the commit. A broker has no such file.
 *
 * Commits write the file but never fsync it, which would double their time. So the offset is exact
 * after a crash of the process, and may be too low or missing after a power cut. It is never too
 * high.
 */
import { crc32c } from '#foundation/base'
import { DiskError, replaceAtomically } from '#foundation/io'
import type { Disk } from '#foundation/io'
import type { CachedFile, FileCache } from '../disk/file-cache.ts'
import { DURABLE_END_FILE } from '../names.ts'

/** Each write has this size, and so needs no new space. */
const FILE_BYTES = 48

export class DurableEndFile {
  readonly #disk: Disk
  readonly #dirPath: string
  readonly #path: string
  readonly #files: FileCache
  readonly #file: CachedFile
  /** No crash can leave a higher offset in the file. */
  #offset = 0
  /** True if an attempt to create or replace the file has failed. */
  #isMissing = false

  constructor(files: FileCache, dirPath: string) {
    this.#disk = files.disk
    this.#dirPath = dirPath
    this.#path = `${dirPath}/${DURABLE_END_FILE}`
    this.#files = files
    this.#file = { path: this.#path, handle: null, wasRecentlyUsed: false, pins: 0 }
  }

  /** The removal of a file with a higher offset must be durable. Rejects with DiskError. */
  async create(offset: number): Promise<void> {
    this.#offset = offset
    try {
      // After a power cut, a file that was never fsynced may show the block of an earlier one.
      await replaceAtomically(this.#disk, this.#path, encode(offset))
      this.#files.close(this.#file)
      this.#isMissing = false
      if (this.#offset > offset) this.#write()
    } catch (error) {
      // A log must open and truncate on a full disk.
      if (!(error instanceof DiskError && ['NO_SPACE', 'TOO_MANY_FILES'].includes(error.code)))
        throw error
      await this.#disk.removeAsync(`${this.#path}.tmp`)
      this.#isMissing = true
    }
  }

  /** Call it under the log's lock, in the mode `fullFlush`. Rejects with DiskError. */
  async createIfMissing(): Promise<void> {
    if (this.#isMissing) await this.create(this.#offset)
  }

  /** Call it after the records' fsync, and before their commits are answered. */
  advance(offset: number): void {
    if (offset <= this.#offset) return
    this.#offset = offset
    this.#write()
  }

  /** Call it before a truncation, under the log's exclusive lock. Rejects with DiskError. */
  async lowerTo(offset: number): Promise<void> {
    if (offset >= this.#offset) return
    await this.remove()
    this.#isMissing = true
    await this.#disk.syncDirectory(this.#dirPath)
    await this.create(offset)
  }

  /** The next fsync of the directory makes that durable. Rejects with DiskError. */
  async remove(): Promise<void> {
    this.#files.close(this.#file)
    if (this.#disk.stat(this.#path) !== null) await this.#disk.removeAsync(this.#path)
  }

  #write(): void {
    try {
      this.#files.getOrOpen(this.#file).write([encode(this.#offset)], 0)
    } catch (error) {
      // The records are durable, so their commits must not fail.
      if (!(error instanceof DiskError)) throw error
    }
  }
}

/** Returns 0 for a missing or damaged file. Throws DiskError. */
export function readDurableEnd(disk: Disk, dirPath: string): number {
  try {
    const bytes = disk.readFile(`${dirPath}/${DURABLE_END_FILE}`)
    const offset = Number(/\d+/.exec(bytes.toString('latin1', 0, FILE_BYTES))?.[0] ?? 0)
    return bytes.equals(encode(offset)) ? offset : 0
  } catch (error) {
    if (error instanceof DiskError && error.code === 'NOT_FOUND') return 0
    throw error
  }
}

function encode(offset: number): Buffer {
  const crc = crc32c(Buffer.from(String(offset)))
  return Buffer.from(`${JSON.stringify({ offset, crc }).padEnd(FILE_BYTES - 1)}\n`)
}
