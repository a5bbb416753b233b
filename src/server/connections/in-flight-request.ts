import type { Reservation } from '../admission/memory-budget.ts'
import type { ResponseMemory } from '../admission/response-memory.ts'

/**
 * The order in which the requests of one connection take effect. Most handlers ignore it: they run
 * when all earlier requests have taken effect, and the next request waits for their response.
 *
 * Produce and RestoreAppend requests are pipelined. Their handler may prepare at once, but must
 * append only when it {@link isHeadOfLine}, and then calls {@link markApplied}. It then waits for the disk
 * and the followers concurrently with the next requests. WriteShareGroupState also calls
 * {@link markApplied} before it responds.
 */
export interface RequestOrder {
  /** All earlier requests have taken effect. */
  readonly isHeadOfLine: boolean
  /** Never resolves if an earlier request fails, because nothing may be appended behind that. */
  waitUntilHeadOfLine(): Promise<void>
  /** Lets the next request take effect before this one is answered. */
  markApplied(): void
}

/** A request from its start until its response is written. The order outlasts the connection. */
export class InFlightRequest implements RequestOrder {
  readonly apiKey: number
  /** For the frame and the decoded request. */
  readonly reservation: Reservation | null
  readonly memory: ResponseMemory
  /** Undefined until the request is answered; null if no response is due. */
  response: readonly Buffer[] | null | undefined
  isHeadOfLine: boolean
  #isApplied = false
  /** The next request, if it has started before this one took effect. */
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
    this.isHeadOfLine = previous?.isAppliedInOrder ?? true
    if (previous?.isAppliedInOrder === false) previous.#next = this
  }

  /** True if this request and all earlier ones have taken effect. */
  get isAppliedInOrder(): boolean {
    return this.isHeadOfLine && this.#isApplied
  }

  waitUntilHeadOfLine(): Promise<void> {
    return this.isHeadOfLine
      ? Promise.resolve()
      : new Promise((resolve) => (this.#onHeadOfLine = resolve))
  }

  markApplied(): void {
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
    if (next === null || !this.isAppliedInOrder) return
    this.#next = null
    next.isHeadOfLine = true
    next.#onHeadOfLine?.()
    next.#unblockNext()
  }
}
