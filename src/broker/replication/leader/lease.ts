/**
 * Determines whether this node is still the leader of a partition. An isolated leader learns late
 * that it was replaced. Until then it cannot commit records, but it could serve stale state from
 * memory. There are two defences:
 *
 * - A confirmation proves the leadership. Only an ISR member can be elected, so no other leader
 *   existed at a given time if all members fetched from this leader afterwards. It costs one round
 *   trip, and needs no controller (like Raft's ReadIndex: Ongaro's thesis, section 6.4).
 * - The lease costs no extra request, and bounds how long a replaced leader keeps serving. The
 *   followers' fetches and the controller's responses renew it.
 */
import type { Clock } from '#foundation/io'
import type { LeaderState } from './leader-state.ts'

export interface LeaseEnv {
  readonly clock: Clock
  /** How long a lease lasts after its renewal. See `Timing.leaseMs`. */
  readonly leaseMs: number
  /**
   * When this broker sent the last heartbeat whose response said that it is not fenced, or when its
   * last fetch of the metadata was answered, if that is earlier.
   */
  lastControllerContactMs(): number
}

/**
 * True if the controller has confirmed within `leaseMs` that this broker is unfenced, and has sent
 * it the metadata. The leases of all partitions that this broker leads are then valid.
 */
export function hasControllerLease(env: LeaseEnv): boolean {
  return env.lastControllerContactMs() >= oldestValidRenewalMs(env)
}

function oldestValidRenewalMs(env: LeaseEnv): number {
  return env.clock.monotonicMs() - env.leaseMs
}

interface PendingConfirmation {
  readonly requestedMs: number
  readonly complete: (isConfirmed: boolean) => void
}

/** One instance per leader epoch. */
export class LeaderLease {
  readonly #state: LeaderState
  readonly #env: LeaseEnv
  readonly #wakeFollowerFetches: () => void
  /** Oldest first. Allocated on demand, because most partitions never need a confirmation. */
  #pendingConfirmations: Set<PendingConfirmation> | null = null
  #isClosed = false

  /** @param wakeFollowerFetches completes the followers' delayed fetches */
  constructor(state: LeaderState, env: LeaseEnv, wakeFollowerFetches: () => void) {
    this.#state = state
    this.#env = env
    this.#wakeFollowerFetches = wakeFollowerFetches
  }

  /**
   * True if the lease has expired, so that another node may have become leader. Only compares
   * timestamps, and sends no request.
   */
  get isExpired(): boolean {
    const state = this.#state
    const env = this.#env
    if (hasControllerLease(env)) return false
    // Below min.insync.replicas, replicas outside the ISR may be elected too (KIP-966).
    return state.isUnderMinIsr || state.leadershipConfirmedMs < oldestValidRenewalMs(env)
  }

  /** True while a confirmation waits for the followers. */
  get hasPendingConfirmation(): boolean {
    return this.#pendingConfirmations !== null && this.#pendingConfirmations.size > 0
  }

  /**
   * Resolves with true once it is certain that this node was the leader at the time of the call,
   * and with false if its role ends or `waitMsMax` passes first. Returns synchronously if no wait
   * is needed.
   */
  confirmLeadership(waitMsMax: number): boolean | Promise<boolean> {
    if (this.#isClosed || this.isExpired) return false
    if (this.#state.leadershipConfirmedMs === Infinity) return true
    const { clock } = this.#env
    return new Promise((resolve) => {
      const complete = (isConfirmed: boolean): void => {
        timer.cancel()
        this.#pendingConfirmations?.delete(confirmation)
        resolve(isConfirmed)
      }
      const timer = clock.after(waitMsMax, () => complete(false))
      const confirmation = { requestedMs: clock.monotonicMs(), complete }
      this.#pendingConfirmations ??= new Set()
      this.#pendingConfirmations.add(confirmation)
      this.#state.requestConfirmation(confirmation.requestedMs)
      this.#wakeFollowerFetches()
    })
  }

  /**
   * Completes the pending confirmations that every ISR member has answered with a new fetch. Call
   * it after a follower's fetch, and after an ISR change.
   */
  completeConfirmations(): void {
    if (this.#pendingConfirmations === null || this.#pendingConfirmations.size === 0) return
    const { leadershipConfirmedMs } = this.#state
    for (const { requestedMs, complete } of this.#pendingConfirmations) {
      if (requestedMs > leadershipConfirmedMs) return
      complete(true)
    }
  }

  close(): void {
    this.#isClosed = true
    for (const { complete } of this.#pendingConfirmations ?? []) complete(false)
  }
}

/** Bounds the number of tracked producers, because clients can send arbitrary producer ids. */
const PRODUCERS_MAX = 1_000

/**
 * Decides when a leader may report a gap in a producer's sequence numbers
 * (OUT_OF_ORDER_SEQUENCE_NUMBER). If this leader has been replaced, the new leader may have the
 * missing batches, and a producer with stale metadata would wrongly be told that its records are
 * lost. So the leader reports a gap only after every replica that could replace it has fetched
 * again. One instance per leader epoch.
 */
export class UnconfirmedSequenceGaps {
  /** When each producer's gap was first seen, by producer id. */
  readonly #firstSeenMs = new Map<number, number>()

  /**
   * Returns true if the gap may be reported, and false if the producer should refresh its metadata
   * and resend the batch.
   *
   * @param leadershipConfirmedMs the latest time at which this node is known to have been the only
   *   leader; Infinity if no other replica can be elected
   */
  isGapConfirmed(producerId: number, nowMs: number, leadershipConfirmedMs: number): boolean {
    const firstSeenMs = this.#firstSeenMs.get(producerId) ?? nowMs
    if (leadershipConfirmedMs > firstSeenMs) {
      this.#firstSeenMs.delete(producerId)
      return true
    }
    this.#firstSeenMs.set(producerId, firstSeenMs)
    for (const oldest of this.#firstSeenMs.keys()) {
      if (this.#firstSeenMs.size <= PRODUCERS_MAX) break
      this.#firstSeenMs.delete(oldest)
    }
    return false
  }

  /** Call this when the log appends a batch from the producer. A later gap starts a new wait. */
  clear(producerId: number): void {
    this.#firstSeenMs.delete(producerId)
  }
}
