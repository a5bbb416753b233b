import { INT32_MAX } from './int64.ts'

/**
 * A token bucket that can go into debt. So a request that is larger than the whole bucket is still
 * served, and its sender waits afterwards.
 */
export class TokenBucket {
  tokens: number
  #perSecond = 1
  #filledAtMs: number

  constructor(tokens: number, nowMs: number) {
    this.tokens = tokens
    this.#filledAtMs = nowMs
  }

  get perSecond(): number {
    return this.#perSecond
  }

  /** Whole milliseconds from the last refill until the debt is paid. Fits `throttle_time_ms`. */
  get requiredDelayMs(): number {
    if (this.tokens >= 0) return 0
    return Math.min(Math.ceil((-this.tokens / this.#perSecond) * 1000), INT32_MAX)
  }

  /** Adds the tokens earned since the last refill. The bucket holds those of `burstSeconds`. */
  refill(perSecond: number, burstSeconds: number, nowMs: number): void {
    const earned = (perSecond * (nowMs - this.#filledAtMs)) / 1000
    this.tokens = Math.min(this.tokens + earned, perSecond * burstSeconds)
    this.#perSecond = perSecond
    this.#filledAtMs = nowMs
  }
}
