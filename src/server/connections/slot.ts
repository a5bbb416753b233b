import type { Reservation } from '../admission/memory-budget.ts'
import type { ResponseMemory } from '../admission/response-memory.ts'

/**
 * The order in which the requests of one connection take effect. Most handlers ignore it: they run
 * when all earlier requests have taken effect, and the next request waits for their response.
 *
 * Produce and RestoreAppend requests are pipelined. Their handler may prepare at once, but must
 * append only when it {@link isFirst}, and then calls {@link tookEffect}. It then waits for the disk
 * and the followers concurrently with the next requests. WriteShareGroupState also calls
 * {@link tookEffect} before it responds.
 */
export interface RequestOrder {
  /** All earlier requests have taken effect. */
  readonly isFirst: boolean
  /** Never resolves if an earlier request fails, because nothing may be appended behind that. */
  whenFirst(): Promise<void>
  /** Lets the next request take effect before this one is answered. */
  tookEffect(): void
}

/** A request from its start until its response is written. The order outlasts the connection. */
export class Slot implements RequestOrder {
  readonly apiKey: number
  /** For the frame and the decoded request. */
  readonly reservation: Reservation | null
  readonly memory: ResponseMemory
  /** Undefined until the request is answered; null if no response is due. */
  response: readonly Buffer[] | null | undefined
  isFirst: boolean
  #isDone = false
  /** The next request, if it has started before this one took effect. */
  #next: Slot | null = null
  #onFirst: (() => void) | null = null

  constructor(
    apiKey: number,
    reservation: Reservation | null,
    memory: ResponseMemory,
    previous?: Slot,
  ) {
    this.apiKey = apiKey
    this.reservation = reservation
    this.memory = memory
    this.isFirst = previous?.hasTakenEffect ?? true
    if (previous?.hasTakenEffect === false) previous.#next = this
  }

  /** True if this request and all earlier ones have taken effect. */
  get hasTakenEffect(): boolean {
    return this.isFirst && this.#isDone
  }

  whenFirst(): Promise<void> {
    return this.isFirst ? Promise.resolve() : new Promise((resolve) => (this.#onFirst = resolve))
  }

  tookEffect(): void {
    this.#isDone = true
    this.#passOn()
  }

  /** Frees the memory of a request whose response will not be written. */
  drop(): void {
    this.reservation?.release()
    this.memory.close()
  }

  #passOn(): void {
    const next = this.#next
    if (next === null || !this.hasTakenEffect) return
    this.#next = null
    next.isFirst = true
    next.#onFirst?.()
    next.#passOn()
  }
}
