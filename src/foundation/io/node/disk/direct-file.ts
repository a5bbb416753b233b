/**
 * Writes with `O_DIRECT | O_DSYNC` (open(2)). One such call does the work of a write and an
 * fdatasync, with a fifth less CPU time, because it bypasses the page cache and its writeback.
 */
import { closeSync, constants, openSync, read, statfsSync, write, writeSync } from 'node:fs'
import { assert } from '#foundation/base'
import { DIRECT_PAGE_BYTES, DiskError } from '../../disk.ts'
import type { DirectFile } from '../../disk.ts'
import { diskError } from '../errors.ts'

/**
 * `StatsFs.type` of ext4 and XFS. Others may ignore the flags, or leave them to a server that does.
 * The same goes for other systems: on macOS, `O_DSYNC` does not empty the drive's cache.
 */
const FILE_SYSTEMS: ReadonlySet<number> = new Set([0xef53, 0x5846_5342])
const WASM_PAGE_BYTES = 64 * 1024

interface Memory {
  readonly buffer: ArrayBuffer
  grow(pages: number): void
}

/** Only the types of the DOM describe it. */
declare const WebAssembly: { readonly Memory: new (limits: { initial: number }) => Memory }

/** Opens the file of `fd` a second time. Resolves with null wherever that does not work. */
export async function openDirect(path: string, fd: number): Promise<DirectFile | null> {
  if (process.platform !== 'linux') return null
  // This link leads to the same file, whatever has happened to its name.
  const link = `/proc/self/fd/${fd}`
  let directFd: number | null = null
  try {
    if (!FILE_SYSTEMS.has(statfsSync(link).type)) return null
    // Direct I/O needs aligned memory. A Buffer is not aligned, but WebAssembly's memory is.
    const memory = new WebAssembly.Memory({ initial: 1 })
    directFd = openSync(link, constants.O_RDWR | constants.O_DIRECT | constants.O_DSYNC)
    // A device with larger blocks refuses this read, as it would refuse the writes.
    await readFirstPage(directFd, new Uint8Array(memory.buffer))
    return new NodeDirectFile(path, directFd, memory)
  } catch {
    // For example: no /proc, no descriptor left, or no WebAssembly (`--jitless`, `ulimit -v`).
    if (directFd !== null) closeSync(directFd)
    return null
  }
}

function readFirstPage(fd: number, into: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    read(fd, into, 0, DIRECT_PAGE_BYTES, 0, (error) => (error ? reject(error) : resolve()))
  })
}

class NodeDirectFile implements DirectFile {
  readonly #path: string
  readonly #fd: number
  readonly #memory: Memory
  #aligned: Uint8Array
  #isWriting = false
  #isClosed = false

  constructor(path: string, fd: number, memory: Memory) {
    this.#path = path
    this.#fd = fd
    this.#memory = memory
    this.#aligned = new Uint8Array(memory.buffer)
  }

  write(bytes: Uint8Array, position: number): void {
    const sizeBytes = this.#align(bytes)
    try {
      const written = writeSync(this.#fd, this.#aligned, 0, sizeBytes, position)
      if (written < sizeBytes) throw this.#shortWrite()
    } catch (error) {
      throw diskError('write to', this.#path, error)
    }
  }

  writeAsync(bytes: Uint8Array, position: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const sizeBytes = this.#align(bytes)
      this.#isWriting = true
      write(this.#fd, this.#aligned, 0, sizeBytes, position, (error, written) => {
        this.#isWriting = false
        if (this.#isClosed) closeSync(this.#fd)
        if (error) reject(diskError('write to', this.#path, error))
        else if (written < sizeBytes) reject(this.#shortWrite())
        else resolve()
      })
    })
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    if (!this.#isWriting) closeSync(this.#fd)
  }

  /** Copies `bytes` into the aligned memory, and returns their size with the padding. */
  #align(bytes: Uint8Array): number {
    if (this.#isClosed) {
      throw new DiskError('OTHER', 'write to', this.#path, new Error('the file is closed'))
    }
    assert(!this.#isWriting, 'a direct file has one write at a time')
    const sizeBytes = Math.ceil(bytes.length / DIRECT_PAGE_BYTES) * DIRECT_PAGE_BYTES
    if (sizeBytes > this.#aligned.length) {
      this.#memory.grow(Math.ceil((sizeBytes - this.#aligned.length) / WASM_PAGE_BYTES))
      this.#aligned = new Uint8Array(this.#memory.buffer)
    }
    this.#aligned.set(bytes)
    this.#aligned.fill(0, bytes.length, sizeBytes)
    return sizeBytes
  }

  #shortWrite(): DiskError {
    return new DiskError('IO', 'write to', this.#path, new Error('the device took only a part'))
  }
}
