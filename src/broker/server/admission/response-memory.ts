/** Accounts for the memory of responses, and of the read cache, in the node's memory budget. */
import { POOLED_BYTES_MIN } from '#foundation/base'
import type { BufferPool } from '#foundation/base'
import type { CacheMemory } from '#storage/log'
import type { Reservation, MemoryBudget, PoolName } from './memory-budget.ts'

/**
 * A response up to this size needs no reservation: it usually fits into the socket's send buffer.
 */
export const UNRESERVED_RESPONSE_BYTES = 64 * 1024
/**
 * Approximate memory per array element, such as a partition, while a response is built and encoded.
 */
export const RESPONSE_ELEMENT_BYTES = 400
/**
 * A response with at most this many elements needs no reservation, so it never waits behind large
 * responses.
 */
export const UNRESERVED_RESPONSE_ELEMENTS = 250
/**
 * One response reserves at most this fraction of the free memory, so that later responses also get
 * some.
 */
const FREE_MEMORY_FRACTION_MAX = 1 / 4

/** The connection to which a response belongs. */
export interface ResponseOwner {
  readonly budget: MemoryBudget
  readonly buffers: BufferPool
  /**
   * True if the peer is another node of the cluster: a follower, or any peer on a controller
   * listener. Responses to such peers are neither accounted nor limited, because replication frees
   * memory, and votes and heartbeats keep the cluster available.
   */
  readonly isInterNode: boolean
}

/**
 * The memory of one response, from the first log read until its last byte is written to the socket.
 */
export class ResponseMemory {
  /** True if the request is a long poll, which keeps its reservation while it waits. */
  isLongPoll = false
  /** The decompressed size of the request's batches, whichever thread decompressed them. */
  decompressedBytes = 0
  /** Set by {@link accountEncodedSize}. */
  encodedBytes = 0
  readonly #owner: ResponseOwner
  /**
   * The buffers that hold the response's records. Allocated lazily, because most responses have
   * none.
   */
  #buffers: Buffer[] | null = null
  #frame: Buffer | null = null
  /** Covers the bytes of records in excess of {@link UNRESERVED_RESPONSE_BYTES}. */
  #recordsReservation: Reservation | null = null
  /** Covers the encoded bytes of a large response other than its records. */
  #encodedReservation: Reservation | null = null
  /**
   * Covers a large response, one with many array elements: first its estimated size, then its
   * encoded size. It comes from the `lists` pool, which is dedicated to such responses.
   */
  #largeResponseReservation: Reservation | null = null
  /**
   * True from {@link reserveForLargeResponse} until {@link endResponseBuild}. A handler keeps
   * running after its client disconnects, so that reservation, once granted, must outlive the
   * connection.
   */
  #isBuilding = false
  #heldRecordBytes = 0
  #resolveWait: (() => void) | null = null
  #isConnectionClosed = false

  constructor(owner: ResponseOwner) {
    this.#owner = owner
  }

  /** The pool for which {@link reserveFirstBatch} or {@link reserveForLargeResponse} waits. */
  get awaitedPool(): PoolName | null {
    const reservation = this.#largeResponseReservation ?? this.#recordsReservation
    return reservation?.isWaiting === true ? reservation.pool.name : null
  }

  get isInterNode(): boolean {
    return this.#owner.isInterNode
  }

  /** True once the connection has closed, so that nobody will read the response. */
  get isConnectionClosed(): boolean {
    return this.#isConnectionClosed
  }

  /** The bytes that this response has reserved in pools for which others are waiting. */
  get bytesBlockingOthers(): number {
    return (
      (this.#recordsReservation?.bytesBlockingOthers ?? 0) +
      ((this.#largeResponseReservation ?? this.#encodedReservation)?.bytesBlockingOthers ?? 0)
    )
  }

  /**
   * Calls `stop` when nobody will read the response, or at once if that is so already. A request
   * waits for one thing at a time, so this replaces any earlier callback.
   */
  whenClosed(stop: () => void): void {
    if (this.#isConnectionClosed) stop()
    else this.#resolveWait = stop
  }

  /**
   * Reserves the memory for building a response with many array elements. Returns null if the
   * memory is granted immediately, and otherwise a promise that resolves when it is granted or the
   * connection closes. Always call {@link endResponseBuild} afterwards.
   */
  reserveForLargeResponse(sizeBytes: number): Promise<void> | null {
    if (this.#isConnectionClosed) return null
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#resolveWait = resolve
    this.#isBuilding = true
    this.#largeResponseReservation = this.#owner.budget.pool('lists').reserve(sizeBytes, resolve)
    return this.#largeResponseReservation.isWaiting ? promise : null
  }

  /** Call when the response has been encoded, or its handler has failed. */
  endResponseBuild(): void {
    this.#isBuilding = false
    if (this.#isConnectionClosed) this.#release()
  }

  /**
   * Reserves memory for the next log read, without waiting. Returns the maximum size of that read,
   * which can be more or less than `wantedBytes`. {@link holdRecords} releases the unused part.
   */
  reserveForRead(wantedBytes: number): number {
    if (this.#owner.isInterNode) return Infinity
    const neededBytes = this.#heldRecordBytes + wantedBytes - UNRESERVED_RESPONSE_BYTES
    if (neededBytes > (this.#recordsReservation?.sizeBytes ?? 0) && !this.#isConnectionClosed) {
      const reservation = (this.#recordsReservation ??= this.#owner.budget
        .pool('fetch')
        .emptyReservation())
      const fairShareBytes = Math.floor(
        (reservation.sizeBytes + reservation.pool.freeBytes) * FREE_MEMORY_FRACTION_MAX,
      )
      reservation.resize(Math.max(reservation.sizeBytes, Math.min(neededBytes, fairShareBytes)))
    }
    return Math.max(
      0,
      UNRESERVED_RESPONSE_BYTES +
        (this.#recordsReservation?.sizeBytes ?? 0) -
        this.#heldRecordBytes,
    )
  }

  /**
   * Waits for memory for the first record batch of a Fetch response, if that batch is larger than
   * what {@link reserveForRead} granted. A Fetch must return it whatever its size (KIP-74). Also
   * resolves when the connection closes.
   */
  reserveFirstBatch(sizeBytes: number): Promise<void> {
    this.#recordsReservation?.release()
    if (this.#isConnectionClosed) return Promise.resolve()
    return new Promise((resolve) => {
      this.#resolveWait = resolve
      const neededBytes = Math.max(0, this.#heldRecordBytes + sizeBytes - UNRESERVED_RESPONSE_BYTES)
      this.#recordsReservation = this.#owner.budget
        .pool('fetch', sizeBytes)
        .reserve(neededBytes, resolve)
      if (!this.#recordsReservation.isWaiting) resolve()
    })
  }

  /**
   * Takes ownership of the records that a log read returned, even if there are none, and shrinks
   * the reservation to their size.
   */
  holdRecords(records: Buffer): void {
    if (records.length > 0) (this.#buffers ??= []).push(records)
    this.#heldRecordBytes += records.length
    if (!this.#isConnectionClosed)
      this.#recordsReservation?.resize(
        Math.max(0, this.#heldRecordBytes - UNRESERVED_RESPONSE_BYTES),
      )
  }

  /**
   * Returns the request's frame to the buffer pool after the response is sent. The frame is covered
   * by the request's own reservation.
   */
  recycleFrameAfterSend(frame: Buffer): void {
    if (frame.length >= POOLED_BYTES_MIN) this.#frame = frame
  }

  /**
   * Accounts for the encoded response. Its size was not known in advance, so this may overcommit
   * the pool.
   */
  accountEncodedSize(sizeBytes: number): void {
    this.encodedBytes = sizeBytes
    const neededBytes = sizeBytes - this.#heldRecordBytes - UNRESERVED_RESPONSE_BYTES
    if (this.#largeResponseReservation !== null)
      return this.#largeResponseReservation.resize(Math.max(0, neededBytes))
    if (neededBytes <= 0 || this.#owner.isInterNode || this.#isConnectionClosed) return
    this.#encodedReservation = this.#owner.budget.pool('responses').emptyReservation()
    this.#encodedReservation.resize(neededBytes)
  }

  /**
   * Releases all reservations and returns the buffers to the pool. Call it when the response has
   * been sent, or when the records read so far are discarded.
   */
  releaseAndRecycle(): void {
    const pool = this.#owner.buffers
    if (this.#buffers !== null) for (const buffer of this.#buffers) pool.release(buffer)
    if (this.#frame !== null) pool.release(this.#frame)
    this.#buffers = this.#frame = null
    this.#heldRecordBytes = 0
    this.#release()
  }

  /**
   * Call when the connection has closed. The buffers are not recycled, because a pending socket
   * write may still refer to them.
   */
  close(): void {
    this.#isConnectionClosed = true
    this.#release()
    this.#resolveWait?.()
  }

  #release(): void {
    this.#recordsReservation?.release()
    this.#encodedReservation?.release()
    this.#recordsReservation = this.#encodedReservation = null
    if (this.#isBuilding && this.#largeResponseReservation?.isWaiting === false) return
    this.#largeResponseReservation?.release()
    this.#largeResponseReservation = null
  }
}

const CACHE_BUDGET_FRACTION = 1 / 16
const CACHE_BYTES_MAX = 16 * 1024 * 1024

/**
 * Accounts for the broker's cache of recently appended and read records, as one reservation in the
 * `fetch` pool. The cache never waits for memory, and cannot grow while a response is waiting for
 * that pool.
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
