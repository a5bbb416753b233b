/**
 * Assesses the disk of one log dir: whether it hangs or is slow, whether it is worse than the disks
 * of the node's peers, and when it has recovered. Does no I/O. The measure is the duration of a
 * probe, a flush of one byte, because a large flush may take seconds even on a healthy disk.
 */
import { HEARTBEAT_MS } from './timing.ts'

/** A quicker probe does not matter, however quick the peers are. */
const SLOW_MS = 100
/** A peer is better if it is this many times as fast. */
const SLOW_FACTOR = 5
/** A disk is slow if it was so in most samples of the last ten seconds. */
const RECENT_MS = 10_000
const SLOW_SAMPLES_MIN = (0.8 * RECENT_MS) / HEARTBEAT_MS
/** An overload hits the disks in turns. So a peer counts as better only if it was so for this long. */
const HISTORY_MS = 30_000
/** A peer whose operations have waited this long is overloaded, even if its probes are quick. */
const OVERLOADED_MS = 1_000
/** An operation hangs after this many timeouts, even if probes pass it. */
const LONE_HANG_TIMEOUTS = 30
/**
 * A probe that is stuck for this many timeouts has outlasted the turns of an overload. Then a peer's
 * past and its speed no longer matter.
 */
const LONG_HANG_TIMEOUTS = 2
/** Its probes of the last so many timeouts do. That is less, as it begins them only when asked. */
const RECENT_PROBE_TIMEOUTS = 1.5
/** Samples that are further apart say nothing about the time between them. */
const SAMPLE_GAP_MS_MAX = 3 * HEARTBEAT_MS
/** How long a disk must be well. Each relapse doubles it. */
const WELL_MS = 30_000
const WELL_MS_MAX = 16 * 60_000
const FORGIVEN_MS = 30 * 60_000

export interface DiskSample {
  readonly atMs: number
  /** How long the oldest pending operation has waited. */
  readonly oldestWaitMs: number
  /** How long the pending probe has waited; 0 if there is none. */
  readonly probeWaitMs: number
  /** How long the last probe took; null if none has succeeded lately. */
  readonly probeMs: number | null
  /** How long a probe would take on the fastest disk, because the event loop is busy. */
  readonly loopMs?: number
  /** See `FailureDetector.timeoutMultiplier`. A busy node learns late that a call has ended. */
  readonly timeoutMultiplier: number
}

/** What a node tells its peers about a disk. */
export interface DiskReport {
  /** How long a probe takes now, or on average of late if that is more; -1 if unknown. */
  readonly flushMs: number
  /** The longest recent wait of any operation. */
  readonly longestWaitMs: number
  /** The longest probe of the last few seconds; -1 if they were not all probed. */
  readonly recentProbeMs: number
  /** It hangs or is slow, whatever its peers do. */
  readonly isDegraded: boolean
}

export interface DiskVerdict {
  readonly cause: 'hanging' | 'slow'
  /** Monotonic. */
  readonly sinceMs: number
}

export class DiskHealth {
  readonly #timeoutMs: number
  /** Oldest first. A disk that nobody suspects gets no samples. */
  #samples: DiskSample[] = []
  #symptom: DiskVerdict['cause'] | null = null
  #verdict: DiskVerdict | null = null
  #lastDegradedMs = -Infinity
  #lastHangMs = -Infinity
  #wellMs = WELL_MS

  /** @param timeoutMs the failure detector's: a disk may stand still for as long as a node may */
  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs
  }

  /** True if a disk with these waits is worth probing. */
  static isSuspect(oldestWaitMs: number, recentFlushMs: number | null): boolean {
    return oldestWaitMs >= HEARTBEAT_MS || (recentFlushMs ?? 0) >= SLOW_MS
  }

  /** What the disk does now, whatever its peers do. */
  get symptom(): DiskVerdict['cause'] | null {
    return this.#symptom
  }

  /** Set from when the disk is worse than a peer's, until it has been well for a while. */
  get verdict(): DiskVerdict | null {
    return this.#verdict
  }

  /** True if the peers' reports may soon be needed. */
  get needsPeers(): boolean {
    const last = this.#samples.at(-1)
    return (this.#verdict ?? this.#symptom) !== null || (last !== undefined && isSlow(last))
  }

  /** Call it twice a second while the disk is probed, with the current reports of the peers. */
  observe(sample: DiskSample, peers: readonly DiskReport[]): void {
    const { atMs } = sample
    this.#samples = [...this.#since(atMs - HISTORY_MS), sample]
    const symptom = (this.#symptom = this.#symptomOf(sample))
    const betterCount = peers.filter((peer) => this.isWorseThan(peer)).length
    const isWorse = betterCount > 0
    if (this.#verdict === null) {
      if (!isWorse || (symptom === 'slow' && 2 * betterCount <= peers.length)) return
      const isRelapse = atMs - this.#lastDegradedMs < FORGIVEN_MS
      this.#wellMs = isRelapse ? Math.min(2 * this.#wellMs, WELL_MS_MAX) : WELL_MS
      this.#lastHangMs = -Infinity
    }
    if (symptom === 'hanging') this.#lastHangMs = atMs
    if (isWorse || symptom === 'hanging') this.#lastDegradedMs = atMs
    const cause = atMs - this.#lastHangMs < this.#wellMs ? 'hanging' : 'slow'
    const isWell = atMs - this.#lastDegradedMs >= this.#wellMs
    this.#verdict = isWell ? null : { cause, sinceMs: this.#verdict?.sinceMs ?? atMs }
  }

  /** True if this disk hangs or is slow now, and the peer's is known to be much better. */
  isWorseThan({ flushMs, longestWaitMs, recentProbeMs }: DiskReport): boolean {
    const last = this.#samples.at(-1)
    if (this.#symptom === null || last === undefined || flushMs < 0) return false
    if (this.#symptom === 'hanging') {
      if (this.#hangsAlone(last, recentProbeMs)) return true
      return SLOW_FACTOR * flushMs <= this.#timeoutMs && 2 * longestWaitMs <= last.oldestWaitMs
    }
    const ownLongestMs = Math.max(...this.#samples.map((it) => it.oldestWaitMs))
    if (longestWaitMs >= OVERLOADED_MS && 2 * longestWaitMs > ownLongestMs) return false
    const timesMs = this.#since(last.atMs - RECENT_MS).map((it) => this.#flushMsOf(it))
    return SLOW_FACTOR * flushMs <= (timesMs.sort((a, b) => a - b)[timesMs.length >> 1] ?? 0)
  }

  /**
   * Like {@link isWorseThan}, for a voter that would help to elect another controller. An election
   * takes several flushes in a row, and fails on a slow disk. A controller whose own disk hangs can
   * still commit on the others.
   */
  isWorseThanVoter(peer: DiskReport): boolean {
    const isTooSlow =
      this.#symptom === 'hanging' && SLOW_FACTOR * peer.recentProbeMs > this.#timeoutMs
    return !isTooSlow && this.isWorseThan(peer)
  }

  report(now: DiskSample): DiskReport {
    const samples = this.#since(now.atMs - HISTORY_MS)
    const meanMs = (spanMs: number): number =>
      this.#since(now.atMs - spanMs).reduce((sum, it) => sum + this.#flushMsOf(it), 0) /
      (spanMs / HEARTBEAT_MS)
    const flushMs = Math.max(this.#flushMsOf(now), meanMs(RECENT_MS), meanMs(HISTORY_MS))
    const longestWaitMs = Math.max(now.oldestWaitMs, ...samples.map((it) => it.oldestWaitMs))
    return {
      flushMs: now.probeMs === null ? -1 : Math.ceil(flushMs),
      longestWaitMs: Math.min(Math.ceil(longestWaitMs), 2 ** 31 - 1),
      recentProbeMs: Math.min(Math.ceil(this.#recentProbeMs(now)), 2 ** 31 - 1),
      isDegraded: this.#symptom !== null,
    }
  }

  /** True if this disk has hung for long, while the peer's has answered its probes. */
  #hangsAlone({ probeWaitMs, timeoutMultiplier }: DiskSample, recentProbeMs: number): boolean {
    const longMs = LONG_HANG_TIMEOUTS * this.#timeoutMs
    if (probeWaitMs < longMs * timeoutMultiplier || recentProbeMs < 0) return false
    return recentProbeMs <= Math.min(probeWaitMs / 2, longMs)
  }

  /** See {@link DiskReport.recentProbeMs}. */
  #recentProbeMs(now: DiskSample): number {
    const spanMs = Math.min(RECENT_PROBE_TIMEOUTS * this.#timeoutMs, HISTORY_MS / 2)
    let longestMs = 0
    let laterMs = now.atMs
    for (const { atMs, probeMs, probeWaitMs } of [now, ...this.#samples.toReversed()]) {
      if (laterMs - atMs > SAMPLE_GAP_MS_MAX) break
      longestMs = Math.max(longestMs, probeMs ?? 0, probeWaitMs)
      if (now.atMs - atMs >= spanMs) return longestMs
      laterMs = atMs
    }
    return -1
  }

  #symptomOf(sample: DiskSample): DiskVerdict['cause'] | null {
    const { atMs, oldestWaitMs, probeWaitMs, timeoutMultiplier } = sample
    const timeoutMs = this.#timeoutMs * timeoutMultiplier
    // The probe began only when another operation had waited for a while.
    const isProbeStuck = probeWaitMs >= (2 / 3) * timeoutMs
    if (oldestWaitMs >= timeoutMs * (isProbeStuck ? 1 : LONE_HANG_TIMEOUTS)) return 'hanging'
    const slowCount = this.#since(atMs - RECENT_MS).filter(isSlow).length
    return isSlow(sample) && slowCount >= SLOW_SAMPLES_MIN ? 'slow' : null
  }

  #flushMsOf({ probeMs, probeWaitMs }: DiskSample): number {
    return Math.min(Math.max(probeMs ?? 0, probeWaitMs), this.#timeoutMs)
  }

  #since(startMs: number): DiskSample[] {
    return this.#samples.filter(({ atMs }) => atMs > startMs)
  }
}

function isSlow({ probeMs, probeWaitMs, loopMs = 0, timeoutMultiplier }: DiskSample): boolean {
  return Math.max(probeMs ?? 0, probeWaitMs) - loopMs >= SLOW_MS * timeoutMultiplier
}
