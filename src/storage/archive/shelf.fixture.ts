/** An archive in a simulated store, with a clock that the test moves and a model of what was written. */
import { deepStrictEqual, ok } from 'node:assert'
import { Prng } from '#foundation/base'
import type { Clock } from '#foundation/io'
import { SimStore } from '#foundation/simulated'
import type { Deps } from './folder.ts'
import type { ArchivedLog, Block, Extent, Point } from './point.ts'
import { inStoredOrder } from './reading/blocks.ts'
import { ArchiveReader } from './reading/reader.ts'
import type { WriterOptions } from './writing/opening.ts'
import { ArchiveWriter } from './writing/writer.ts'

export const HOUR_MS = 3_600_000
export const KEY = Buffer.alloc(32, 7)
export const START_MS = Date.UTC(2026, 0, 1)

/** A retry's delay passes at once. Longer timers wait for {@link advance}. */
class HandClock implements Clock {
  skewMs = 0
  #nowMs = 0
  readonly #timers = new Set<{ atMs: number; callback: () => void }>()

  monotonicMs(): number {
    return this.#nowMs
  }

  wallMs(): number {
    return START_MS + this.#nowMs + this.skewMs
  }

  after(delayMs: number, callback: () => void) {
    const timer = { atMs: this.#nowMs + delayMs, callback }
    this.#timers.add(timer)
    if (delayMs <= 5_000) queueMicrotask(() => this.#timers.delete(timer) && callback())
    return { cancel: () => void this.#timers.delete(timer) }
  }

  soon(callback: () => void): void {
    queueMicrotask(callback)
  }

  advance(ms: number): void {
    this.#nowMs += ms
    for (const timer of this.#timers) {
      if (timer.atMs <= this.#nowMs && this.#timers.delete(timer)) timer.callback()
    }
  }
}

export class Shelf {
  readonly clock = new HandClock()
  readonly prng: Prng
  readonly deps: Deps
  store: SimStore
  readonly warnings: string[] = []
  /** Each point that a commit returned, and the content of each block that was added. */
  readonly points = new Map<string, Point>()
  readonly contents = new Map<string, Buffer>()
  readonly #key: Buffer | undefined

  constructor({ seed = 1, key }: { seed?: number; key?: Buffer | undefined } = {}) {
    const prng = new Prng(seed)
    this.prng = prng
    this.#key = key
    const entropy = { randomBytes: (size: number) => prng.bytes(size), random: () => prng.float() }
    this.deps = { clock: this.clock, entropy }
    this.store = new SimStore(this.clock, { seed })
  }

  /** The retention is four hours, so a base is due each hour. */
  async scribe(sender = '', options: Partial<WriterOptions> = {}): Promise<Scribe> {
    const writer = await ArchiveWriter.open(this.deps, this.store.handle(undefined, sender), {
      id: 'a',
      kind: 'cluster',
      key: this.#key,
      retentionMs: 4 * HOUR_MS,
      mayBegin: true,
      onWarning: (message) => this.warnings.push(message),
      ...options,
    })
    return new Scribe(this, writer)
  }

  reader(): Promise<ArchiveReader> {
    return ArchiveReader.open(this.deps, this.store, { key: this.#key })
  }

  /** Reads all of a point, and compares it with what was written. */
  async restore(reader: ArchiveReader, id: string): Promise<void> {
    const point = await reader.load(id)
    // A commit that has failed may have left a point that the model does not know.
    deepStrictEqual(point, this.points.get(id) ?? point)
    const blocks = [...inStoredOrder(point, point.logs.keys()), ...[...point.files.values()].flat()]
    deepStrictEqual(new Set(point.packs.keys()), new Set(blocks.map(({ pack }) => pack)))
    for await (const { block, bytes } of reader.read(blocks)) {
      ok(this.contents.get(`${block.pack} ${block.position} ${block.sizeBytes}`)?.equals(bytes))
    }
  }

  /** Restores every listed point, and returns their ids. */
  async restoreAll(): Promise<string[]> {
    const reader = await this.reader()
    const ids = (await reader.points()).map(({ id }) => id)
    for (const id of ids) await this.restore(reader, id)
    return ids
  }

  /** Holds up the first request of `sender` that fits, before its effect. */
  pause(sender: string, operation: string, text: string) {
    const reached = Promise.withResolvers<void>()
    const resumed = Promise.withResolvers<void>()
    this.store.intercept = (request) => {
      if (request.sender !== sender || request.operation !== operation) return
      if (!request.key.includes(text)) return
      this.store.intercept = undefined
      reached.resolve()
      return resumed.promise
    }
    return { reached: reached.promise, resume: resumed.resolve }
  }
}

const EMPTY_LOG: ArchivedLog = { start: 0, end: 0, extents: [], wholeCopyBytes: 0, currentAtMs: 0 }

/** Stands in for the archiver. */
export class Scribe {
  readonly writer: ArchiveWriter
  readonly logs: Map<string, ArchivedLog>
  readonly files: Map<string, readonly Block[]>
  pending: Block[] = []
  readonly #shelf: Shelf

  constructor(shelf: Shelf, writer: ArchiveWriter) {
    this.#shelf = shelf
    this.writer = writer
    this.logs = new Map(writer.last?.logs)
    this.files = new Map(writer.last?.files)
  }

  async add(bytes: Buffer = this.#shelf.prng.bytes(12)): Promise<Block> {
    const block = await this.writer.add(bytes)
    this.#shelf.contents.set(`${block.pack} ${block.position} ${block.sizeBytes}`, bytes)
    return block
  }

  async append(name: string, bytes?: Buffer): Promise<void> {
    const log = this.logs.get(name) ?? EMPTY_LOG
    const nowMs = this.#shelf.clock.wallMs()
    const end = log.end + 10
    const times = { oldestMs: nowMs - 5, newestMs: nowMs }
    const extent: Extent = {
      ...(await this.add(bytes)),
      offset: log.end,
      offsetEnd: end,
      mark: 3,
      ...times,
    }
    this.logs.set(name, { ...log, end, extents: [...log.extents, extent], currentAtMs: nowMs })
  }

  /** Replaces all of the log, so that its old packs are needed no more. */
  async renew(name: string): Promise<void> {
    this.logs.delete(name)
    await this.append(name)
  }

  async commit(doubts: string[] = []): Promise<Point> {
    const { logs, files, pending } = this
    const timeMs = this.#shelf.clock.wallMs()
    const gaps = this.writer.last?.gaps ?? [
      { log: 'x', offset: 1, offsetEnd: 4, noticedMs: timeMs },
    ]
    const point = await this.writer.commit({ timeMs, doubts, logs, files, gaps }, pending)
    deepStrictEqual([point.logs, point.files, point.gaps], [logs, files, gaps])
    this.#shelf.points.set(point.id, point)
    return point
  }

  /** Each hour brings a base, a cleaning and a change. Each point frees a pack. */
  async work(hours: number, { mayClean = true, doubts = [] as string[] } = {}): Promise<void> {
    for (let count = 0; count < 2 * hours; count++) {
      this.#shelf.clock.advance(HOUR_MS / 2)
      await this.renew('busy')
      await this.commit(doubts)
      if (mayClean) await this.writer.clean()
    }
  }

  /** Writes a base, so that the next `clean` does its work. */
  async commitBase(): Promise<Point> {
    this.#shelf.clock.advance(HOUR_MS)
    return this.commit()
  }
}
