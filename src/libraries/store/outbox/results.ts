/**
 * Keeps what the handler of one outbox has returned until it is stored: a transaction deletes the
 * message's row and runs `done`. If that transaction fails, it is retried without calling the
 * handler again.
 *
 * It needs no lease. If two instances have a result for one message, the second finds no row.
 */
import { retryDelayMs } from '#foundation/base'
import { Wakeup } from '#foundation/io'
import { describeThrown } from '../errors.ts'
import { headerList } from '../headers.ts'
import { RETRY_MS } from '../loop.ts'
import type { ServiceContext } from '../problems.ts'
import { inTraceOf } from '../tracing.ts'
import { outboxTable, parseMessageKey } from './format.ts'
import { Messages } from './messages.ts'
import { textOfResult } from './returned.ts'
import type { Handler, Message } from './settings.ts'

/** From this attempt on, the error of a message is stored too. */
const NOTED_ATTEMPT = 4
/** When results have failed for this long, another instance may handle their messages again. */
const STUCK_MS = 10_000

/** What the parts that handle one outbox share. */
export interface OutboxContext extends ServiceContext {
  readonly handler: Handler
}

/** Stores the error of a message that keeps failing, for operators. */
export function noteFailure(
  context: OutboxContext,
  key: string,
  attempt: number,
  text: string,
): void {
  const { machine, name, problems } = context
  const waits = (): boolean => new Messages(machine.state, name).get(key) !== undefined
  if (attempt >= NOTED_ATTEMPT)
    problems.note(outboxTable(name), text, waits, parseMessageKey(key).id)
}

interface Result {
  readonly key: string
  /** Each run of `done` gets its own copies of the message and the result, and may change them. */
  readonly newMessage: () => Message
  /** The result's JSON. If the result is of no use, this is an Error that says why. */
  readonly text: string | undefined | Error
  failureCount: number
  dueMs: number
  /** An earlier transaction for it has failed in such a way that it may be stored. */
  mayBeStored: boolean
}

export class Results {
  readonly #context: OutboxContext
  readonly #onProgress: () => void
  /** In the order in which the handlers have returned. */
  readonly #waiting = new Set<Result>()
  readonly #wakeup: Wakeup
  readonly #ended: Promise<void>
  #failedCount = 0
  /** Since when `#failedCount` has been above 0. */
  #failingSinceMs = 0
  #isClosing = false

  constructor(context: OutboxContext, onProgress: () => void) {
    this.#context = context
    this.#onProgress = onProgress
    this.#wakeup = new Wakeup(context.io.clock)
    this.#ended = this.#run()
  }

  get count(): number {
    return this.#waiting.size
  }

  /** Of those that wait, how many have failed before. */
  get failedCount(): number {
    return this.#failedCount
  }

  /** True unless a result is on its way to the log for the first time. */
  get isAtRest(): boolean {
    return this.#failedCount >= (this.#isOrdered ? Math.min(1, this.count) : this.count)
  }

  /** Whether this instance should keep the lease, so that no other repeats what it has handled. */
  get needsLease(): boolean {
    const failingMs = this.#context.io.clock.monotonicMs() - this.#failingSinceMs
    return !this.isAtRest || (this.count > 0 && failingMs < STUCK_MS)
  }

  get #isOrdered(): boolean {
    return this.#context.handler.concurrency === 1
  }

  add(key: string, newMessage: () => Message, returned: unknown): void {
    const text = textOfResult(returned, this.#context.handler)
    this.#waiting.add({ key, newMessage, text, failureCount: 0, dueMs: 0, mayBeStored: false })
    this.#wakeup.wake()
  }

  /** A failed result whose message is gone need not keep its place until its next attempt is due. */
  retryIfGone(isGone: (key: string) => boolean): void {
    if (this.#failedCount === 0) return
    for (const result of this.#waiting) {
      if (result.dueMs === 0 || !isGone(result.key)) continue
      result.dueMs = 0
      this.#wakeup.wake()
    }
  }

  /** Tries once more to store all results. Add none afterwards. */
  close(): Promise<void> {
    this.#isClosing = true
    this.#wakeup.wake()
    return this.#ended
  }

  async #run(): Promise<void> {
    const { clock } = this.#context.io
    while (!this.#isClosing) {
      const nowMs = clock.monotonicMs()
      const due: Result[] = []
      let nextMs = Infinity
      for (const result of this.#waiting) {
        if (result.dueMs <= nowMs) due.push(result)
        else {
          nextMs = Math.min(nextMs, result.dueMs)
          if (this.#isOrdered) break
        }
      }
      if (due.length > 0) await this.#storeAll(due, false)
      else await this.#wakeup.sleep(Math.ceil(nextMs - nowMs))
    }
    await this.#storeAll([...this.#waiting], true)
  }

  /** A full disk fails them all alike, so those with the same error share a report. */
  async #storeAll(results: readonly Result[], isLastTry: boolean): Promise<void> {
    const { io, label, report } = this.#context
    const idsByError = new Map<string, string[]>()
    const onFailure = (result: Result, error: unknown): void => {
      if (this.#failedCount === 0) this.#failingSinceMs = io.clock.monotonicMs()
      if (result.failureCount === 0) this.#failedCount += 1
      const delayMs = retryDelayMs(result.failureCount++, RETRY_MS.max, RETRY_MS.first)
      result.dueMs = io.clock.monotonicMs() + delayMs
      result.mayBeStored ||= Reflect.get(Object(error) as object, 'mayBeStored') === true
      const text = describeThrown(error)
      if (!isLastTry) noteFailure(this.#context, result.key, result.failureCount, text)
      const ids = idsByError.get(text) ?? []
      idsByError.set(text, ids)
      ids.push(parseMessageKey(result.key).id)
    }
    await Promise.all(
      results.map((it) => this.#store(it).catch((error: unknown) => onFailure(it, error))),
    )
    for (const [text, [id, ...others]] of idsByError) {
      const subject = `the message ${id}${others.length > 0 ? ` and ${others.length} more` : ''}`
      const next = isLastTry
        ? 'The store closes, so handle will run again'
        : 'That is tried again, without running handle'
      const message = `Cannot run done and delete ${subject} in ${label}. ${next}: ${text}`
      report({ level: 'error', event: 'log.outbox.unfinished', message })
    }
    this.#onProgress()
  }

  async #store(result: Result): Promise<void> {
    const { name, label, handler, transactor, report } = this.#context
    const { key, newMessage, text } = result
    const removal = { outbox: name, key, mustBeFirst: this.#isOrdered }
    const outcome = await transactor.removeMessage(removal, (tx) => {
      // An unusable result fails only while its row exists, so that a discard ends the retries.
      if (text instanceof Error) throw text
      const message = newMessage()
      const run = () => handler.done?.(tx, text === undefined ? text : JSON.parse(text), message)
      const returned =
        handler.done && message.headers ? inTraceOf(name, headerList(message.headers), run) : run()
      if (returned instanceof Error) throw returned
      return returned
    })
    // An earlier result has failed. This one follows it in the next round.
    if (outcome === 'notFirst') return
    this.#waiting.delete(result)
    if (result.failureCount > 0) this.#failedCount -= 1
    if (outcome === 'removed') return
    const cause = result.mayBeStored
      ? 'Probably the attempt that seemed to fail has stored it. Otherwise it was discarded, or another instance has handled it too'
      : 'It was discarded, or another instance has handled it too. So done does not get this result'
    const message = `The message ${parseMessageKey(key).id} was handled, but is no longer in ${label}. ${cause}`
    report({ level: 'warn', event: 'log.outbox.orphaned', message })
  }
}
