import { POOLED_BYTES_MIN } from '../../base/index.ts'
import type { BufferPool } from '../../base/index.ts'
import type { CacheMemory } from '../../log/index.ts'
import type { Reservation, MemoryBudget, PoolName } from './memory-budget.ts'

/** A response of this size needs no reservation: the kernel usually takes it at once. */
export const FREE_RESPONSE_BYTES = 64 * 1024
/** Approximate memory used by one element of a response while that is built and encoded. */
export const RESPONSE_ELEMENT_BYTES = 400
/**
 * A response with at most this many elements needs no reservation, so it never waits behind long
 * ones.
 */
export const FREE_RESPONSE_ELEMENTS = 250
/** One response takes at most this part of the free memory, so that the next ones find some. */
const FREE_SHARE = 1 / 4

/** What a response's memory knows of its connection. */
export interface ResponseOwner {
  readonly budget: MemoryBudget
  readonly buffers: BufferPool
  /**
   * Responses to nodes are neither counted nor limited, because they free memory or keep the
   * cluster alive.
   */
  readonly isNode: boolean
}

/** The memory of one response, from the first read until the kernel has taken the last byte. */
export class ResponseMemory {
  /** The client has asked for a long wait, and the request keeps its reservation meanwhile. */
  isLongPoll = false
  /** The decompressed size of the request's batches, whichever thread decompressed them. */
  decompressedBytes = 0
  readonly #owner: ResponseOwner
  /** Null until it has records: most responses have none. */
  #buffers: Buffer[] | null = null
  #frame: Buffer | null = null
  /** For the records beyond {@link FREE_RESPONSE_BYTES}. */
  #records: Reservation | null = null
  /** For the rest of a long response. */
  #encoded: Reservation | null = null
  /** For a long list: first its estimated size, then its encoded one. */
  #list: Reservation | null = null
  /**
   * A handler keeps running after its client disconnects, so its reservation outlives the
   * connection.
   */
  #isBuilding = false
  #heldBytes = 0
  #endWait: (() => void) | null = null
  #isClosed = false

  constructor(owner: ResponseOwner) {
    this.#owner = owner
  }

  /** The pool for which {@link reserveBatch} or {@link reserveList} waits. */
  get awaitedPool(): PoolName | null {
    const reservation = this.#list ?? this.#records
    return reservation?.isWaiting === true ? reservation.pool.name : null
  }

  get isForNode(): boolean {
    return this.#owner.isNode
  }

  /** True once the connection has closed, so that nobody will read the response. */
  get isClosed(): boolean {
    return this.#isClosed
  }

  /** See {@link Reservation.contendedBytes}. */
  get contendedBytes(): number {
    return (
      (this.#records?.contendedBytes ?? 0) + ((this.#list ?? this.#encoded)?.contendedBytes ?? 0)
    )
  }

  /**
   * Reserves the memory in which a long list is built. Returns null if it is granted at once. The
   * promise also resolves when the connection closes. Call {@link endBuilding} in every case.
   */
  reserveList(sizeBytes: number): Promise<void> | null {
    if (this.#isClosed) return null
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#endWait = resolve
    this.#isBuilding = true
    this.#list = this.#owner.budget.pool('lists').take(sizeBytes, resolve)
    return this.#list.isWaiting ? promise : null
  }

  /** The list is encoded, or has failed. */
  endBuilding(): void {
    this.#isBuilding = false
    if (this.#isClosed) this.#release()
  }

  /**
   * Reserves memory for the next read, as far as it is free. Returns the most bytes that the read
   * may bring, which can be more or less than wanted. {@link hold} ends the reservation.
   */
  reserve(wantedBytes: number): number {
    if (this.#owner.isNode) return Infinity
    const neededBytes = this.#heldBytes + wantedBytes - FREE_RESPONSE_BYTES
    if (neededBytes > (this.#records?.sizeBytes ?? 0) && !this.#isClosed) {
      const reservation = (this.#records ??= this.#owner.budget.pool('fetch').open())
      const fairBytes = Math.floor(
        (reservation.sizeBytes + reservation.pool.freeBytes) * FREE_SHARE,
      )
      reservation.resize(Math.max(reservation.sizeBytes, Math.min(neededBytes, fairBytes)))
    }
    return Math.max(0, FREE_RESPONSE_BYTES + (this.#records?.sizeBytes ?? 0) - this.#heldBytes)
  }

  /**
   * Waits in line for the memory of a first batch that {@link reserve} had no room for. Also
   * resolves when the connection closes.
   */
  reserveBatch(sizeBytes: number): Promise<void> {
    this.#records?.release()
    if (this.#isClosed) return Promise.resolve()
    return new Promise((resolve) => {
      this.#endWait = resolve
      const neededBytes = Math.max(0, this.#heldBytes + sizeBytes - FREE_RESPONSE_BYTES)
      this.#records = this.#owner.budget.pool('fetch', sizeBytes).take(neededBytes, resolve)
      if (!this.#records.isWaiting) resolve()
    })
  }

  /** Takes ownership of what a read has brought, even if it is empty, and frees the rest of its reservation. */
  hold(records: Buffer): void {
    if (records.length > 0) (this.#buffers ??= []).push(records)
    this.#heldBytes += records.length
    if (!this.#isClosed) this.#records?.resize(Math.max(0, this.#heldBytes - FREE_RESPONSE_BYTES))
  }

  /**
   * Also reuses the request's frame after the response is sent. The frame has its own reservation.
   */
  holdFrame(frame: Buffer): void {
    if (frame.length >= POOLED_BYTES_MIN) this.#frame = frame
  }

  /** Counts the encoded response. Its size was not known before, so it may overdraw its pool. */
  countEncoded(sizeBytes: number): void {
    const neededBytes = sizeBytes - this.#heldBytes - FREE_RESPONSE_BYTES
    if (this.#list !== null) return this.#list.resize(Math.max(0, neededBytes))
    if (neededBytes <= 0 || this.#owner.isNode || this.#isClosed) return
    this.#encoded = this.#owner.budget.pool('responses').open()
    this.#encoded.resize(neededBytes)
  }

  /** Frees all memory and reuses the buffers: the response is sent, or will not contain them. */
  drop(): void {
    const pool = this.#owner.buffers
    if (this.#buffers !== null) for (const buffer of this.#buffers) pool.give(buffer)
    if (this.#frame !== null) pool.give(this.#frame)
    this.#buffers = this.#frame = null
    this.#heldBytes = 0
    this.#release()
  }

  /** The connection has closed. The buffers are not reused, because a write may still refer to them. */
  close(): void {
    this.#isClosed = true
    this.#release()
    this.#endWait?.()
  }

  #release(): void {
    this.#records?.release()
    this.#encoded?.release()
    this.#records = this.#encoded = null
    if (this.#isBuilding && this.#list?.isWaiting === false) return
    this.#list?.release()
    this.#list = null
  }
}

const BUDGET_SHARE = 1 / 16
const CACHE_BYTES_MAX = 16 * 1024 * 1024

/**
 * The memory of the read cache: a reservation on the `fetch` pool. It never waits, and does
 * not grow while a response waits.
 */
export function cacheMemoryOf(budget: MemoryBudget): CacheMemory {
  const reservation = budget.pool('fetch').open()
  return {
    sizeBytesMax: Math.min(CACHE_BYTES_MAX, budget.sizeBytesMax * BUDGET_SHARE),
    resize(sizeBytes) {
      if (sizeBytes - reservation.sizeBytes > Math.max(0, reservation.pool.freeBytes)) return false
      reservation.resize(sizeBytes)
      return true
    },
  }
}
