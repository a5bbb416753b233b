/**
 * Writes the changes of a share-partition's window to the share coordinator. One write is in flight
 * at a time, and the next write carries all changes since the last successful write. So a write
 * whose outcome is unknown needs no special handling.
 */
import { retryDelayMs } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { Clock } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import { refusal } from './acknowledgements.ts'
import type { ShareRequestRefusal } from './acknowledgements.ts'
import type { LedShare } from './environment.ts'
import type { ShareWindow } from './window.ts'

const RETRY_MS_MAX = 1_000
const UNKNOWN_OUTCOME = refusal(
  errorCodes.COORDINATOR_NOT_AVAILABLE,
  'Cannot store the acknowledgements now: they may or may not take effect',
)

export interface StateWriterOptions {
  readonly clock: Clock
  readonly contain: LedShare['contain']
  /** Resolves with the share coordinator's answer. */
  write(changes: ReturnType<ShareWindow['changesSince']>): Promise<ShareRequestRefusal>
  /** Is called after each write, before those who wait for it hear of it. */
  onAnswer(answer: ShareRequestRefusal): void
}

interface Waiter {
  readonly version: number
  readonly resolve: (refused: ShareRequestRefusal | null) => void
}

export class StateWriter {
  /** When the last successful write began. No newer leader had read the state before that. */
  confirmedMs = -Infinity
  /** The start offset that the coordinator is known to have. */
  storedStart: number
  readonly #window: ShareWindow
  readonly #options: StateWriterOptions
  /** In the order of their versions. */
  #waiters: Waiter[] = []
  #storedVersion: number
  #sentVersion: number
  #failureCount = 0
  #isRunning = false
  #closure: ShareRequestRefusal | null = null

  /** @param storedStart negative if the coordinator has none yet, which makes a write due */
  constructor(window: ShareWindow, storedStart: number, options: StateWriterOptions) {
    this.#window = window
    this.#options = options
    this.storedStart = storedStart
    this.#storedVersion = this.#sentVersion = storedStart < 0 ? -1 : 0
  }

  /** True if the coordinator has everything. */
  get isPersisted(): boolean {
    return this.#storedVersion === this.#window.version
  }

  /** True if a write is due that has not begun yet. */
  get willWrite(): boolean {
    return this.#sentVersion < this.#window.version
  }

  get isFailing(): boolean {
    return this.#failureCount > 0
  }

  /** Call it after each change of the window. */
  follow(): void {
    if (this.#isRunning || this.isPersisted) return
    this.#isRunning = true
    // The changes that the caller is still making share the write.
    this.#options.contain(() => Promise.resolve().then(() => this.#run()))
  }

  /** Resolves with null once the present state is committed. After a refusal, it may still be. */
  stored(): Promise<ShareRequestRefusal | null> {
    if (this.#closure !== null || this.isPersisted) return Promise.resolve(this.#closure)
    this.follow()
    return new Promise((resolve) => this.#waiters.push({ version: this.#window.version, resolve }))
  }

  close(refused: ShareRequestRefusal): void {
    this.#closure ??= refused
    this.#answer(Infinity, refused)
  }

  async #run(): Promise<void> {
    const { clock } = this.#options
    while (this.#closure === null && !this.isPersisted) {
      const version = (this.#sentVersion = this.#window.version)
      const startedMs = clock.monotonicMs()
      const changes = this.#window.changesSince(this.#storedVersion)
      const answer = await this.#options.write(changes)
      if (answer.errorCode === 0) {
        this.#storedVersion = version
        this.storedStart = changes.startOffset
        this.confirmedMs = startedMs
        this.#failureCount = 0
      } else this.#failureCount += 1
      this.#options.onAnswer(answer)
      if (this.isFailing) {
        this.#answer(Infinity, UNKNOWN_OUTCOME)
        await sleep(clock, retryDelayMs(this.#failureCount - 1, RETRY_MS_MAX))
      } else this.#answer(version, null)
    }
    this.#isRunning = false
  }

  #answer(versionMax: number, refused: ShareRequestRefusal | null): void {
    const waiters = this.#waiters
    this.#waiters = waiters.filter(({ version }) => version > versionMax)
    for (const { version, resolve } of waiters) if (version <= versionMax) resolve(refused)
  }
}
