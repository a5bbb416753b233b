/**
 * A reader of a state machine's changes whose position is stored under a name. Implements
 * {@link ChangeReader}, which documents the members.
 */
import type { Timer } from '#foundation/io'
import { CoalescingTask, LogError } from '#storage/log'
import { checkOptions } from '../check-options.ts'
import { ChangeFeed, FOLLOW_OPTIONS, isOffset } from './changes.ts'
import type { Changes, ChangeSource } from './changes.ts'
import type { ChangeReader, FollowOptions } from './contracts.ts'
import type { Retention } from './retention.ts'
import type { ReaderPosition } from './table.ts'

const STORE_DELAY_MS = 1_000

export class NamedReader<Change, Result> implements ChangeReader<Change> {
  readonly name: string
  readonly #feed: ChangeFeed<Change, Result>
  readonly #hasResults: boolean
  readonly #retention: Retention
  readonly #onClosed: () => void
  readonly #storeTask = new CoalescingTask(() => this.#store())
  #stored: ReaderPosition
  #offset: number
  #yieldedEnd: number
  #passed: ReaderPosition['passed']
  #timer: Timer | null = null
  /** True while storing the position keeps failing, so that only the first failure is reported. */
  #isFailing = false
  /** Set when trimming no longer waits for this position. */
  #failure: LogError | null = null
  #closing: Promise<void> | null = null

  constructor(
    source: ChangeSource,
    retention: Retention,
    position: ReaderPosition,
    hasResults: boolean,
    onClosed: () => void,
  ) {
    this.name = position.name
    this.#feed = new ChangeFeed(source, { keepsReplay: true })
    this.#hasResults = hasResults
    this.#retention = retention
    this.#onClosed = onClosed
    this.#stored = position
    this.#passed = position.passed
    this.#offset = this.#yieldedEnd = position.offset
  }

  get offset(): number {
    return this.#offset
  }

  async *changes(options: FollowOptions = {}): Changes<Change, Result> {
    checkOptions('call changes', options, FOLLOW_OPTIONS)
    const onPassed = (offset: number): void => {
      if (offset !== this.#offset) return
      const start = this.#passed?.end === offset ? this.#passed.start : offset
      this.#passed = { start, end: offset + 1 }
      this.#advance(offset + 1)
    }
    const wanted = { ...options, from: this.#offset, results: this.#hasResults }
    try {
      for await (const change of this.#feed.read(wanted, onPassed)) {
        this.#yieldedEnd = Math.max(this.#yieldedEnd, change.offset + 1)
        yield change
      }
    } catch (error) {
      throw this.#failure ?? error
    }
    if (this.#failure !== null) throw this.#failure
  }

  ack(offset: number): void {
    if (isOffset(offset) && offset < this.#yieldedEnd) return this.#advance(offset + 1)
    const message = `Cannot acknowledge ${String(offset)} in ${this.#feed.source.label}: need the offset of a change that it has yielded`
    throw new LogError('INVALID', message)
  }

  close(): Promise<void> {
    this.#feed.close()
    this.#timer?.cancel()
    return (this.#closing ??= this.#storeTask.request().finally(this.#onClosed))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /**
   * Reports a failure to store the position that no caller is waiting for. No part of
   * {@link ChangeReader}.
   */
  reportFailure(error: unknown): void {
    if (!(error instanceof LogError)) throw error
    if (this.#isFailing) return
    this.#isFailing = true
    const message = `Cannot store the position of ${this.#feed.source.label}, so changes may come again: ${error.message}`
    this.#retention.storage.report({ level: 'warn', event: 'log.reader.failed', message })
  }

  #advance(offset: number): void {
    if (this.#closing !== null || this.#failure !== null) return
    this.#offset = Math.max(this.#offset, offset)
    this.#timer ??= this.#retention.storage.io.clock.after(STORE_DELAY_MS, () => {
      this.#timer = null
      this.#storeTask.request().catch((error: unknown) => {
        this.reportFailure(error)
        this.#advance(offset)
      })
    })
  }

  async #store(): Promise<void> {
    const passed = this.#passed
    const position = { ...this.#stored, offset: this.#offset, ...(passed && { passed }) }
    if (position.offset === this.#stored.offset || this.#failure !== null) return
    if (await this.#retention.advance(position)) {
      this.#stored = position
      this.#isFailing = false
      return
    }
    const message = `Cannot go on with ${this.#feed.source.label}: it was removed, or another program has moved it back`
    this.#failure = new LogError('CONFLICT', message)
    this.#feed.close()
  }
}
