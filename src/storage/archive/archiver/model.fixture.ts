/** Logs in memory as a {@link Source}, and an archiver on them in simulated time. */
import { deepStrictEqual, ok } from 'node:assert'
import { present } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { Clock } from '#foundation/io'
import { SimStore, World } from '#foundation/simulated'
import { buildBatch, readRecords, wholeBatches } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import type { Point } from '../point.ts'
import { ArchiveReader } from '../reading/reader.ts'
import type { Ancestry, Fetched, LogBounds, Reading, Source, FetchRange } from '../source.ts'
import { Archiver } from './archiver.ts'
import type { ArchiverEvent, ArchiverOptions } from './contracts.ts'

export const MINUTE_MS = 60_000
export const HOUR_MS = 60 * MINUTE_MS

interface Entry {
  readonly offset: number
  readonly key: string
  readonly value: string | null
}

interface Batch {
  readonly offset: number
  readonly offsetEnd: number
  readonly epoch: number
  entries: readonly Entry[]
  bytes?: Buffer | undefined
  horizonMs?: number
  isDamaged?: boolean
}

export class ModelLog {
  start = 0
  end = 0
  batches: Batch[] = []
  /** Where each epoch ends. The current one is not listed. */
  epochEnds: number[] = []
  isReachable = true
  mayBeCut = true
  tombstoneMs: number | null

  constructor(tombstoneMs: number | null) {
    this.tombstoneMs = tombstoneMs
  }

  append(...pairs: ReadonlyArray<readonly [key: string, value: string | null]>): void {
    const offset = this.end
    const entries = pairs.map(([key, value]) => ({ offset: this.end++, key, value }))
    this.batches.push({ offset, offsetEnd: this.end, epoch: this.epochEnds.length, entries })
  }

  /** Spares the last batch, as a broker spares the active segment. */
  compact(nowMs: number): void {
    const cleaned = this.batches.slice(0, -1)
    const newest = new Map(cleaned.flatMap((x) => x.entries).map((entry) => [entry.key, entry]))
    for (const batch of cleaned) {
      const isExpired = nowMs >= (batch.horizonMs ?? Infinity)
      batch.horizonMs ??= nowMs + (this.tombstoneMs ?? 0)
      const left = batch.entries.filter(
        (entry) => newest.get(entry.key) === entry && (entry.value !== null || !isExpired),
      )
      if (left.length < batch.entries.length) [batch.entries, batch.bytes] = [left, undefined]
    }
    this.batches = this.batches.filter(({ entries }) => entries.length > 0)
  }

  /** Makes a batch unreadable, by its index. */
  damage(index: number): void {
    Object.assign(this.batches[index] ?? {}, { isDamaged: true })
  }

  repair(): void {
    for (const batch of this.batches) batch.isDamaged = false
  }

  removeBefore(offset: number): void {
    this.start = Math.max(this.start, offset)
    this.batches = this.batches.filter(({ offsetEnd }) => offsetEnd > this.start)
  }

  cut(batchCount: number): void {
    const kept = this.batches.slice(0, Math.max(1, this.batches.length - batchCount))
    this.end = kept.at(-1)?.offsetEnd ?? this.end
    this.batches = kept
    this.epochEnds = [...this.epochEnds, this.end].map((end) => Math.min(end, this.end))
  }

  get state(): string {
    const entries = this.batches.flatMap((batch) => batch.entries)
    return stateOf(this, entries, this.tombstoneMs !== null)
  }
}

/** What a reader gets from the log: all records, or each key's value if it is compacted. */
function stateOf(
  { start, end }: { start: number; end: number },
  all: readonly Entry[],
  isCompacted: boolean,
): string {
  const entries = all.filter(({ offset }) => offset >= start)
  const newest = new Map(entries.map((entry) => [entry.key, entry]))
  const shown = isCompacted
    ? entries.filter((entry) => newest.get(entry.key) === entry && entry.value !== null)
    : entries
  return `${start}..${end} ${shown.map((x) => `${x.offset}:${x.key}=${x.value}`).join(' ')}`
}

function bytesOf(batch: Batch): Buffer {
  const records = batch.entries.map(({ offset, key, value }) => ({
    key: Buffer.from(key),
    value: value === null ? null : Buffer.from(value),
    offsetDelta: offset - batch.offset,
  }))
  return (batch.bytes ??= buildBatch(records, {
    baseOffset: batch.offset,
    leaderEpoch: batch.epoch,
    lastOffsetDelta: batch.offsetEnd - batch.offset - 1,
    timestampMs: 1,
  }))
}

export class ModelSource implements Source {
  readonly logs = new Map<string, ModelLog>()
  file = 'first'
  stamps: readonly string[] = []
  readonly ancestry: Ancestry = {
    stamps: async () => this.stamps,
    keep: async (stamps) => Boolean((this.stamps = stamps)),
    compare: async () => null,
  }
  fetchMs = 1
  /** Of one answer, and of one fetch. */
  batchesMax = Infinity
  answersMax = Infinity
  wantCount = 0
  beforeFetch: () => void = () => {}
  /** The states that readings have seen, by their time. Null if nobody will compare. */
  states: Map<number, Array<Map<string, string>>> | null = new Map()
  readonly #clock: Clock
  #versions = new Map<string, number>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  create(name: string, tombstoneMs: number | null = null): ModelLog {
    const log = new ModelLog(tombstoneMs)
    this.logs.set(name, log)
    return log
  }

  async read(): Promise<Reading> {
    await sleep(this.#clock, 1)
    const logs = new Map<string, LogBounds | null>()
    for (const [name, { start, end, epochEnds, tombstoneMs, mayBeCut, isReachable }] of this.logs) {
      const bounds = { start, end, version: epochEnds.length, tombstoneMs, mayBeCut }
      logs.set(name, isReachable ? bounds : null)
    }
    this.#versions = new Map([...this.logs].map(([name, log]) => [name, log.epochEnds.length]))
    const { file, states } = this
    if (states !== null) {
      const state = new Map([...this.logs].map(([name, log]) => [name, log.state]))
      const nowMs = this.#clock.wallMs()
      states.set(nowMs, [...(states.get(nowMs) ?? []), state.set('file', file)])
    }
    return {
      version: file,
      doubts: [...logs.values()].includes(null) ? ['A log has no leader.'] : [],
      logs,
      files: new Map([['file', { version: file, read: async () => Buffer.from(file) }]]),
    }
  }

  async fetch(wants: readonly FetchRange[]): Promise<Fetched[]> {
    await sleep(this.#clock, this.fetchMs)
    this.beforeFetch()
    this.wantCount += wants.length
    return wants.slice(0, this.answersMax).map((want) => this.#answer(want))
  }

  markOf(header: BatchHeader): number {
    return header.leaderEpoch
  }

  #answer({ log: name, offset, previous }: FetchRange): Fetched {
    const log = this.logs.get(name)
    if (log?.isReachable !== true || log.epochEnds.length !== this.#versions.get(name)) {
      return { log: name, kind: 'failed', reason: 'it has another leader' }
    }
    if (previous !== null && previous.offsetEnd > (log.epochEnds[previous.mark] ?? log.end)) {
      return { log: name, kind: 'diverged' }
    }
    if (offset < log.start) return { log: name, kind: 'removed', start: log.start }
    const batches = log.batches.filter((x) => x.offsetEnd > offset).slice(0, this.batchesMax)
    const damaged = batches.findIndex(({ isDamaged }) => isDamaged)
    if (damaged === 0) return { log: name, kind: 'damaged', reason: 'its checksum is wrong' }
    const sound = damaged < 0 ? batches : batches.slice(0, damaged)
    return { log: name, kind: 'batches', bytes: Buffer.concat(sound.map(bytesOf)) }
  }
}

export class Rig {
  readonly world: World
  readonly source: ModelSource
  readonly store: SimStore
  readonly events: ArchiverEvent[] = []
  archiver: Archiver
  isBegun = false
  /** For the next archiver that starts. */
  readonly options: { -readonly [K in keyof ArchiverOptions]?: ArchiverOptions[K] }
  readonly #io

  /** The archiver's first round begins when time first passes. */
  constructor(seed = 1, options: Partial<ArchiverOptions> = {}) {
    this.world = new World({ seed })
    this.#io = this.world.machine('m').process('p').io
    this.options = { ...options }
    this.source = new ModelSource(this.#io.clock)
    this.store = new SimStore(this.#io.clock, { seed })
    this.archiver = this.#start()
  }

  get nowMs(): number {
    return this.#io.clock.wallMs()
  }

  get points(): Point[] {
    return this.events.flatMap((event) => (event.kind === 'point' ? [event.point] : []))
  }

  get point(): Point {
    return present(this.archiver.status.point, 'there is an exact point')
  }

  /** Lets time pass in `count` steps, and calls `change` before each. */
  async run(stepMs: number, count = 1, change: (step: number) => void = () => {}): Promise<void> {
    await this.finish(
      (async () => {
        for (let step = 0; step < count; step++) {
          change(step)
          await sleep(this.#io.clock, stepMs)
        }
      })(),
    )
  }

  finish<T>(work: Promise<T>): Promise<T> {
    return this.world.settle(work)
  }

  async restart(): Promise<void> {
    await this.finish(this.archiver.stop())
    this.archiver = this.#start()
  }

  /** Reads the point back from the store. */
  stateAt(point: Point): Promise<Map<string, string>> {
    return this.finish(this.#stateAt(point))
  }

  /** As a restore reads it, with nothing from the archiver's memory. Default: the newest exact point. */
  restored(id?: string): Promise<Map<string, string>> {
    const read = async () => {
      const reader = await ArchiveReader.open(this.#io, this.store, {
        id: this.archiver.status.line?.identity.id,
        key: this.options.key,
      })
      const { point } = await reader.choose({ id })
      return this.#stateAt(await reader.load(point.id), reader)
    }
    return this.finish(read())
  }

  /** Each exact point that the store still has must be what a reading of its time has seen. */
  async checkPoints(): Promise<void> {
    await this.finish(this.archiver.stop())
    await this.finish(this.#checkPoints())
  }

  async #checkPoints(): Promise<void> {
    const reader = await ArchiveReader.open(this.#io, this.store, { key: this.options.key })
    const exact = (await reader.points()).filter(({ isExact }) => isExact)
    ok(exact.length > 0)
    const known = new Map(this.points.map((point) => [point.id, point]))
    for (const { id, timeMs } of exact) {
      const state = await this.#stateAt(known.get(id) ?? (await reader.load(id)), reader)
      deepStrictEqual(state, this.source.states?.get(timeMs)?.at(-1))
    }
    for (const event of this.events) ok(event.kind !== 'failure' || 'code' in event.error)
  }

  async #stateAt(point: Point, opened?: ArchiveReader): Promise<Map<string, string>> {
    const id = this.archiver.status.line?.identity.id
    const reader =
      opened ?? (await ArchiveReader.open(this.#io, this.store, { id, key: this.options.key }))
    const state = new Map([['file', String(await reader.readFile(point, 'file'))]])
    for (const [name, log] of point.logs) {
      const entries: Entry[] = []
      for await (const { bytes } of reader.read(log.extents)) {
        for (const header of wholeBatches(bytes)) {
          for (const { offset, key, value } of readRecords(bytes, header)) {
            entries.push({ offset, key: String(key), value: value?.toString() ?? null })
          }
        }
      }
      state.set(name, stateOf(log, entries, name.startsWith('compacted')))
    }
    return state
  }

  #start(): Archiver {
    const archiver = new Archiver(this.#io, this.store, this.source, {
      id: 'a',
      kind: 'cluster',
      intervalMs: 10_000,
      retentionMs: -1,
      checkIntervalMs: -1,
      isBegun: () => this.isBegun,
      onBegun: () => void (this.isBegun = true),
      onEvent: (event) => this.events.push(event),
      ...this.options,
    })
    this.#io.clock.after(0, () => archiver.start())
    return archiver
  }
}
