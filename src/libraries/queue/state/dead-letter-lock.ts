/**
 * A distributed lock that lets only one caller at a time retry or delete dead letters. It is a
 * lease in the queue's "shared state", a replicated state machine on a topic (machine.ts). The lock
 * is stored as `deadLetterLock`, and the commands `lockDeadLetters`, `renewDeadLetterLock` and
 * `unlockDeadLetters` acquire, renew and release it. Its `version` changes with each renewal.
 */
import { randomUuid } from '#foundation/base'
import { repeat } from '#foundation/io'
import { QueueError } from '../errors.ts'
import type { SharedState } from './shared-state.ts'

/** A waiter takes over a lock that was not renewed for this long, measured on its own clock. */
const TAKEOVER_MS = 15_000
const RENEWAL_INTERVAL_MS = 3_000
const POLL_INTERVAL_MS = 100

export class DeadLetterLock {
  readonly #sharedState: SharedState
  readonly #owner: string
  readonly #renewal: { cancel(): void }

  private constructor(sharedState: SharedState, owner: string) {
    this.#sharedState = sharedState
    this.#owner = owner
    // Ignore a failed renewal: the holder's next call of `renewOrThrow` reports a lost lock.
    const renew = (): void => void this.renewOrThrow().catch(() => {})
    this.#renewal = repeat(sharedState.client.io.clock, RENEWAL_INTERVAL_MS, renew)
  }

  /** Waits for as long as another caller holds the lock and renews it. Throws QueueError. */
  static async acquire(sharedState: SharedState): Promise<DeadLetterLock> {
    const { client } = sharedState
    const owner = randomUuid((size) => client.io.entropy.randomBytes(size))
    // The version of an expired lock to take over; null to acquire only a free lock.
    let version: number | null = null
    while (!(await sharedState.commit('lockDeadLetters', { owner, version }))) {
      const observedVersion = sharedState.current?.deadLetterLock?.version
      const takeoverAtMs = client.nowMs() + TAKEOVER_MS
      const isUnrenewed = () =>
        observedVersion !== undefined &&
        sharedState.current?.deadLetterLock?.version === observedVersion
      while (isUnrenewed() && client.nowMs() < takeoverAtMs) await client.sleep(POLL_INTERVAL_MS)
      version = isUnrenewed() ? (observedVersion ?? null) : null
    }
    return new DeadLetterLock(sharedState, owner)
  }

  /**
   * Renews the lock. Throws QueueError if another caller has taken it over, or if the state machine
   * is no longer open, for example because another client has deleted it.
   */
  async renewOrThrow(): Promise<void> {
    if (await this.#sharedState.commitIfMachineOpen('renewDeadLetterLock', { owner: this.#owner }))
      return
    const message = `Cannot continue with the dead letters of queue '${this.#sharedState.layout.name}': this call has lost the dead-letter lock`
    throw new QueueError('UNAVAILABLE', message)
  }

  /** Never rejects: if the release fails, the next caller takes the lock over after the timeout. */
  async release(): Promise<void> {
    this.#renewal.cancel()
    await this.#sharedState
      .commitIfMachineOpen('unlockDeadLetters', { owner: this.#owner })
      .catch(() => {})
  }
}
