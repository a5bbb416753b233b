/** A fake clock, log and telemetry that a test controls. */
import type { Clock, LogLevel, Telemetry, Timer } from '#foundation/io'
import { NO_HISTORY } from '#kafka/coordinator-records'
import { errorCodes } from '#kafka/protocol'
import { offsetEndOf, readBatchHeader, stampBatch } from '#kafka/records'
import type { Histories } from './histories.ts'
import type { KnownTopic, TopicsView } from './machine.ts'
import { ShardLogError } from './shard-log.ts'
import type { AppendedBatch, ShardLog } from './shard-log.ts'

/** Waits until pending promise callbacks have run. */
export async function settle(): Promise<void> {
  for (let i = 0; i < 5; i++) await new Promise<void>((resolve) => setImmediate(resolve))
}

export class FakeClock implements Clock {
  nowMs = 0
  /** How far the clock moves whenever somebody reads it. */
  tickMs = 0
  soonCount = 0
  armedCount = 0
  readonly #timers = new Set<{ atMs: number; callback: () => void }>()

  monotonicMs(): number {
    return (this.nowMs += this.tickMs)
  }

  wallMs(): number {
    return 1_700_000_000_000 + Math.floor(this.nowMs)
  }

  after(delayMs: number, callback: () => void): Timer {
    const timer = { atMs: this.nowMs + delayMs, callback }
    this.#timers.add(timer)
    this.armedCount += 1
    return { cancel: () => void this.#timers.delete(timer) }
  }

  soon(callback: () => void): void {
    this.soonCount += 1
    setImmediate(callback)
  }

  get timerCount(): number {
    return this.#timers.size
  }

  async advance(ms: number): Promise<void> {
    const endMs = this.nowMs + ms
    for (;;) {
      const due = [...this.#timers]
        .filter(({ atMs }) => atMs <= endMs)
        .sort((a, b) => a.atMs - b.atMs)[0]
      if (due === undefined) break
      this.#timers.delete(due)
      this.nowMs = Math.max(this.nowMs, due.atMs)
      due.callback()
      await settle()
    }
    this.nowMs = endMs
    await settle()
  }
}

export interface LogLine {
  readonly level: LogLevel
  readonly event: string
}

export function fakeTelemetry(lines: LogLine[] = []): Telemetry {
  return {
    log: (level, event) => void lines.push({ level, event }),
    metrics: { register: () => () => {}, all: () => [] },
  }
}

export function fakeTopics(...topics: readonly KnownTopic[]): TopicsView {
  return {
    byName: (name) => topics.find((topic) => topic.name === name),
    byId: (id) => topics.find((topic) => topic.id === id),
    [Symbol.iterator]: () => topics.values(),
  }
}

export class FakeLog implements ShardLog {
  currentEpoch = 1
  isInDoubt = false
  open = (): Promise<void> => Promise.resolve()
  confirm: ShardLog['confirm'] = () => true
  batchBytesMax = 1_000_000
  logStart = 0
  logEnd = 0
  highWatermark = 0
  /** Appends throw this error. */
  appendError = 0
  /** Called before an append does anything. */
  onAppend: () => void = () => {}
  /** Commits wait for {@link commit}. */
  holdsCommits = false
  readError: Error | null = null
  beforeRead: () => Promise<void> = () => Promise.resolve()
  readCount = 0
  readonly batches: Buffer[] = []
  #waiting: Array<{
    offsetEnd: number
    resolve: () => void
    reject: (error: Error) => void
  }> = []

  /** Adds a batch as if an earlier leader had appended it. */
  preload(batch: Buffer, isCommitted = true): void {
    stampBatch(batch, 0, this.logEnd, this.currentEpoch)
    this.batches.push(batch)
    this.logEnd = offsetEndOf(readBatchHeader(batch, 0))
    if (isCommitted) this.highWatermark = this.logEnd
  }

  async read(fromOffset: number): Promise<Buffer> {
    this.readCount += 1
    await this.beforeRead()
    if (this.readError !== null) throw this.readError
    const index = this.batches.findIndex(
      (batch) => offsetEndOf(readBatchHeader(batch, 0)) > fromOffset,
    )
    return Buffer.concat(index < 0 ? [] : this.batches.slice(index, index + 2))
  }

  append(batch: Buffer): AppendedBatch {
    this.onAppend()
    if (this.appendError !== 0) throw new ShardLogError(this.appendError, 'Cannot append')
    this.preload(batch, !this.holdsCommits)
    return { offsetEnd: this.logEnd, committed: this.whenCommitted(this.logEnd) }
  }

  whenCommitted(offsetEnd: number): Promise<void> {
    if (this.highWatermark >= offsetEnd) return Promise.resolve()
    return new Promise((resolve, reject) => this.#waiting.push({ offsetEnd, resolve, reject }))
  }

  deleteBefore(offset: number): void {
    this.logStart = Math.max(this.logStart, offset)
  }

  /** Moves the high watermark. */
  async commit(offsetEnd: number = this.logEnd): Promise<void> {
    this.highWatermark = offsetEnd
    const ready = this.#waiting.filter((entry) => entry.offsetEnd <= offsetEnd)
    this.#waiting = this.#waiting.filter((entry) => entry.offsetEnd > offsetEnd)
    for (const { resolve } of ready) resolve()
    await settle()
  }

  /** Truncates the uncommitted batches and rejects the promises that wait for them. */
  async lose(errorCode: number = errorCodes.NOT_LEADER_OR_FOLLOWER): Promise<void> {
    const waiting = this.#waiting
    this.#waiting = []
    while (this.logEnd > this.highWatermark) {
      const cut = this.batches.pop()
      if (cut === undefined) break
      this.logEnd = readBatchHeader(cut, 0).baseOffset
    }
    for (const { reject } of waiting) reject(new ShardLogError(errorCode, 'Lost'))
    await settle()
  }
}

/** Partitions that validate no epoch, so that each position is taken as it is. */
export const NO_HISTORIES: Histories = {
  epochOf: () => 0,
  validateEpoch: () => NO_HISTORY,
  endOf: () => Promise.resolve(Infinity),
  recallEndOf: () => undefined,
  isSilent: () => false,
  silenceMsOf: () => 0,
}
