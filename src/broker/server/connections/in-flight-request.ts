/** The state of a request in flight, and the ordering of pipelined requests on one connection. */
import type { Reservation } from '../admission/memory-budget.ts'
import type { ResponseMemory } from '../admission/response-memory.ts'

/**
 * Enforces that the requests of one connection are applied in the order in which they arrived. Most
 * handlers need not use it: they run when all earlier requests have been applied, and the next
 * request waits for their response.
 *
 * Produce requests are pipelined, and so is RestoreAppend, our private API for restoring a backup.
 * Their handler may validate at once, but must append only when {@link isHeadOfLine} is true, and
 * then call {@link allowNextRequest}. It then waits for the fsync and for replication concurrently with
 * later requests. WriteShareGroupState and AppendAtEnd also call it before they respond.
 */
export interface RequestOrder {
  /** True if all earlier requests on the connection have been applied. */
  readonly isHeadOfLine: boolean
  /**
   * Never resolves if an earlier request fails, because no later request may append after that
   * failure.
   */
  waitUntilHeadOfLine(): Promise<void>
  /** Lets the next request be applied before the response to this one is sent. */
  allowNextRequest(): void
}

/**
 * A request from its start until its response is written. The ordering still holds after the
 * connection has closed.
 */
export class InFlightRequest implements RequestOrder {
  readonly apiKey: number
  /** The memory reserved for the frame and the decoded request. */
  readonly reservation: Reservation | null
  readonly memory: ResponseMemory
  /**
   * The encoded response. Undefined until the handler completes, and null if there is none
   * (acks=0).
   */
  response: readonly Buffer[] | null | undefined
  isHeadOfLine: boolean
  #isApplied = false
  /** The next request, if it started before this one was applied. */
  #next: InFlightRequest | null = null
  #onHeadOfLine: (() => void) | null = null

  constructor(
    apiKey: number,
    reservation: Reservation | null,
    memory: ResponseMemory,
    previous?: InFlightRequest,
  ) {
    this.apiKey = apiKey
    this.reservation = reservation
    this.memory = memory
    this.isHeadOfLine = previous?.isAppliedWithPredecessors ?? true
    if (previous?.isAppliedWithPredecessors === false) previous.#next = this
  }

  /** True if this request and all earlier ones have been applied. */
  get isAppliedWithPredecessors(): boolean {
    return this.isHeadOfLine && this.#isApplied
  }

  waitUntilHeadOfLine(): Promise<void> {
    return this.isHeadOfLine
      ? Promise.resolve()
      : new Promise((resolve) => (this.#onHeadOfLine = resolve))
  }

  allowNextRequest(): void {
    this.#isApplied = true
    this.#unblockNext()
  }

  /** Frees the memory of a request whose response will not be written. */
  discard(): void {
    this.reservation?.release()
    this.memory.close()
  }

  #unblockNext(): void {
    const next = this.#next
    if (next === null || !this.isAppliedWithPredecessors) return
    this.#next = null
    next.isHeadOfLine = true
    next.#onHeadOfLine?.()
    next.#unblockNext()
  }
}
