/**
 * Hands the store's transactions to one subscriber's handler, one at a time, and retries failures.
 *
 * Each instance that runs the subscriber reads the log at its own pace. About once a second it stores
 * its progress in the log's named reader of the same name. That reader keeps the furthest progress of
 * all instances: the log is not trimmed beyond it, and an instance that opens begins there.
 */
import { retryDelayMs } from '#foundation/base'
import {
  nextTurn,
  sleepUnlessAborted,
  unlessAborted,
  within,
  withProcessKeptAlive,
} from '#foundation/io'
import type { Timer } from '#foundation/io'
import { LogError } from '#storage/log'
import { isFurther, nodeUtil } from '#libraries/state-machine'
import type { Progress, Retention } from '#libraries/state-machine'
import type { Subscriber } from './contracts.ts'
import { hasCode } from './errors.ts'
import { offsetAfter, recordsAt, transactionsOf } from './feed.ts'
import type { FeedRecord } from './feed.ts'
import { offsetOf } from './format.ts'
import type { StoreContext } from './host.ts'
import type { AnyTables } from './view.ts'

const STORE_DELAY_MS = 1_000
const RETRY_MS = { first: 100, max: 30_000 }
const SLOW_MS = 60_000
const CLOSE_WAIT_MS = 5_000

/** `offset` is the first record to read. `handledLast` may name a transaction in it to go on after. */
export interface DeliveryStart extends Progress {
  readonly name: string
  readonly handler: Subscriber<AnyTables>
  /** Set for a projection, which `subscribe` starts: the position that its database has reached. */
  readonly after?: string
  /** Reads that position again, if the program has passed a function as `after`. */
  readonly readPosition?: () => Promise<string>
}

export class Delivery {
  readonly #context: StoreContext
  readonly #retention: Retention
  readonly #start: DeliveryStart
  readonly #subject: string
  readonly #stop = new AbortController()
  readonly #ended: Promise<void>
  /** The first record that is not wholly handled. */
  #offset: number
  /** The position of the last handled transaction, or empty. None up to it is delivered again. */
  #position: string
  /** What this instance last stored in the named reader. */
  #stored: Progress
  /** The delivery stops when it reaches this offset. Only `close` lowers it. */
  #offsetEnd = Infinity
  /** Runs from the first progress that is not stored, until the attempt to store it has ended. */
  #timer: Timer | null = null
  /** The failures in a row, which lengthen the pause before the next attempt. */
  #failureCount = 0
  #isStoringFailed = false
  #closing: Promise<void> | null = null

  constructor(context: StoreContext, retention: Retention, start: DeliveryStart) {
    this.#context = context
    this.#retention = retention
    this.#start = start
    this.#subject = `The subscriber '${start.name}' of ${context.settings.label}`
    this.#offset = start.offset
    this.#stored = start
    this.#position = start.after ?? ''
    this.#ended = this.#run()
  }

  get name(): string {
    return this.#start.name
  }

  get offset(): number {
    return this.#offset
  }

  get isStopped(): boolean {
    return this.#stop.signal.aborted
  }

  /**
   * Ends the delivery, and stores its progress. It waits at most 5 s for the handler, so it ends even
   * if that hangs or is the caller. It never rejects.
   *
   * @param catchesUp first delivers what the store has by now, unless the handler is failing
   */
  close({ catchesUp = false } = {}): Promise<void> {
    return (this.#closing ??= withProcessKeptAlive(async () => {
      this.#offsetEnd = catchesUp && this.#failureCount === 0 ? this.#context.machine.appliedEnd : 0
      if (this.#offset >= this.#offsetEnd) this.#stop.abort()
      await within(this.#context.io.clock, CLOSE_WAIT_MS, this.#ended)
      this.#stop.abort()
      this.#timer?.cancel()
      await this.storeProgress()
    }))
  }

  async #run(): Promise<void> {
    const { io } = this.#context
    const { signal } = this.#stop
    // Let `openStore` resolve first, because a handler may use the store that it returns.
    await nextTurn(io.clock)
    while (!this.isStopped) {
      try {
        for (const record of await unlessAborted(signal, () => this.#nextRecords()))
          await this.#deliver(record)
        await nextTurn(io.clock)
      } catch (error) {
        if (!this.isStopped) await this.#onFailure(error)
      }
    }
  }

  async #onFailure(error: unknown): Promise<void> {
    const { io, report } = this.#context
    const isFirst = this.#failureCount === 0
    const delayMs = retryDelayMs(this.#failureCount++, RETRY_MS.max, RETRY_MS.first)
    // If the projection's database cannot be read either, the next attempt reports that.
    const position = (await this.#start.readPosition?.().catch(() => '')) ?? ''
    // Another instance may have been faster: it has moved the projection on, or has let the log be
    // trimmed. The next attempt deals with both, so only a second failure is reported.
    const isOvertaken = position > this.#position || hasCode(error, 'OUT_OF_RANGE')
    if (!(isFirst && isOvertaken)) {
      const message = `${this.#subject} has failed at offset ${this.#offset}, and tries again in ${delayMs} ms. The log grows until it succeeds or is removed: ${describe(error)}`
      report({ level: 'error', event: 'log.subscriber.failed', message })
    }
    if (this.#closing !== null) this.#stop.abort()
    await sleepUnlessAborted(io.clock, delayMs, this.#stop.signal)
  }

  async #nextRecords(): Promise<FeedRecord[]> {
    const { machine } = this.#context
    if (this.#failureCount > 0) await this.#checkReader()
    await machine.waitFor(() => machine.appliedEnd > this.#offset, { signal: this.#stop.signal })
    return recordsAt(this.#context, this.#offset)
  }

  async #deliver(record: FeedRecord): Promise<void> {
    const { machine, io, report } = this.#context
    const { handler } = this.#start
    const { signal } = this.#stop
    const warn = (): void => {
      const message = `${this.#subject} has been busy with one transaction for ${SLOW_MS} ms, and gets no other meanwhile. Give what it waits for a timeout`
      if (!this.isStopped) report({ level: 'warn', event: 'log.subscriber.slow', message })
    }
    const transactions = [...transactionsOf(record, machine.state.storeId)]
    // After a restore, another record may lie at this offset. Nothing of that one is left out.
    const { offset, handledLast = '' } = this.#start
    const resumes = record.offset === offset && handledLast > this.#position
    if (resumes && transactions.some((it) => it.position === handledLast))
      this.#position = handledLast
    for (const transaction of transactions) {
      if (transaction.position <= this.#position) continue
      signal.throwIfAborted()
      const timer = io.clock.after(SLOW_MS, warn)
      try {
        await handler(transaction, { signal })
      } finally {
        timer.cancel()
      }
      this.#position = transaction.position
      this.#failureCount = 0
      this.#storeSoon()
    }
    this.#failureCount = 0
    this.#moveTo(record.offset + 1)
  }

  /**
   * Runs before each retry. It ends the delivery if the subscriber was removed. If the records that
   * this instance still needs were trimmed, it moves on to the log's start, or fails the store.
   */
  async #checkReader(): Promise<void> {
    const { log, report, settings, fail } = this.#context
    const reader = (await this.#retention.list()).find(({ name }) => name === this.#start.name)
    if (reader === undefined) return this.#endAsRemoved()
    if (this.#start.after !== undefined) return this.#findProjection()
    const { start } = log
    if (this.#offset >= start) return
    const gone = `offsets ${this.#offset} to ${start - 1}`
    const { onOvertaken } = settings
    if (reader.offset < start) {
      const message = `${this.#subject} goes on without ${gone}, which were deleted by force`
      report({ level: 'error', event: 'log.reader.lost', message })
    } else if (onOvertaken === undefined) {
      const message = `${this.#subject} has fallen behind in this instance, and has missed ${gone}, so its cache may be stale. The store has closed: start the program again. To go on instead, pass onOvertaken, and clear the cache there`
      report({ level: 'error', event: 'log.subscriber.overtaken', message })
      this.#stop.abort()
      return fail(new LogError('FAILED', message, undefined, false))
    } else {
      await onOvertaken(this.#start.name)
      const message = `${this.#subject} has fallen behind in this instance, and leaves out ${gone}, which another instance has handled`
      report({ level: 'warn', event: 'log.subscriber.overtaken', message })
    }
    this.#failureCount = 0
    this.#moveTo(start)
  }

  /**
   * Goes on from the position in the projection's database, which may have moved either way. A
   * projection must miss no transaction, so this rejects with OUT_OF_RANGE if the log lacks one.
   */
  async #findProjection(): Promise<void> {
    const { name, readPosition } = this.#start
    const position = (await readPosition?.()) ?? this.#position
    const offset = await offsetAfter(this.#context, position)
    this.#stop.signal.throwIfAborted()
    if (position < this.#position) {
      await this.#retention.register(name, () => offset)
      this.#stored = { offset }
    } else if (position > this.#position) this.#failureCount = 0
    this.#position = position
    this.#moveTo(offset)
  }

  #moveTo(offset: number): void {
    this.#offset = offset
    if (offset >= this.#offsetEnd) this.#stop.abort()
    this.#storeSoon()
  }

  /** A projection needs no `handledLast`, because its own database has its position. */
  get #progress(): Progress {
    const offset = this.#offset
    const isWithinRecord = this.#start.after === undefined && offsetOf(this.#position) === offset
    return isWithinRecord ? { offset, handledLast: this.#position } : { offset }
  }

  #storeSoon(): void {
    if (this.#timer !== null || this.isStopped || !isFurther(this.#progress, this.#stored)) return
    this.#timer = this.#context.io.clock.after(STORE_DELAY_MS, () => {
      void this.storeProgress().then(() => {
        this.#timer = null
        this.#storeSoon()
      })
    })
  }

  /** It reports the first of a series of failures, and does not reject for them. */
  async storeProgress(): Promise<void> {
    const progress = this.#progress
    const { name } = this.#start
    if (!isFurther(progress, this.#stored)) return
    const reader = this.#retention.storage.table.readers.get(name)
    if (reader === undefined) return this.#endAsRemoved()
    try {
      if (await this.#retention.advance({ name, id: reader.id, ...progress }))
        this.#stored = progress
      this.#isStoringFailed = false
    } catch (error) {
      if (!(error instanceof LogError)) throw error
      if (this.#isStoringFailed) return
      this.#isStoringFailed = true
      const message = `${this.#subject} cannot store its position, so transactions may come again: ${error.message}`
      this.#context.report({ level: 'warn', event: 'log.reader.failed', message })
    }
  }

  #endAsRemoved(): void {
    if (this.isStopped) return
    this.#stop.abort()
    const message = `${this.#subject} was removed, and has ended in this instance`
    this.#context.report({ level: 'warn', event: 'log.subscriber.removed', message })
  }
}

/** The text for an event's message. A handler may throw values that are no errors. */
function describe(error: unknown): string {
  if (error instanceof LogError) return error.message
  return error instanceof Error ? (error.stack ?? error.message) : nodeUtil().inspect(error)
}
