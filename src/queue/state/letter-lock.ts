/** Lets one caller at a time, of all processes, take dead letters out. */
import { randomUuid } from '../../base/index.ts'
import { repeat } from '../../io/index.ts'
import { QueueError } from '../errors.ts'
import type { SharedState } from './shared-state.ts'

/** A lock that was not renewed for this long, by the clock of whoever waits for it, is taken over. */
const TAKEOVER_MS = 15_000
const RENEWAL_MS = 3_000
const RETRY_MS = 100

export class LetterLock {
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

  /** Waits for as long as another caller lives and holds the lock. Throws QueueError. */
  static async acquire(shared: SharedState): Promise<LetterLock> {
    const { client } = shared
    const owner = randomUuid((size) => client.io.entropy.randomBytes(size))
    let version: number | null = null
    while (!(await shared.commit('lockLetters', { owner, version }))) {
      const seen = shared.current?.letterLock?.version
      const endMs = client.nowMs() + TAKEOVER_MS
      const isSilent = () => seen !== undefined && shared.current?.letterLock?.version === seen
      while (isSilent() && client.nowMs() < endMs) await client.pause(RETRY_MS)
      version = isSilent() ? (seen ?? null) : null
    }
    return new LetterLock(shared, owner)
  }

  /** Renews the lock. Throws QueueError if another caller has taken it over. */
  async check(): Promise<void> {
    if (await this.#shared.commitIfOpen('renewLetterLock', { owner: this.#owner })) return
    const message = `Cannot go on with the dead letters of queue '${this.#shared.layout.name}': this call has lost its turn to another`
    throw new QueueError('UNAVAILABLE', message)
  }

  /** Never rejects: a lock that stays is taken over. */
  async release(): Promise<void> {
    this.#renewal.cancel()
    await this.#shared.commitIfOpen('unlockLetters', { owner: this.#owner }).catch(() => {})
  }
}
