const FIRST_MS = 20

/** Exponential backoff: doubles the delay between attempts, up to a limit. Pure. */
export class Backoff {
  #nextMs = FIRST_MS

  /** @param msMax the longest delay to return */
  next(msMax: number): number {
    const delayMs = Math.min(this.#nextMs, msMax)
    this.#nextMs = Math.min(this.#nextMs * 2, Math.max(msMax, FIRST_MS))
    return delayMs
  }

  reset(): void {
    this.#nextMs = FIRST_MS
  }
}
