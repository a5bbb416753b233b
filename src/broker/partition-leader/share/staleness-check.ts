/**
 * Checks that a share-partition's window in memory is still current, before records are
 * delivered from it. A leader gets no timely notice of either of these events:
 *
 * - Another node leads, and members have accepted records there that this node would deliver again.
 * - The group's offsets were reset or deleted.
 *
 * A successful write disproves both, so a busy share-partition seldom has to ask.
 */
import { sleep } from '#foundation/io'
import type { LedShare, ShareEnv } from './environment.ts'
import type { LoadedState } from './loading.ts'
import type { StateWriter } from './state-writer.ts'
import type { ShareWindow } from './window.ts'

/** How long one attempt waits for the followers. */
const CONFIRM_MS_MAX = 1_000
/** Fetches that find nothing to deliver make the leader look for a reset this often. */
const CHECK_INTERVAL_MS = 10_000
const RETRY_MS = 250

export interface StalenessParts {
  readonly window: ShareWindow
  readonly writer: StateWriter
  /** An attempt has ended. */
  changed(): void
  /** The stored state is another one. */
  lost(): void
}

export class StalenessCheck {
  /** True if the followers did not answer the last attempt in time. */
  isStalled = false
  readonly #env: ShareEnv
  readonly #led: LedShare
  readonly #stateEpoch: number
  readonly #parts: StalenessParts
  readonly #loadedMs: number
  /** When the last read or summary began that showed this state. */
  #checkedMs: number
  #isChecking = false
  #isConfirming = false

  constructor(env: ShareEnv, led: LedShare, state: LoadedState, parts: StalenessParts) {
    this.#env = env
    this.#led = led
    this.#stateEpoch = state.stateEpoch
    this.#parts = parts
    this.#loadedMs = this.#checkedMs = state.askedMs
  }

  /** True if no other node had taken over by `sinceMs`. Otherwise finds that out. */
  hasLead(sinceMs: number): boolean {
    const { writer } = this.#parts
    const { state, lease } = this.#led.leader
    if (Math.max(this.#loadedMs, writer.confirmedMs) >= sinceMs) return true
    if (state.leadershipConfirmedMs >= sinceMs && !lease.isExpired) return true
    if (writer.willWrite || this.#isConfirming) return false
    const confirmation = lease.confirmLeadership(CONFIRM_MS_MAX)
    if (!(confirmation instanceof Promise)) return confirmation
    this.#isConfirming = true
    this.#led.contain(async () => {
      this.isStalled = !(await confirmation)
      this.#isConfirming = false
      this.#parts.changed()
    })
    return false
  }

  /** True if the offsets had not been reset by `sinceMs`. Otherwise finds that out. */
  hasStateEpoch(sinceMs: number): boolean {
    const heardMs = Math.max(this.#checkedMs, this.#parts.writer.confirmedMs)
    const isKnown = this.#checkedMs >= sinceMs
    const isDue = !isKnown || heardMs + CHECK_INTERVAL_MS < this.#env.node.io.clock.monotonicMs()
    if (isDue && !this.#isChecking) this.#led.contain(() => this.#check())
    return isKnown
  }

  async #check(): Promise<void> {
    const { clock } = this.#env.node.io
    const { window, writer } = this.#parts
    const [askedMs, startMin] = [clock.monotonicMs(), writer.storedStart]
    this.#isChecking = true
    const { errorCode, stateEpoch, startOffset } = await this.#env.states.summary(this.#led.key)
    if (errorCode !== 0) await sleep(clock, RETRY_MS)
    this.#isChecking = false
    if (errorCode === 0) {
      // A group that was deleted and made again may have the same epoch once more.
      const isOurs = startOffset >= startMin && startOffset <= window.start
      if (stateEpoch !== this.#stateEpoch || !isOurs) return this.#parts.lost()
      this.#checkedMs = askedMs
    }
    this.#parts.changed()
  }
}
