import { LogLimiter } from '#foundation/io'
import type { Timer } from '#foundation/io'
import type { MarkingNode } from './stamp-keeper.ts'

const RETRY_MS = 5_000
const LOG_EVERY_MS = 10 * 60_000

/**
 * Records in the setting `backup.archive.begun` that the cluster has begun an archive at this
 * location. Without that record, an unmounted folder would look like a new, empty object store.
 */
export class BegunMark {
  readonly #node: MarkingNode
  readonly #place: string
  readonly #onChange: (isSet: boolean) => void
  readonly #limiter: LogLimiter
  /** `pending`: this broker knows it, but the metadata does not yet show it. */
  #state: 'unset' | 'pending' | 'stored' = 'unset'
  #retry: Timer | null = null
  #isClosed = false

  constructor(node: MarkingNode, place: string, onChange: (isSet: boolean) => void) {
    this.#node = node
    this.#place = place
    this.#onChange = onChange
    this.#limiter = new LogLimiter(node.io.telemetry, node.io.clock, LOG_EVERY_MS)
  }

  get isSet(): boolean {
    return this.#state !== 'unset'
  }

  /** Call it when the metadata has changed. An operator may have deleted the setting. */
  follow(): void {
    const isStored = this.#node.metadata.settings.get('backup.archive.begun') === this.#place
    if (isStored === (this.#state === 'stored')) return
    this.#state = isStored ? 'stored' : 'unset'
    this.#onChange(isStored)
  }

  /** Resolves after one attempt. If that fails, the backup goes on, and so do the attempts. */
  async set(): Promise<void> {
    if (this.#state !== 'unset') return
    this.#state = 'pending'
    await this.#store()
  }

  close(): void {
    this.#isClosed = true
    this.#retry?.cancel()
  }

  async #store(): Promise<void> {
    if (this.#state !== 'pending') return
    const failure = await this.#node.storeSetting('', 'backup.archive.begun', this.#place)
    if (failure === null || this.#isClosed) return
    const message = `Cannot set backup.archive.begun, so after a restart an empty store would not count as a failure: ${failure.reason}`
    this.#limiter.log('warn', 'backup.unmarked', message)
    this.#retry = this.#node.io.clock.after(RETRY_MS, () => void this.#store())
  }
}
