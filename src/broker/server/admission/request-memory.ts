/** Decides, frame by frame, when a connection gets the memory for its next request. */
import { isProduceOrRestore } from '../quotas/throttle.ts'
import type { Reservation, MemoryBudget, MemoryPool, PoolName } from './memory-budget.ts'

/**
 * A request up to this size needs no reservation, so heartbeats and offset commits never wait for
 * memory behind Produce requests.
 */
export const UNRESERVED_REQUEST_BYTES = 16 * 1024
/** Approximate memory used by one decoded element of a request. */
export const DECODED_ELEMENT_BYTES = 200
/**
 * The encoded size of one partition in a Fetch, which is the typical array element of a large
 * request.
 */
const ENCODED_ELEMENT_BYTES = 16
/** The memory of a request at the decoder's limit of 50,000 elements. */
const DECODED_BYTES_MAX = 10_000_000

/** The request that a connection will start next. Its frame may still be arriving. */
export interface NextRequest {
  readonly apiKey: number
  readonly sizeBytes: number
  /** The sender is another broker or a controller. */
  readonly isInterNode: boolean
  /** The connection has no other request in flight. */
  readonly isOnlyInFlight: boolean
}

export class RequestMemory {
  readonly #budget: MemoryBudget
  readonly #onGranted: () => void
  /** The reservation of the next request. */
  #reservation: Reservation | null = null
  /**
   * A zero-byte reservation that waits in the `responses` pool while unsent responses overcommit
   * that pool. It serves only to get a callback when memory is free again.
   */
  #responsesPoolWaiter: Reservation | null = null

  /** @param onGranted called when the connection should retry {@link tryAdmit} */
  constructor(budget: MemoryBudget, onGranted: () => void) {
    this.#budget = budget
    this.#onGranted = onGranted
  }

  /** The pool for which the next request waits. */
  get awaitedPool(): PoolName | null {
    return (
      [this.#reservation, this.#responsesPoolWaiter].find((reservation) => reservation?.isWaiting)
        ?.pool.name ?? null
    )
  }

  /** The size of the next request's reservation if its pool has waiters, otherwise 0. */
  get bytesBlockingOthers(): number {
    return this.#reservation?.bytesBlockingOthers ?? 0
  }

  /**
   * Returns true if the rest of the frame may be read and the request may start. Otherwise retry
   * when `onGranted` is called, or when an earlier request completes.
   */
  tryAdmit(next: NextRequest): boolean {
    const { apiKey, sizeBytes, isInterNode, isOnlyInFlight } = next
    const isProduce = isProduceOrRestore(apiKey)
    if (!isInterNode && !isProduce && !this.#hasResponseMemory()) return false
    if (this.#reservation !== null) return !this.#reservation.isWaiting
    const costBytes =
      isProduce || isInterNode ? sizeBytes : sizeBytes + estimateDecodedBytes(sizeBytes)
    const isPipelined = isProduce && !isOnlyInFlight
    if (costBytes <= UNRESERVED_REQUEST_BYTES && !isPipelined) return true
    const pool = this.#poolOf(next)
    // Under memory pressure each producer is limited to one request in flight, as in Kafka.
    // Pipelining more would only lengthen the queues. A pool is under pressure when it has waiters,
    // or would have to borrow memory beyond its guaranteed share of the budget.
    if (isPipelined && !pool.canGrantWithoutBorrowing(costBytes)) return false
    this.#reservation = pool.reserve(costBytes, this.#onGranted)
    return !this.#reservation.isWaiting
  }

  /**
   * Call when the admitted request starts. Returns its reservation, if any, which the caller must
   * release.
   */
  takeReservation(): Reservation | null {
    const reservation = this.#reservation
    this.#reservation = null
    if (reservation?.pool.name !== 'nodes') return reservation
    // Release at once: an inter-node request may be a long poll, and must not hold memory that a
    // KRaft Vote request needs.
    reservation.release()
    return null
  }

  close(): void {
    this.#reservation?.release()
    this.#responsesPoolWaiter?.release()
    this.#reservation = this.#responsesPoolWaiter = null
  }

  #poolOf({ apiKey, sizeBytes, isInterNode }: NextRequest): MemoryPool {
    if (isInterNode) return this.#budget.pool('nodes')
    return this.#budget.pool(isProduceOrRestore(apiKey) ? 'produce' : 'requests', sizeBytes)
  }

  /**
   * Any request may have a large response, so no request starts while the `responses` pool is
   * overcommitted.
   */
  #hasResponseMemory(): boolean {
    if (this.#responsesPoolWaiter?.isWaiting === true) return false
    const pool = this.#budget.pool('responses')
    this.#responsesPoolWaiter = pool.freeBytes < 0 ? pool.reserve(0, this.#onGranted) : null
    return this.#responsesPoolWaiter?.isWaiting !== true
  }
}

/** Estimates the heap memory that a frame will take once it is decoded. */
function estimateDecodedBytes(frameBytes: number): number {
  const elementCount = Math.floor(frameBytes / ENCODED_ELEMENT_BYTES)
  return Math.min(elementCount * DECODED_ELEMENT_BYTES, DECODED_BYTES_MAX)
}
