/**
 * The floor's flush: the least that makes a round of batches durable. It gathers them in aligned
 * memory, and writes that to a preallocated ring with one direct, synchronous write. Before the ring
 * wraps, it begins an fdatasync of the logs, so the device gets each byte twice, as from a journal.
 */
import { constants, fdatasync, openSync, write, writeFileSync } from 'node:fs'
import { MIB } from '../lib/figures.ts'

const RING_BYTES = 64 * MIB
/** More than the loads keep in flight. */
const ROUND_BYTES_MAX = 4 * MIB
const PAGE_BYTES = 4096
const WASM_PAGE_BYTES = 64 * 1024

declare const WebAssembly: {
  readonly Memory: new (limits: { initial: number }) => { readonly buffer: ArrayBuffer }
}

export class FloorFlush {
  /** Two halves: one is filled while the other is written. Only WebAssembly's memory is aligned. */
  readonly #memory = Buffer.from(
    new WebAssembly.Memory({ initial: (2 * ROUND_BYTES_MAX) / WASM_PAGE_BYTES }).buffer,
  )
  readonly #ring: number
  /** The copies that each log's file has yet to get. */
  readonly #unwritten = new Map<number, Buffer[]>()
  readonly #writeLog: (file: number, batches: Buffer[]) => void
  #waiting: Array<() => void> = []
  #start = 0
  #usedBytes = 0
  #ringPosition = 0
  #isBusy = false

  constructor(path: string, writeLog: (file: number, batches: Buffer[]) => void) {
    writeFileSync(path, Buffer.alloc(RING_BYTES), { flush: true })
    this.#ring = openRing(path)
    this.#writeLog = writeLog
  }

  add(file: number, batch: Buffer): void {
    const at = this.#start + this.#usedBytes
    this.#memory.set(batch, at)
    this.#usedBytes += batch.length
    const batches = this.#unwritten.get(file) ?? []
    if (batches.length === 0) this.#unwritten.set(file, batches)
    batches.push(this.#memory.subarray(at, at + batch.length))
  }

  /** Calls `done` when all that was added is durable. */
  after(done: () => void): void {
    this.#waiting.push(done)
    if (this.#isBusy) return
    this.#isBusy = true
    setImmediate(() => this.#round())
  }

  #round(): void {
    const due = this.#waiting
    const sizeBytes = Math.ceil(this.#usedBytes / PAGE_BYTES) * PAGE_BYTES
    if (this.#ringPosition + sizeBytes > RING_BYTES) {
      this.#ringPosition = 0
      for (const file of this.#unwritten.keys()) fdatasync(file, throwIf)
    }
    write(this.#ring, this.#memory, this.#start, sizeBytes, this.#ringPosition, (error) => {
      throwIf(error)
      this.#isBusy = this.#waiting.length > 0
      if (this.#isBusy) this.#round()
      for (const done of due) done()
    })
    this.#ringPosition += sizeBytes
    this.#waiting = []
    this.#start = ROUND_BYTES_MAX - this.#start
    this.#usedBytes = 0
    for (const [file, batches] of this.#unwritten)
      if (batches.length > 0) this.#writeLog(file, batches.splice(0))
  }
}

/** Some file systems have no direct writes. */
function openRing(path: string): number {
  const flags = constants.O_WRONLY | constants.O_DSYNC
  try {
    return openSync(path, flags | constants.O_DIRECT)
  } catch {
    return openSync(path, flags)
  }
}

function throwIf(error: Error | null): void {
  if (error !== null) throw error
}
