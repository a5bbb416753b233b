/** Types of the faults that a simulated object store can inject, and a preset that mixes them. */

/** Chances per request, from 0 to 1. What is absent does not happen. */
export interface StoreFaults {
  /** The way to the store takes up to this time, and so does the way back. */
  readonly delayMsMax?: number
  /** The request stalls for up to `stallMsMax` before its effect. */
  readonly stallChance?: number
  /** Default: 30 s. Also how long a late effect may take. */
  readonly stallMsMax?: number
  readonly failChance?: number
  readonly lostAnswerChance?: number
  readonly lateEffectChance?: number
  /** Default: 1,000. */
  readonly pageSizeMax?: number
  /** A page has fewer objects than it could, maybe none. */
  readonly shortPageChance?: number
}

/** Some of everything. A caller that retries gets through. */
export const ROUGH_STORE: StoreFaults = {
  delayMsMax: 50,
  stallChance: 0.005,
  stallMsMax: 10_000,
  failChance: 0.04,
  lostAnswerChance: 0.04,
  lateEffectChance: 0.02,
  pageSizeMax: 7,
  shortPageChance: 0.3,
}

/**
 * Each makes the call reject with UNAVAILABLE.
 *
 * - `fail`: it has no effect.
 * - `lost-answer`: it has had its effect.
 * - `late-effect`: it will have its effect.
 */
export type StoreFault = 'fail' | 'lost-answer' | 'late-effect'

/**
 * - `down`, `denied`, `missing`: every call rejects, with UNAVAILABLE, DENIED or NO_STORE.
 * - `read-only`: `put` and `delete` reject with DENIED.
 * - `unmounted`: the store is an empty folder, in which `a/b` can be written, but not yet `a/b/c`.
 */
export type StoreCondition = 'up' | 'down' | 'denied' | 'missing' | 'read-only' | 'unmounted'

export interface StoreRequest {
  /** `folders()` is a `list` of ''. */
  readonly operation: 'put' | 'get' | 'list' | 'delete'
  readonly key: string
  /** The name of the handle that sent it. */
  readonly sender: string
}
