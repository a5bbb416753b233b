/**
 * Lets a sender of AppendAtEnd reserve the end of a log. Without reservations, the sender that is
 * nearest to the leader would win every race to append. So a sender that keeps losing may reserve
 * the end. The batches of other senders then wait, in their order, until that sender has tried
 * again.
 */
import type { Clock } from '#foundation/io'

/** Enough to read what has won, and to decide again. A holder may also never come back. */
const HOLD_MS = 500

export class Reservation {
  #held: { readonly holderId: number; readonly ended: Promise<void>; end(): void } | null = null

  /** Null if the sender may append now, which ends its own reservation. Otherwise when to ask again. */
  admit(senderId: number): Promise<void> | null {
    if (this.#held?.holderId === senderId) this.#held.end()
    return this.#held?.ended ?? null
  }

  /** Call it only for a sender that was just admitted. */
  hold(holderId: number, clock: Clock): void {
    const { promise: ended, resolve } = Promise.withResolvers<void>()
    const end = (): void => {
      timer.cancel()
      this.#held = null
      resolve()
    }
    const timer = clock.after(HOLD_MS, end)
    this.#held = { holderId, ended, end }
  }
}
