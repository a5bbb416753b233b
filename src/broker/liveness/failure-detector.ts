/**
 * A node's failure detector: it says whether a silent peer is dead, or may be only slow. A dead
 * host, a stopped process and a cut cable send no reset, so only silence shows them.
 *
 * Its timeout grows with every sign of slowness, after Lifeguard (arXiv:1707.00788):
 *
 * - *Local health.* If this node's own timers run late, it is a poor judge of others.
 * - *Refuted suspicion.* If a peer was late and then answered, it may be later still next time.
 * - *Confirmation.* A suspicion that only one node has must last longer.
 */
import { msUntilNextMultiple } from '#foundation/base'
import type { Clock, Timer } from '#foundation/io'
import { HEARTBEAT_MS } from './timing.ts'
import type { Timing } from './timing.ts'

/** A peer is `suspect` after half of the timeout. */
export type PeerState = 'alive' | 'suspect' | 'dead'

/** A process of a broker. */
export interface BrokerProcess {
  readonly id: number
  readonly epoch: number
}

/** Timers of a healthy node run up to this late. Each `LAG_STEP_MS` more add one to the slowdown. */
const HEALTHY_LAG_MS = 10
const LAG_STEP_MS = 50
const SLOWDOWN_MAX = 8
/** A timer that is later than this shows a pause, in which the node could not listen. */
const PAUSE_MS = 100
const PAUSES_MAX = 32
/** The timeout is this many times a recent delay, and grows at most by this factor for it. */
const DELAY_FACTOR = 4
const DELAY_HALF_LIFE_MS = 60_000
/** A longer delay was an outage, which says nothing about slowness. */
const OUTAGE_MS = 15_000
const UNCONFIRMED_FACTOR = 3

export class FailureDetector {
  readonly timing: Timing
  readonly #clock: Clock
  /** When this node itself did not run, newest first. That time is nobody's silence. */
  readonly #pauses: { readonly endMs: number; readonly lengthMs: number }[] = []
  /** The longest recent delay that ended within the timeout. It stretches every peer's timeout. */
  readonly #clusterDelay = new FadingPeak()
  /** A longer delay stretches the timeout only for the process that had it. */
  readonly #peerDelays = new Map<number, { readonly epoch: number; readonly peak: FadingPeak }>()
  readonly #watchers = new Set<() => boolean>()
  #timeoutMultiplier = 1
  /** When the timer should fire. How much later it does is this node's lag. */
  #dueMs = Infinity
  #timer: Timer

  constructor(clock: Clock, timing: Timing) {
    this.#clock = clock
    this.timing = timing
    this.#timer = this.#tickLater()
  }

  /** The local health multiplier: from 1 on a healthy node to 8. Multiply timeouts by it. */
  get timeoutMultiplier(): number {
    return this.#timeoutMultiplier
  }

  /** The time since `heardMs` (monotonic), without this node's own pauses. */
  elapsedExcludingPausesMs(heardMs: number): number {
    const nowMs = this.#clock.monotonicMs()
    // After a pause, other work may run before the timer does.
    if (nowMs - this.#dueMs > PAUSE_MS) this.#measureLag(nowMs)
    let silenceMs = nowMs - heardMs
    for (const { endMs, lengthMs } of this.#pauses) {
      if (endMs <= heardMs) break
      silenceMs -= Math.min(lengthMs, endMs - heardMs)
    }
    return silenceMs
  }

  /**
   * @param evidence `confirmed` if the controller gets neither heartbeats nor metadata fetches from
   *   the peer. A leader's suspicion is `unconfirmed`, or the controller would have fenced the
   *   follower.
   */
  stateOf(peerId: number, heardMs: number, evidence: 'confirmed' | 'unconfirmed'): PeerState {
    const silenceMs =
      this.elapsedExcludingPausesMs(heardMs) / (evidence === 'confirmed' ? 1 : UNCONFIRMED_FACTOR)
    if (silenceMs <= (this.timing.timeoutMs * this.#timeoutMultiplier) / 2) return 'alive'
    return silenceMs > this.#timeoutMs(peerId) ? 'dead' : 'suspect'
  }

  /**
   * The peer has answered, so much later than it should have. A near miss warns of a slow cluster.
   * A delay beyond the timeout may have been that peer's own fault, so it counts only for it.
   */
  recordPeerDelay({ id, epoch }: BrokerProcess, delayMs: number): void {
    if (epoch > (this.#peerDelays.get(id)?.epoch ?? Infinity)) this.#peerDelays.delete(id)
    const { timeoutMs } = this.timing
    if (DELAY_FACTOR * delayMs <= timeoutMs || delayMs > OUTAGE_MS) return
    let peak = this.#clusterDelay
    if (delayMs > this.#timeoutMs(null)) {
      peak = new FadingPeak()
      this.#peerDelays.set(id, { epoch, peak })
    }
    peak.raise(Math.min(delayMs, timeoutMs), this.#clock.monotonicMs())
  }

  /** Calls `check` twice a second until it returns false. */
  watch(check: () => boolean): void {
    this.#watchers.add(check)
  }

  close(): void {
    this.#timer.cancel()
  }

  #timeoutMs(peerId: number | null): number {
    const nowMs = this.#clock.monotonicMs()
    const own = peerId === null ? undefined : this.#peerDelays.get(peerId)
    const delayMs = Math.max(this.#clusterDelay.at(nowMs), own?.peak.at(nowMs) ?? 0)
    return Math.max(this.timing.timeoutMs * this.#timeoutMultiplier, DELAY_FACTOR * delayMs)
  }

  /** An idle node wakes up at these ticks anyway, for its heartbeats and fetches. */
  #tickLater(): Timer {
    const nowMs = this.#clock.monotonicMs()
    this.#dueMs = nowMs + msUntilNextMultiple(nowMs, HEARTBEAT_MS)
    return this.#clock.after(this.#dueMs - nowMs, () => {
      this.#measureLag(this.#clock.monotonicMs())
      this.#timer = this.#tickLater()
      for (const check of this.#watchers) if (!check()) this.#watchers.delete(check)
    })
  }

  #measureLag(nowMs: number): void {
    const lagMs = nowMs - this.#dueMs
    this.#dueMs = nowMs
    // It rises quickly and falls slowly, but one late timer does not take it far.
    const wanted = Math.min(SLOWDOWN_MAX, 1 + Math.max(0, lagMs - HEALTHY_LAG_MS) / LAG_STEP_MS)
    this.#timeoutMultiplier = Math.min(
      this.#timeoutMultiplier + 1,
      Math.max(this.#timeoutMultiplier - 0.25, wanted),
    )
    if (lagMs <= PAUSE_MS) return
    if (this.#pauses.unshift({ endMs: nowMs, lengthMs: lagMs }) > PAUSES_MAX) this.#pauses.pop()
    // What has stopped this node may stop its peers too.
    if (lagMs <= OUTAGE_MS) this.#clusterDelay.raise(Math.min(lagMs, this.timing.timeoutMs), nowMs)
  }
}

/** The largest of some delays, each of which halves every minute. */
class FadingPeak {
  #peakMs = 0
  #sinceMs = -Infinity

  at(nowMs: number): number {
    return this.#peakMs * 0.5 ** ((nowMs - this.#sinceMs) / DELAY_HALF_LIFE_MS)
  }

  raise(delayMs: number, nowMs: number): void {
    this.#peakMs = Math.max(this.at(nowMs), delayMs)
    this.#sinceMs = nowMs
  }
}
