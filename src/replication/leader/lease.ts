/**
 * Tells whether this node still leads a partition. A leader that is cut off learns late that it was
 * replaced. Until then its records cannot be committed, but nothing stops it from serving stale
 * state from memory. There are two defences:
 *
 * - A confirmation proves the leadership. Only a member of the ISR can take over, so nobody had
 *   done that at a given time if all members fetched from this leader afterwards. It costs one
 *   round trip, and needs no controller (like Raft's ReadIndex: Ongaro's thesis, section 6.4).
 * - The lease costs no request, and limits how long a replaced leader keeps serving. The followers'
 *   fetches and the controller's heartbeat responses renew it. A leader whose lease has expired is
 *   "in doubt".
 */
import type { Clock } from '../../io/index.ts'
import type { LeaderState } from './leader-state.ts'

export interface LeaseEnv {
  readonly clock: Clock
  /** See `Timing.leaseMs`. */
  readonly leaseMs: number
  /** When this broker sent the last heartbeat to which the controller answered "not fenced". */
  lastUnfencedHeartbeatMs(): number
}

/** True if the controller has lately said that this broker is unfenced. No leader is in doubt then. */
export function hasControllerLease(env: LeaseEnv): boolean {
  return env.lastUnfencedHeartbeatMs() >= oldestValidRenewalMs(env)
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
  #pending: Set<PendingConfirmation> | null = null
  #isClosed = false

  /** @param wakeFollowerFetches answers the fetches of followers that wait for records */
  constructor(state: LeaderState, env: LeaseEnv, wakeFollowerFetches: () => void) {
    this.#state = state
    this.#env = env
    this.#wakeFollowerFetches = wakeFollowerFetches
  }

  /** True if another node may have taken over, as far as this one can tell without asking. */
  get isExpired(): boolean {
    const state = this.#state
    const env = this.#env
    if (hasControllerLease(env)) return false
    // Below min.insync.replicas, replicas outside the ISR may be elected too (KIP-966).
    return state.isUnderMinIsr || state.leadershipConfirmedMs < oldestValidRenewalMs(env)
  }

  /** True while a confirmation waits for the followers. */
  get hasPendingConfirmation(): boolean {
    return this.#pending !== null && this.#pending.size > 0
  }

  /**
   * Resolves with true once it is certain that this node led at the time of the call, and with false
   * if its role ends or `waitMsMax` passes first. Returns the answer itself if it needs no wait.
   */
  confirmLeadership(waitMsMax: number): boolean | Promise<boolean> {
    if (this.#isClosed || this.isExpired) return false
    if (this.#state.leadershipConfirmedMs === Infinity) return true
    const { clock } = this.#env
    return new Promise((resolve) => {
      const complete = (isConfirmed: boolean): void => {
        timer.cancel()
        this.#pending?.delete(confirmation)
        resolve(isConfirmed)
      }
      const timer = clock.after(waitMsMax, () => complete(false))
      const confirmation = { requestedMs: clock.monotonicMs(), complete }
      this.#pending ??= new Set()
      this.#pending.add(confirmation)
      this.#state.requestConfirmation(confirmation.requestedMs)
      this.#wakeFollowerFetches()
    })
  }

  /** Call it after a follower's fetch, and after a change of the ISR. */
  completeConfirmations(): void {
    if (this.#pending === null || this.#pending.size === 0) return
    const { leadershipConfirmedMs } = this.#state
    for (const { requestedMs, complete } of this.#pending) {
      if (requestedMs > leadershipConfirmedMs) return
      complete(true)
    }
  }

  close(): void {
    this.#isClosed = true
    for (const { complete } of this.#pending ?? []) complete(false)
  }
}

/** Clients choose producer ids, so the number that we remember needs a limit. */
const PRODUCERS_MAX = 1_000

/**
 * Decides when a leader may report a gap in a producer's sequence numbers. If it has been replaced,
 * the new leader may have the missing batches, and a producer with stale metadata would be told,
 * wrongly, that its records are lost. So the leader reports a gap only after every replica that
 * could replace it has fetched again. One instance per leader epoch.
 */
export class UnconfirmedSequenceGaps {
  /** When each producer's gap was first seen, by producer id. */
  readonly #firstSeenMs = new Map<number, number>()

  /**
   * Returns false if the producer should refresh its metadata and send the batch again.
   *
   * @param leadershipConfirmedMs no other replica can have led before this time; Infinity if none can lead
   */
  mayReport(producerId: number, nowMs: number, leadershipConfirmedMs: number): boolean {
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
