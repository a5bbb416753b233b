/**
 * Says whether a worker could store a copy of a job. While it cannot, it takes none: each job that it
 * took and lost would be one delivery nearer to the broker's limit.
 */
import { pause, sleep } from '../../io/index.ts'
import { checkWritable, isTopicMissing, setUpQueue } from '../storage/setup.ts'
import type { SetupOptions } from '../storage/setup.ts'
import { Retries } from './retries.ts'
import type { WorkerContext } from './retries.ts'

/** A write that takes longer is probably being retried. */
const SLOW_WRITE_MS = 1_000
/** A topic that is missing for this long is gone, and not just unknown to one broker. */
const MISSING_MS = 1_000

export class WriteCheck {
  readonly #context: WorkerContext
  readonly #setup: SetupOptions
  readonly #onChange: () => void
  readonly #checkRetries: Retries
  readonly #writeRetries: Retries
  #isChecking = false
  /** Something has failed since the present check began. */
  #isOutdated = false
  #missingSinceMs: number | null = null
  #slowWriteCount = 0

  /** @param onChange is told when {@link isPassed} may have changed */
  constructor(context: WorkerContext, setup: SetupOptions, onChange: () => void) {
    const { name } = context.store.layout
    this.#context = context
    this.#setup = setup
    this.#onChange = onChange
    this.#checkRetries = new Retries(context, `take jobs of queue '${name}'`)
    this.#writeRetries = new Retries(context, `write a job of queue '${name}' back`)
  }

  get isPassed(): boolean {
    return !this.#isChecking && this.#slowWriteCount === 0
  }

  /** Asks the cluster until the topics can be written. It creates those that are gone. */
  readonly repeat = (): void => {
    this.#isOutdated = true
    if (!this.#isChecking) void this.#check()
  }

  /** Tries until the copy is acknowledged or the lock is lost. To give up would be to lose the job. */
  async write(lock: { readonly isLost: boolean }, write: () => Promise<void>): Promise<boolean> {
    const { clock } = this.#context.store.client.io
    let isSlow = false
    const timer = clock.after(SLOW_WRITE_MS, () => {
      isSlow = true
      this.#countSlowWrites(1)
    })
    try {
      while (!lock.isLost) {
        try {
          await write()
          return true
        } catch (error) {
          if (!lock.isLost) await sleep(clock, this.#writeRetries.pauseMsAfter(error))
        }
      }
      return false
    } finally {
      timer.cancel()
      if (isSlow) this.#countSlowWrites(-1)
    }
  }

  #countSlowWrites(change: number): void {
    this.#slowWriteCount += change
    this.#onChange()
  }

  async #check(): Promise<void> {
    const { store, stopping } = this.#context
    this.#isChecking = true
    this.#onChange()
    while (this.#isOutdated && !stopping.aborted) {
      this.#isOutdated = false
      try {
        await this.#ask()
      } catch (error) {
        this.#isOutdated = true
        if (stopping.aborted) break
        await pause(store.client.io.clock, this.#checkRetries.pauseMsAfter(error), stopping)
      }
    }
    this.#isChecking = false
    this.#onChange()
  }

  async #ask(): Promise<void> {
    const { store, stopping } = this.#context
    const { client, layout } = store
    try {
      await checkWritable(client, layout)
    } catch (error) {
      if (!isTopicMissing(error) || stopping.aborted) throw error
      this.#missingSinceMs ??= client.nowMs()
      if (client.nowMs() - this.#missingSinceMs < MISSING_MS) throw error
      await setUpQueue(client, layout, this.#setup)
    }
    this.#missingSinceMs = null
  }
}
