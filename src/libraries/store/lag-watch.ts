/**
 * Warns of subscribers that have not handled what the store had a minute ago.
 *
 * It notes the end of the log's transactions every ten seconds, and compares each subscriber with the
 * note that is a minute old. The records' timestamps would not do: clocks differ, and after a night
 * without the program, a subscriber that catches up at once would seem hours behind.
 */
import type { Timer } from '#foundation/io'
import { LogError } from '#storage/log'
import { transactionsEnd } from './feed.ts'
import type { StoreContext } from './host.ts'

const BEHIND_MS = 60_000
const CHECK_MS = 10_000

/** The names of the subscribers that have not reached `offset`. It may reject with LogError. */
type FindBehind = (offset: number) => Promise<string[]>

export class LagWatch {
  readonly #context: StoreContext
  readonly #findBehind: FindBehind
  /** From the last checks, oldest first. */
  readonly #ends: number[] = []
  /** A subscriber is reported again only after it has caught up. */
  #reported: readonly string[] = []
  #timer: Timer | null = null
  #isClosed = false

  constructor(context: StoreContext, findBehind: FindBehind) {
    this.#context = context
    this.#findBehind = findBehind
  }

  /** Does nothing if it runs already. */
  start(): void {
    if (this.#isClosed) return
    this.#timer ??= this.#context.io.clock.after(CHECK_MS, () => void this.#checkAndGoOn())
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  async #checkAndGoOn(): Promise<void> {
    await this.#check().catch((error: unknown) => {
      // The log has failed or the cluster is away, which the store's other calls report.
      if (!(error instanceof LogError)) throw error
    })
    this.#timer = null
    this.start()
  }

  async #check(): Promise<void> {
    const { settings, report } = this.#context
    if (this.#ends.push(transactionsEnd(this.#context)) <= BEHIND_MS / CHECK_MS) return
    const behind = await this.#findBehind(this.#ends.shift() as number)
    if (this.#isClosed) return
    for (const name of behind.filter((it) => !this.#reported.includes(it))) {
      const message = `The subscriber '${name}' of ${settings.label} is more than ${BEHIND_MS / 1000} s behind, and the log keeps what it has not handled. If it runs, it is failing or too slow: it gets one transaction at a time, so give slow side effects to an outbox. Otherwise start it, or call removeSubscriber('${name}')`
      report({ level: 'warn', event: 'log.subscriber.behind', message })
    }
    this.#reported = behind
  }
}
