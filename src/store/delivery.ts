/**
 * The loop of one subscriber in one instance. It has its own offset. The instances share only a named
 * reader, which holds the log at the furthest of their offsets.
 */
import { retryDelayMs } from '../base/index.ts'
import {
  nextTurn,
  sleepUnlessAborted,
  unlessAborted,
  within,
  withProcessKeptAlive,
} from '../io/index.ts'
import type { Timer } from '../io/index.ts'
import { LogError } from '../log/index.ts'
import { nodeUtil } from '../machine/index.ts'
import type { LogRecord, Retention } from '../machine/index.ts'
import type { Subscriber } from './contracts.ts'
import { hasCode } from './errors.ts'
import { offsetAfter, recordsAt, transactionsOf } from './feed.ts'
import type { StoreContext } from './host.ts'
import type { AnyTables } from './view.ts'

const STORE_DELAY_MS = 1_000
const RETRY_MS = { first: 100, max: 30_000 }
const SLOW_MS = 60_000
const CLOSE_WAIT_MS = 5_000

export interface DeliveryStart {
  readonly name: string
  readonly handler: Subscriber<AnyTables>
  readonly offset: number
  /** Only a projection has these. */
  readonly after?: string
  readonly readPosition?: () => Promise<string>
}

export class Delivery {
  readonly #context: StoreContext
  readonly #retention: Retention
  readonly #start: DeliveryStart
  readonly #subject: string
  readonly #stop = new AbortController()
  readonly #ended: Promise<void>
  /** All records below it are handled, and all transactions up to the position. */
  #offset: number
  #position: string
  #storedOffset: number
  /** Closing sets where it stops. */
  #offsetEnd = Infinity
  /** Set until the offset is stored. */
  #timer: Timer | null = null
  #failureCount = 0
  #isStoringFailed = false
  #closing: Promise<void> | null = null

  constructor(context: StoreContext, retention: Retention, start: DeliveryStart) {
    this.#context = context
    this.#retention = retention
    this.#start = start
    this.#subject = `The subscriber '${start.name}' of ${context.settings.label}`
    this.#offset = this.#storedOffset = start.offset
    this.#position = start.after ?? ''
    this.#ended = this.#run()
  }

  get offset(): number {
    return this.#offset
  }

  get isStopped(): boolean {
    return this.#stop.signal.aborted
  }

  /** It never rejects. A handler that hangs, or that calls this itself, only delays it. */
  close({ catchesUp = false } = {}): Promise<void> {
    return (this.#closing ??= withProcessKeptAlive(async () => {
      this.#offsetEnd = catchesUp && this.#failureCount === 0 ? this.#context.machine.appliedEnd : 0
      if (this.#offset >= this.#offsetEnd) this.#stop.abort()
      await within(this.#context.io.clock, CLOSE_WAIT_MS, this.#ended)
      this.#stop.abort()
      this.#timer?.cancel()
      await this.#storeOffset()
    }))
  }

  async #run(): Promise<void> {
    const { io } = this.#context
    const { signal } = this.#stop
    // A handler may use the variable that gets the store.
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
    // If this fails too, the next attempt reports it.
    const position = (await this.#start.readPosition?.().catch(() => '')) ?? ''
    const isOvertaken = position > this.#position || hasCode(error, 'OUT_OF_RANGE')
    if (!(isFirst && isOvertaken)) {
      const message = `${this.#subject} has failed at offset ${this.#offset}, and tries again in ${delayMs} ms. The log grows until it succeeds or is removed: ${describe(error)}`
      report({ level: 'error', event: 'log.subscriber.failed', message })
    }
    if (this.#closing !== null) this.#stop.abort()
    await sleepUnlessAborted(io.clock, delayMs, this.#stop.signal)
  }

  async #nextRecords(): Promise<LogRecord[]> {
    const { machine } = this.#context
    if (this.#failureCount > 0) await this.#checkReader()
    await machine.waitFor(() => machine.appliedEnd > this.#offset, { signal: this.#stop.signal })
    return recordsAt(this.#context, this.#offset)
  }

  async #deliver(record: LogRecord): Promise<void> {
    const { machine, io, report } = this.#context
    const { handler } = this.#start
    const { signal } = this.#stop
    const warn = (): void => {
      const message = `${this.#subject} has been busy with one transaction for ${SLOW_MS} ms, and gets no other meanwhile. Give what it waits for a timeout`
      if (!this.isStopped) report({ level: 'warn', event: 'log.subscriber.slow', message })
    }
    for (const transaction of transactionsOf(record, machine.state.storeId)) {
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
    }
    this.#failureCount = 0
    this.#moveTo(record.offset + 1)
  }

  /** After a failure: the reader may be removed, or the log trimmed beyond this instance. */
  async #checkReader(): Promise<void> {
    const { log, report } = this.#context
    const reader = (await this.#retention.list()).find(({ name }) => name === this.#start.name)
    if (reader === undefined) return this.#endAsRemoved()
    if (this.#start.after !== undefined) return this.#findProjection()
    const { start } = log
    if (this.#offset >= start) return
    const gone = `offsets ${this.#offset} to ${start - 1}`
    if (reader.offset >= start) {
      const message = `${this.#subject} has fallen behind in this instance, and leaves out ${gone}, which another instance has handled`
      report({ level: 'warn', event: 'log.subscriber.overtaken', message })
    } else {
      const message = `${this.#subject} goes on without ${gone}, which were deleted by force`
      report({ level: 'error', event: 'log.reader.lost', message })
    }
    this.#failureCount = 0
    this.#moveTo(start)
  }

  /** A projection leaves out nothing that its own position does not cover. */
  async #findProjection(): Promise<void> {
    const { name, readPosition } = this.#start
    const position = (await readPosition?.()) ?? this.#position
    const offset = await offsetAfter(this.#context, position)
    this.#stop.signal.throwIfAborted()
    if (position < this.#position) {
      await this.#retention.register(name, () => offset)
      this.#storedOffset = offset
    } else if (position > this.#position) this.#failureCount = 0
    this.#position = position
    this.#moveTo(offset)
  }

  #moveTo(offset: number): void {
    this.#offset = offset
    if (offset >= this.#offsetEnd) this.#stop.abort()
    if (this.isStopped || offset === this.#storedOffset) return
    this.#timer ??= this.#context.io.clock.after(STORE_DELAY_MS, () => {
      void this.#storeOffset().then(() => {
        this.#timer = null
        this.#moveTo(this.#offset)
      })
    })
  }

  async #storeOffset(): Promise<void> {
    const offset = this.#offset
    const { name } = this.#start
    if (offset === this.#storedOffset) return
    const reader = this.#retention.storage.table.readers.get(name)
    if (reader === undefined) return this.#endAsRemoved()
    try {
      if (await this.#retention.advance({ name, id: reader.id, offset }))
        this.#storedOffset = offset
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

/** A handler may throw anything. */
function describe(error: unknown): string {
  if (error instanceof LogError) return error.message
  return error instanceof Error ? (error.stack ?? error.message) : nodeUtil().inspect(error)
}
