/** A distributed lock that lets only one caller at a time retry or delete dead letters. */
import { randomUuid } from '../../base/index.ts'
import { repeat } from '../../io/index.ts'
import { QueueError } from '../errors.ts'
import type { SharedState } from './shared-state.ts'

/** A waiter takes over a lock that was not renewed for this long, measured on its own clock. */
const TAKEOVER_MS = 15_000
const RENEWAL_MS = 3_000
const RETRY_MS = 100

export class DeadLetterLock {
  readonly #shared: SharedState
  readonly #owner: string
  readonly #renewal: { cancel(): void }

  private constructor(shared: SharedState, owner: string) {
    this.#shared = shared
    this.#owner = owner
    // A failure shows at the next `check`.
    const renew = (): void => void this.check().catch(() => {})
    this.#renewal = repeat(shared.client.io.clock, RENEWAL_MS, renew)
  }

  /** Waits for as long as another caller holds the lock and renews it. Throws QueueError. */
  static async acquire(shared: SharedState): Promise<DeadLetterLock> {
    const { client } = shared
    const owner = randomUuid((size) => client.io.entropy.randomBytes(size))
    let version: number | null = null
    while (!(await shared.commit('lockLetters', { owner, version }))) {
      const seen = shared.current?.letterLock?.version
      const endMs = client.nowMs() + TAKEOVER_MS
      const isUnrenewed = () => seen !== undefined && shared.current?.letterLock?.version === seen
      while (isUnrenewed() && client.nowMs() < endMs) await client.pause(RETRY_MS)
      version = isUnrenewed() ? (seen ?? null) : null
    }
    return new DeadLetterLock(shared, owner)
  }

  /** Renews the lock. Throws QueueError if another caller has taken it over. */
  async check(): Promise<void> {
    if (await this.#shared.commitIfOpen('renewLetterLock', { owner: this.#owner })) return
    const message = `Cannot go on with the dead letters of queue '${this.#shared.layout.name}': this call has lost its turn to another`
    throw new QueueError('UNAVAILABLE', message)
  }

  /** Never rejects: if the release fails, the next caller takes the lock over after the timeout. */
  async release(): Promise<void> {
    this.#renewal.cancel()
    await this.#shared.commitIfOpen('unlockLetters', { owner: this.#owner }).catch(() => {})
  }
}
