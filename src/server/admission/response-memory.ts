import { POOLED_BYTES_MIN } from '../../base/index.ts'
import type { BufferPool } from '../../base/index.ts'
import type { CacheMemory } from '../../log/index.ts'
import type { Reservation, MemoryBudget, PoolName } from './memory-budget.ts'

/** A response of this size needs no reservation: the kernel usually takes it at once. */
export const UNRESERVED_RESPONSE_BYTES = 64 * 1024
/** Approximate memory used by one element of a response while that is built and encoded. */
export const RESPONSE_ELEMENT_BYTES = 400
/**
 * A response with at most this many elements needs no reservation, so it never waits behind long
 * ones.
 */
export const UNRESERVED_RESPONSE_ELEMENTS = 250
/** One response takes at most this part of the free memory, so that the next ones find some. */
const FREE_MEMORY_FRACTION_MAX = 1 / 4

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
  /** For the records beyond {@link UNRESERVED_RESPONSE_BYTES}. */
  #recordsReservation: Reservation | null = null
  /** For the rest of a long response. */
  #encodedReservation: Reservation | null = null
  /** For a long list: first its estimated size, then its encoded one. */
  #listReservation: Reservation | null = null
  /**
   * A handler keeps running after its client disconnects, so its reservation outlives the
   * connection.
   */
  #isBuilding = false
  #heldBytes = 0
  #resolveWait: (() => void) | null = null
  #isConnectionClosed = false

  constructor(owner: ResponseOwner) {
    this.#owner = owner
  }

  /** The pool for which {@link reserveFirstBatch} or {@link reserveList} waits. */
  get awaitedPool(): PoolName | null {
    const reservation = this.#listReservation ?? this.#recordsReservation
    return reservation?.isWaiting === true ? reservation.pool.name : null
  }

  get isForNode(): boolean {
    return this.#owner.isNode
  }

  /** True once the connection has closed, so that nobody will read the response. */
  get isConnectionClosed(): boolean {
    return this.#isConnectionClosed
  }

  /** See {@link Reservation.contendedBytes}. */
  get contendedBytes(): number {
    return (
      (this.#recordsReservation?.contendedBytes ?? 0) +
      ((this.#listReservation ?? this.#encodedReservation)?.contendedBytes ?? 0)
    )
  }

  /**
   * Reserves the memory in which a long list is built. Returns null if it is granted at once. The
   * promise also resolves when the connection closes. Call {@link endBuilding} in every case.
   */
  reserveList(sizeBytes: number): Promise<void> | null {
    if (this.#isConnectionClosed) return null
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#resolveWait = resolve
    this.#isBuilding = true
    this.#listReservation = this.#owner.budget.pool('lists').reserve(sizeBytes, resolve)
    return this.#listReservation.isWaiting ? promise : null
  }

  /** The list is encoded, or has failed. */
  endBuilding(): void {
    this.#isBuilding = false
    if (this.#isConnectionClosed) this.#release()
  }

  /**
   * Reserves memory for the next read, as far as it is free. Returns the most bytes that the read
   * may bring, which can be more or less than wanted. {@link holdRecords} ends the reservation.
   */
  reserveForRead(wantedBytes: number): number {
    if (this.#owner.isNode) return Infinity
    const neededBytes = this.#heldBytes + wantedBytes - UNRESERVED_RESPONSE_BYTES
    if (neededBytes > (this.#recordsReservation?.sizeBytes ?? 0) && !this.#isConnectionClosed) {
      const reservation = (this.#recordsReservation ??= this.#owner.budget
        .pool('fetch')
        .emptyReservation())
      const fairBytes = Math.floor(
        (reservation.sizeBytes + reservation.pool.freeBytes) * FREE_MEMORY_FRACTION_MAX,
      )
      reservation.resize(Math.max(reservation.sizeBytes, Math.min(neededBytes, fairBytes)))
    }
    return Math.max(
      0,
      UNRESERVED_RESPONSE_BYTES + (this.#recordsReservation?.sizeBytes ?? 0) - this.#heldBytes,
    )
  }

  /**
   * Waits in line for the memory of a first batch that {@link reserveForRead} had no room for. Also
   * resolves when the connection closes.
   */
  reserveFirstBatch(sizeBytes: number): Promise<void> {
    this.#recordsReservation?.release()
    if (this.#isConnectionClosed) return Promise.resolve()
    return new Promise((resolve) => {
      this.#resolveWait = resolve
      const neededBytes = Math.max(0, this.#heldBytes + sizeBytes - UNRESERVED_RESPONSE_BYTES)
      this.#recordsReservation = this.#owner.budget
        .pool('fetch', sizeBytes)
        .reserve(neededBytes, resolve)
      if (!this.#recordsReservation.isWaiting) resolve()
    })
  }

  /** Takes ownership of what a read has brought, even if it is empty, and frees the rest of its reservation. */
  holdRecords(records: Buffer): void {
    if (records.length > 0) (this.#buffers ??= []).push(records)
    this.#heldBytes += records.length
    if (!this.#isConnectionClosed)
      this.#recordsReservation?.resize(Math.max(0, this.#heldBytes - UNRESERVED_RESPONSE_BYTES))
  }

  /**
   * Also reuses the request's frame after the response is sent. The frame has its own reservation.
   */
  recycleFrameAfterSend(frame: Buffer): void {
    if (frame.length >= POOLED_BYTES_MIN) this.#frame = frame
  }

  /** Counts the encoded response. Its size was not known before, so it may overdraw its pool. */
  accountEncodedSize(sizeBytes: number): void {
    const neededBytes = sizeBytes - this.#heldBytes - UNRESERVED_RESPONSE_BYTES
    if (this.#listReservation !== null)
      return this.#listReservation.resize(Math.max(0, neededBytes))
    if (neededBytes <= 0 || this.#owner.isNode || this.#isConnectionClosed) return
    this.#encodedReservation = this.#owner.budget.pool('responses').emptyReservation()
    this.#encodedReservation.resize(neededBytes)
  }

  /** Frees all memory and reuses the buffers: the response is sent, or will not contain them. */
  releaseAndRecycle(): void {
    const pool = this.#owner.buffers
    if (this.#buffers !== null) for (const buffer of this.#buffers) pool.give(buffer)
    if (this.#frame !== null) pool.give(this.#frame)
    this.#buffers = this.#frame = null
    this.#heldBytes = 0
    this.#release()
  }

  /** The connection has closed. The buffers are not reused, because a write may still refer to them. */
  close(): void {
    this.#isConnectionClosed = true
    this.#release()
    this.#resolveWait?.()
  }

  #release(): void {
    this.#recordsReservation?.release()
    this.#encodedReservation?.release()
    this.#recordsReservation = this.#encodedReservation = null
    if (this.#isBuilding && this.#listReservation?.isWaiting === false) return
    this.#listReservation?.release()
    this.#listReservation = null
  }
}

const CACHE_BUDGET_FRACTION = 1 / 16
const CACHE_BYTES_MAX = 16 * 1024 * 1024

/**
 * The memory of the read cache: a reservation on the `fetch` pool. It never waits, and does
 * not grow while a response waits.
 */
export function readCacheMemoryOf(budget: MemoryBudget): CacheMemory {
  const reservation = budget.pool('fetch').emptyReservation()
  return {
    sizeBytesMax: Math.min(CACHE_BYTES_MAX, budget.sizeBytesMax * CACHE_BUDGET_FRACTION),
    resize(sizeBytes) {
      if (sizeBytes - reservation.sizeBytes > Math.max(0, reservation.pool.freeBytes)) return false
      reservation.resize(sizeBytes)
      return true
    },
  }
}
