/**
 * Bounds the memory of all requests and responses of a node. A request takes a {@link Reservation}
 * before it allocates. It reserves all the memory that it needs in one step, which rules out
 * hold-and-wait deadlocks.
 *
 * Each kind of work has its own pool, so that it never queues behind another kind. Half of the
 * budget is divided into a guaranteed share for each pool. The pools borrow the other half, first
 * come, first served.
 */
import { assert } from '#foundation/base'

/** The fraction of the budget that is guaranteed to each pool. */
const GUARANTEED_FRACTIONS = {
  /** Produce requests, until they are answered. */
  produce: 1 / 8,
  /** Records for consumers, until they are sent. */
  fetch: 1 / 8,
  /** Frames and batches so large that a few of them would exhaust one of the other pools. */
  large: 1 / 16,
  /** Other requests of clients, until they are answered. */
  requests: 1 / 16,
  /**
   * Responses that list many partitions, groups or the like. The memory is reserved before the
   * response is built, and held until it is sent.
   */
  lists: 1 / 32,
  /** Other large responses without records, until they are sent. */
  responses: 1 / 32,
  /** Requests from other nodes, while their frames are being received. */
  nodes: 1 / 16,
} as const
/** The fraction of the budget from which all pools borrow. */
const SHARED_FRACTION = 1 / 2
/** A frame or batch larger than this fraction of the budget uses the `large` pool. */
const LARGE_THRESHOLD_FRACTION = 1 / 32

export type PoolName = keyof typeof GUARANTEED_FRACTIONS

export class MemoryBudget {
  readonly sizeBytesMax: number
  readonly pools: readonly MemoryPool[]
  readonly #byName: ReadonlyMap<string, MemoryPool>

  constructor(sizeBytesMax: number) {
    this.sizeBytesMax = sizeBytesMax
    const pools: MemoryPool[] = []
    const sharedPool = { freeBytes: sizeBytesMax * SHARED_FRACTION, pools }
    for (const [name, fraction] of Object.entries(GUARANTEED_FRACTIONS)) {
      pools.push(new MemoryPool(name as PoolName, sizeBytesMax * fraction, sharedPool))
    }
    this.pools = pools
    this.#byName = new Map(pools.map((pool) => [pool.name, pool]))
  }

  get usedBytes(): number {
    return this.pools.reduce((sum, { usedBytes }) => sum + usedBytes, 0)
  }

  /** Returns the named pool, or the `large` pool if `sizeBytes` is above its threshold. */
  pool(name: PoolName, sizeBytes = 0): MemoryPool {
    const isLarge = name !== 'nodes' && sizeBytes > this.sizeBytesMax * LARGE_THRESHOLD_FRACTION
    return this.#byName.get(isLarge ? 'large' : name) as MemoryPool
  }
}

/** The half of the budget that the pools borrow from. */
interface SharedPool {
  /** Negative if the pools have borrowed more than the shared pool holds. */
  freeBytes: number
  readonly pools: readonly MemoryPool[]
}

/** Grants reservations in FIFO order. */
export class MemoryPool {
  readonly name: PoolName
  readonly #guaranteedBytes: number
  readonly #sharedPool: SharedPool
  readonly #waiting = new Map<Reservation, { sizeBytes: number; onGranted: () => void }>()
  #usedBytes = 0

  constructor(name: PoolName, guaranteedBytes: number, sharedPool: SharedPool) {
    this.name = name
    this.#guaranteedBytes = guaranteedBytes
    this.#sharedPool = sharedPool
  }

  get usedBytes(): number {
    return this.#usedBytes
  }

  get hasWaiters(): boolean {
    return this.#waiting.size > 0
  }

  /** The bytes that can be reserved without waiting. Negative if the pool is overcommitted. */
  get freeBytes(): number {
    if (this.hasWaiters) return Math.min(0, this.#availableBytes)
    return this.#availableBytes
  }

  /** True if `sizeBytes` can be granted immediately from the pool's guaranteed share. */
  canGrantWithoutBorrowing(sizeBytes: number): boolean {
    return !this.hasWaiters && this.#usedBytes + sizeBytes <= this.#guaranteedBytes
  }

  /** A reservation of no bytes, for an owner that will {@link Reservation.resize} it. */
  emptyReservation(): Reservation {
    return new Reservation(this)
  }

  /**
   * Reserves `sizeBytes`. If the reservation must wait, `onGranted` is called later, synchronously
   * from the call that frees the memory. The callback must therefore only schedule work.
   */
  reserve(sizeBytes: number, onGranted: () => void): Reservation {
    const reservation = this.emptyReservation()
    if (!this.hasWaiters && this.#canGrant(sizeBytes)) reservation.resize(sizeBytes)
    else this.#waiting.set(reservation, { sizeBytes, onGranted })
    return reservation
  }

  /** Called by {@link Reservation}. True if it is still in the queue of waiters. */
  isWaiting(reservation: Reservation): boolean {
    return this.#waiting.has(reservation)
  }

  /** Called by {@link Reservation} to leave the queue of waiters. */
  cancel(reservation: Reservation): void {
    if (this.#waiting.delete(reservation)) this.#grantWaiters()
  }

  /**
   * Called by {@link Reservation} to account for reserved bytes, or for released bytes if negative.
   */
  adjustUsage(sizeBytes: number): void {
    const borrowedBefore = this.#borrowedBytes
    this.#usedBytes += sizeBytes
    assert(this.#usedBytes >= 0, 'The used bytes of a memory pool are never negative')
    const returnedBytes = borrowedBefore - this.#borrowedBytes
    this.#sharedPool.freeBytes += returnedBytes
    if (sizeBytes < 0) this.#grantWaiters()
    if (returnedBytes > 0) for (const pool of this.#sharedPool.pools) pool.#grantWaiters()
  }

  get #borrowedBytes(): number {
    return Math.max(0, this.#usedBytes - this.#guaranteedBytes)
  }

  get #availableBytes(): number {
    const guaranteedFreeBytes = this.#guaranteedBytes - this.#usedBytes
    const { freeBytes } = this.#sharedPool
    return guaranteedFreeBytes >= 0 ? guaranteedFreeBytes + Math.max(0, freeBytes) : freeBytes
  }

  /**
   * An unused pool grants any size, so that a request larger than the pool's guaranteed share
   * cannot starve.
   */
  #canGrant(sizeBytes: number): boolean {
    return this.#usedBytes === 0 || sizeBytes <= this.#availableBytes
  }

  #grantWaiters(): void {
    if (!this.hasWaiters) return
    for (const [reservation, { sizeBytes, onGranted }] of this.#waiting) {
      if (!this.#canGrant(sizeBytes)) return
      this.#waiting.delete(reservation)
      reservation.resize(sizeBytes)
      onGranted()
    }
  }
}

/** Bytes of a pool that one request or response holds, or waits for. */
export class Reservation {
  readonly pool: MemoryPool
  #sizeBytes = 0

  constructor(pool: MemoryPool) {
    this.pool = pool
  }

  /** 0 while the reservation waits. */
  get sizeBytes(): number {
    return this.#sizeBytes
  }

  get isWaiting(): boolean {
    return this.pool.isWaiting(this)
  }

  /** The reserved bytes if other reservations are waiting for the same pool, otherwise 0. */
  get bytesBlockingOthers(): number {
    return this.pool.hasWaiters ? this.#sizeBytes : 0
  }

  /**
   * Sets the reserved size. Never waits, so it may overcommit the pool. Use it only for memory that
   * is known to be free, or that is already allocated.
   */
  resize(sizeBytes: number): void {
    const deltaBytes = sizeBytes - this.#sizeBytes
    this.#sizeBytes = sizeBytes
    if (deltaBytes !== 0) this.pool.adjustUsage(deltaBytes)
  }

  /** Releases the memory, or cancels the wait for it. Idempotent. */
  release(): void {
    this.pool.cancel(this)
    this.resize(0)
  }
}
