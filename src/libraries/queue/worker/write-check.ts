/**
 * Checks whether the queue's topics are writable. While they are not, the worker fetches no jobs:
 * it could not requeue them, and each redelivery brings a job closer to the broker's delivery
 * limit.
 */
import { sleepUnlessAborted, sleep } from '#foundation/io'
import { checkWritable, isTopicMissing, setUpQueue } from '../storage/setup.ts'
import type { SetupOptions } from '../storage/setup.ts'
import { RetryTracker } from './loop-backoff.ts'
import type { WorkerContext } from './loop-backoff.ts'

/** A write that takes longer is probably being retried. */
const SLOW_WRITE_MS = 1_000
/** A topic that is missing for this long was deleted, and is not just unknown to one broker. */
const TOPIC_MISSING_MS_MAX = 1_000

export class WritabilityMonitor {
  readonly #context: WorkerContext
  readonly #setup: SetupOptions
  readonly #onChange: () => void
  readonly #checkRetries: RetryTracker
  readonly #writeRetries: RetryTracker
  #isChecking = false
  /** True if something has failed since the current check began, so that it must be repeated. */
  #needsRecheck = false
  #missingSinceMs: number | null = null
  #slowWriteCount = 0

  /** @param onChange called when {@link isWritable} may have changed */
  constructor(context: WorkerContext, setup: SetupOptions, onChange: () => void) {
    const { name } = context.store.layout
    this.#context = context
    this.#setup = setup
    this.#onChange = onChange
    this.#checkRetries = new RetryTracker(context, `fetch jobs of queue '${name}'`)
    this.#writeRetries = new RetryTracker(
      context,
      `requeue or dead-letter a job of queue '${name}'`,
    )
  }

  get isWritable(): boolean {
    return !this.#isChecking && this.#slowWriteCount === 0
  }

  /** Polls the metadata until the topics are writable. Recreates topics that were deleted. */
  readonly recheck = (): void => {
    this.#needsRecheck = true
    if (!this.#isChecking) void this.#check()
  }

  /**
   * Retries `write` until it succeeds (true) or the job's acquisition lock is lost (false). Giving
   * up earlier could lose the job.
   */
  async write(
    lock: { readonly isLockLost: boolean },
    write: () => Promise<void>,
  ): Promise<boolean> {
    const { clock } = this.#context.store.client.io
    let isSlow = false
    const timer = clock.after(SLOW_WRITE_MS, () => {
      isSlow = true
      this.#adjustSlowWriteCount(1)
    })
    try {
      while (!lock.isLockLost) {
        try {
          await write()
          return true
        } catch (error) {
          if (!lock.isLockLost) await sleep(clock, this.#writeRetries.onFailure(error))
        }
      }
      return false
    } finally {
      timer.cancel()
      if (isSlow) this.#adjustSlowWriteCount(-1)
    }
  }

  #adjustSlowWriteCount(change: number): void {
    this.#slowWriteCount += change
    this.#onChange()
  }

  async #check(): Promise<void> {
    const { store, stopping } = this.#context
    this.#isChecking = true
    this.#onChange()
    while (this.#needsRecheck && !stopping.aborted) {
      this.#needsRecheck = false
      try {
        await this.#checkOnce()
      } catch (error) {
        this.#needsRecheck = true
        if (stopping.aborted) break
        await sleepUnlessAborted(
          store.client.io.clock,
          this.#checkRetries.onFailure(error),
          stopping,
        )
      }
    }
    this.#isChecking = false
    this.#onChange()
  }

  async #checkOnce(): Promise<void> {
    const { store, stopping } = this.#context
    const { client, layout } = store
    try {
      await checkWritable(client, layout)
    } catch (error) {
      if (!isTopicMissing(error) || stopping.aborted) throw error
      this.#missingSinceMs ??= client.nowMs()
      if (client.nowMs() - this.#missingSinceMs < TOPIC_MISSING_MS_MAX) throw error
      await setUpQueue(client, layout, this.#setup)
    }
    this.#missingSinceMs = null
  }
}
