/**
 * Periodically stores a fingerprint of a running machine's state, so that edited rules are detected
 * even if the machine was never closed cleanly. The timer starts only after a change, so an idle
 * machine writes nothing.
 */
import type { Clock, Timer } from '#foundation/io'
import { LogError } from '#storage/log'
import type { AppliedState } from './applied-state.ts'
import type { SnapshotEncoder } from './encoding/snapshot-encoder.ts'
import { checksumInSteps } from './fingerprint.ts'
import type { Fingerprint } from './fingerprint.ts'
import { fieldListOf } from './rule-check.ts'

const DELAY_MS = 5_000
/**
 * Commits wait while a checksum is computed, so the interval between checksums is at least this
 * multiple of the time that the last checksum took.
 */
const REST_FACTOR = 100

export class FingerprintTimer {
  readonly #applied: AppliedState
  readonly #encoder: SnapshotEncoder
  readonly #clock: Clock
  readonly #store: (fingerprint: Fingerprint) => Promise<void>
  /** Set until its fingerprint is stored. */
  #timer: Timer | null = null
  /** The changes below this offset need no more fingerprint. Infinity while the machine opens. */
  #coveredEnd = Infinity
  #restEndMs = 0
  #isStopped = false

  /** @param store rejects with LogError */
  constructor(
    applied: AppliedState,
    encoder: SnapshotEncoder,
    clock: Clock,
    store: (fingerprint: Fingerprint) => Promise<void>,
  ) {
    this.#applied = applied
    this.#encoder = encoder
    this.#clock = clock
    this.#store = store
  }

  /** Call it when the machine has opened. Highwater's own machines get no fingerprints. */
  start(): void {
    const { definition, check, end } = this.#applied
    if (definition.builtIn === null && check !== null) this.#coveredEnd = end
  }

  /** Call it after applying changes. */
  applied(): void {
    if (this.#timer !== null || this.#isStopped || this.#applied.end <= this.#coveredEnd) return
    const delayMs = Math.max(DELAY_MS, this.#restEndMs - this.#clock.monotonicMs())
    this.#timer = this.#clock.after(delayMs, () => void this.#leaveOne())
  }

  /** Call it when the machine fails or closes. */
  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  async #leaveOne(): Promise<void> {
    const { end, lastSnapshot } = this.#applied
    try {
      // An opening compares only the changes after the newest snapshot.
      if (end > lastSnapshot.offset) await this.#write()
      this.#coveredEnd = end
    } catch (error) {
      if (!(error instanceof LogError)) throw error
      // A machine works without a fingerprint, so only an outage is worth another attempt before
      // the next change.
      if (error.code !== 'UNAVAILABLE') this.#coveredEnd = end
    }
    this.#timer = null
    this.applied()
  }

  async #write(): Promise<void> {
    const { rules, state } = this.#applied
    const fingerprint = fieldListOf(this.#applied)
    const startMs = this.#clock.monotonicMs()
    const stored = rules.storedPartOf(state)
    const checksum = stored && (await this.#encoder.readState(checksumInSteps(stored)))
    this.#restEndMs = startMs + REST_FACTOR * (this.#clock.monotonicMs() - startMs)
    if (checksum !== null && !this.#isStopped) await this.#store({ ...fingerprint, checksum })
  }
}
