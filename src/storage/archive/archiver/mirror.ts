/**
 * The in-memory state of the logs and files that the next point will hold. A `Mirror` lives as long
 * as one `ArchiveWriter`, and starts from that writer's last point.
 */
import { AssertionError, inChunksOf } from '#foundation/base'
import type { Clock } from '#foundation/io'
import type { BadPack } from '../checking/faults.ts'
import type { PointBody } from '../format/bodies.ts'
import { isStampFile, stampFileOf, stampOf, stampsToKeep } from '../format/stamps.ts'
import { holesOf } from '../point.ts'
import type { Block, Extent, Gap, Point } from '../point.ts'
import type { Ancestry, Reading, Source, SourceFile } from '../source.ts'
import type { ArchiveWriter } from '../writing/writer.ts'
import { runJobs } from './fetching.ts'
import { FollowedLog } from './followed-log.ts'
import type { FollowTools } from './followed-log.ts'
import { rescue } from './repack.ts'
import { emptyLog, gapsAfter, sparsePacksOf } from './rules.ts'
import { Sweep } from './sweep.ts'
import { UpkeepQueue } from './upkeep.ts'

const FILE_BLOCK_BYTES = 4 * 1024 * 1024
const DOUBTS_MAX = 10
const NO_BLOCKS: readonly Block[] = []

export interface MirrorOptions {
  readonly retentionMs: number
  /** A log that appears after so long without a reading has lost what it lacks. */
  readonly awayMs: number
  readonly repairMs: number
  onRenewal(log: string): void
}

export class Mirror {
  readonly writer: ArchiveWriter
  readonly sweep: Sweep
  readonly #clock: Clock
  readonly #source: Source
  readonly #options: MirrorOptions
  readonly #tools: FollowTools
  readonly #logs = new Map<string, FollowedLog>()
  readonly #files: Map<string, readonly Block[]>
  readonly #fileVersions = new Map<string, string>()
  readonly #upkeep: UpkeepQueue
  readonly #stamper: Stamper
  #stamp: string | null = null
  /** The logs that have not reached the reading's end. */
  readonly #behind = new Map<string, FollowedLog>()
  /** The logs that needed a fetch for this reading. */
  #fetched: FollowedLog[] = []
  /** The logs that may differ from the last point. */
  readonly #touched = new Set<FollowedLog>()
  /** The gaps that are no holes: nothing will fill them. */
  #closedGaps: readonly Gap[]
  /** The logs of the last run whose copies the source has not confirmed yet. */
  #unproven: FollowedLog[]
  /** By the monotonic clock. */
  readonly #openedMs: number
  #hasOtherChanges = false
  #readingDoubts: string[] = []
  #lastReadingMs: number | null
  /** Whether this writer's last reading saw all logs. */
  #wasSure = false

  constructor(clock: Clock, source: Source, writer: ArchiveWriter, options: MirrorOptions) {
    this.writer = writer
    this.sweep = new Sweep(writer, options.retentionMs)
    this.#clock = clock
    this.#source = source
    this.#options = options
    this.#tools = {
      add: (bytes) => writer.add(bytes),
      markOf: (header) => source.markOf(header),
      repairMs: options.repairMs,
      onRenewal: (log) => options.onRenewal(log),
    }
    this.#upkeep = new UpkeepQueue(this.#tools, writer.archive)
    this.#stamper = new Stamper(source.ancestry, writer)
    this.#files = new Map([...(writer.last?.files ?? [])].filter(([name]) => !isStampFile(name)))
    this.#lastReadingMs = writer.lastExact === null ? null : (writer.last?.timeMs ?? null)
    const holes = new Set(writer.last === null ? [] : holesOf(writer.last))
    const holesByLog = Map.groupBy(holes, ({ log }) => log)
    this.#closedGaps = writer.last?.gaps.filter((gap) => !holes.has(gap)) ?? []
    for (const [name, log] of writer.last?.logs ?? []) {
      const pointEnd = writer.lastExact === null && log.extents.length === 0 ? null : log.end
      const known = { pointEnd, holes: holesByLog.get(name) ?? [] }
      this.#logs.set(name, new FollowedLog(this.#tools, name, log, known))
    }
    this.#unproven = [...this.#logs.values()]
    this.#openedMs = clock.monotonicMs()
  }

  /** Whether the source is known to have the history of each log that it has gone on with. */
  get isProven(): boolean {
    this.#unproven = this.#unproven.filter((log) => !log.isProven && this.#logs.has(log.log))
    return this.#unproven.length === 0
  }

  /**
   * Points wait for that proof, but not for ever: one log that stays out of reach must not keep all
   * others out of the archive. Such points are inexact.
   */
  get awaitsProof(): boolean {
    return !this.isProven && this.#clock.monotonicMs() - this.#openedMs < this.#options.awayMs
  }

  /** How many offsets are still to copy for the reading. */
  get backlog(): number {
    let count = 0
    for (const log of this.#behind.values()) count += Math.max(1, log.backlog)
    return count
  }

  /** Why a point would not be exact now. */
  get doubts(): string[] {
    const doubts = [...this.#readingDoubts]
    for (const { log, doubt } of this.#fetched) {
      if (this.#behind.has(log)) doubts.push(`The log ${log} is still being copied.`)
      else if (doubt !== null) doubts.push(doubt)
    }
    if (!this.isProven)
      doubts.push(`The archive's ${this.#unproven[0]?.log} may be of another history.`)
    if (doubts.length <= DOUBTS_MAX) return doubts
    return [...doubts.slice(0, DOUBTS_MAX), `There are ${doubts.length - DOUBTS_MAX} more doubts.`]
  }

  get isChanged(): boolean {
    const last = this.writer.last?.logs
    return this.#hasOtherChanges || [...this.#touched].some((x) => x.archived !== last?.get(x.log))
  }

  /** Makes the next point do without these packs. What is sound in them is kept. Call it between rounds. */
  async leave(badPacks: ReadonlyMap<string, BadPack>): Promise<void> {
    const packs = new Map(badPacks)
    if (packs.size === 0) return
    const isBad = ({ pack }: Block): boolean => packs.has(pack)
    const logs = [...this.#logs.values()].filter(({ archived }) => archived.extents.some(isBad))
    const bad = logs.flatMap(({ archived }) => archived.extents.filter(isBad))
    const saved = new Map<Extent, Extent>()
    for (const [pack, extents] of Map.groupBy(bad, (extent) => extent.pack)) {
      if (packs.get(pack)?.isReadable !== true) continue
      const copies = await rescue(this.writer.archive, this.#tools, extents)
      for (const [extent, copy] of copies) saved.set(extent, copy)
    }
    for (const log of logs) {
      log.exchange((it) => (isBad(it) ? (saved.get(it) ?? null) : it), this.#clock.wallMs())
      this.#touched.add(log)
    }
    this.#recopyFilesIn(new Set(packs.keys()))
  }

  /** Call it before {@link aim}: no point may hold a state that is later than its stamp. */
  async stamp({ version }: Reading): Promise<undefined> {
    this.#stamp = await this.#stamper.stampFor(version)
  }

  /** Makes `reading`, which began at `beganMs`, the goal, and copies its files. */
  async aim(reading: Reading, beganMs: number): Promise<void> {
    const isSure = reading.doubts.length === 0
    const wasAway = beganMs - (this.#lastReadingMs ?? beganMs) > this.#options.awayMs
    const mayHaveMissed = wasAway || (this.writer.lastExact !== null && !(isSure && this.#wasSure))
    this.#lastReadingMs = beganMs
    this.#wasSure = isSure
    this.#readingDoubts = [...reading.doubts]
    this.#behind.clear()
    this.#fetched = []
    if (wasAway) for (const log of this.#logs.values()) log.noteAbsence()
    this.#dropOutdated(reading)
    for (const [name, bounds] of reading.logs) {
      if (bounds === null) {
        if (isSure) this.#readingDoubts.push(`The log ${name} cannot be reached.`)
        continue
      }
      const log = this.#logs.get(name) ?? this.#add(name, bounds.start, mayHaveMissed)
      const before = log.archived
      const needsFetch = log.aim(bounds, beganMs, isSure)
      if (needsFetch) this.#fetched.push(log)
      if (needsFetch || log.archived !== before) this.#touched.add(log)
    }
    // Compacted logs go first, before the cleaner gets to their newest records.
    for (const log of this.#fetched) if (log.tombstoneMs !== null) this.#behind.set(log.log, log)
    for (const log of this.#fetched) this.#behind.set(log.log, log)
    // A reading with doubts may merely have missed a log, whose copy would be lost.
    if (isSure) this.#dropMissing(reading)
    await this.#copyFiles(reading)
  }

  /** Copies towards the reading's ends, until `mustPause`. Returns the bytes fetched. */
  catchUp(mustPause: () => boolean): Promise<number> {
    for (const log of this.#behind.values()) this.#touched.add(log)
    return runJobs(this.#clock, this.#source, this.#behind, mustPause)
  }

  /** Its results need a later reading: they may lack records that were replaced after the last one. */
  async keepUp(mustPause: (fetchedBytes: number) => boolean): Promise<void> {
    const { running } = this.#upkeep
    const refill = (): void => {
      for (const log of this.#upkeep.refill(this.#clock.wallMs())) this.#touched.add(log)
    }
    refill()
    await runJobs(this.#clock, this.#source, running, (fetchedBytes) => {
      refill()
      return mustPause(fetchedBytes)
    })
    let movedBytes = 0
    for await (const { log, sizeBytes } of this.#upkeep.moves()) {
      this.#touched.add(log)
      if (mustPause((movedBytes += sizeBytes))) break
    }
  }

  /** Takes the oldest base that stays, which shows what has outlived the retention. */
  noteFloor(floor: PointBody): void {
    this.sweep.noteFloor(floor)
    for (const log of this.#logs.values()) {
      log.isOld ||= log.archived.extents.some(({ pack }) => floor.packs.has(pack))
      if (log.isOld) this.#upkeep.consider(log)
    }
  }

  /** Goes on with the sweep. Call it between rounds. It changes only where blocks lie. */
  async sweepOn(mustPause: () => boolean): Promise<void> {
    const extentsOfLogs = Array.from(this.#logs.values(), ({ archived }) => archived.extents)
    const used = [...extentsOfLogs, ...this.#files.values()].flat()
    const copies = await this.sweep.goOn(used, mustPause)
    const isMoved = (block: Block): boolean => copies.has(block)
    const moved = <B extends Block>(block: B): B =>
      isMoved(block) ? { ...block, ...copies.get(block) } : block
    for (const log of this.#logs.values()) {
      if (!log.archived.extents.some(isMoved)) continue
      log.archived = { ...log.archived, extents: log.archived.extents.map(moved) }
      this.#touched.add(log)
    }
    for (const [name, blocks] of this.#files) {
      if (!blocks.some(isMoved)) continue
      this.#files.set(name, blocks.map(moved))
      this.#hasOtherChanges = true
    }
  }

  /** Also returns the gaps that are news. */
  async commit(timeMs: number, doubts: readonly string[]): Promise<{ point: Point; gaps: Gap[] }> {
    const { writer } = this
    const missed = [...this.#touched].filter((it) => it.hasMissedRecords).map(({ log }) => log)
    const expiredEnds =
      missed.length > 0 ? await this.#source.expiredEnds?.(missed, writer.lastExact) : undefined
    const nowMs = this.#clock.wallMs()
    const { retentionMs } = this.#options
    const found = [...this.#touched].flatMap((log) =>
      log.enterPoint(nowMs, expiredEnds?.get(log.log)),
    )
    const keptSinceMs = retentionMs < 0 ? -Infinity : nowMs - retentionMs
    this.#closedGaps = gapsAfter(this.#closedGaps, found, keptSinceMs)
    const holes = [...this.#logs.values()].flatMap((log) => log.holes.open)
    const gaps = [...this.#closedGaps, ...holes].sort((a, b) => a.noticedMs - b.noticedMs)
    // An inexact point also lists the holes for which the source has yet to be asked.
    const known = new Set(writer.lastExact?.gaps.map(keyOf))
    if (doubts.length === 0) found.push(...holes.filter((hole) => !known.has(keyOf(hole))))
    const logs = new Map(Array.from(this.#logs, ([name, log]) => [name, log.archived]))
    const isBase = writer.isBaseDue
    const files = new Map(this.#files)
    if (this.#stamp !== null) files.set(stampFileOf(this.#stamp), NO_BLOCKS)
    const point = await writer.commit({ timeMs, doubts, logs, files, gaps }, this.#pending())
    for (const log of isBase ? this.#logs.values() : this.#touched) this.#upkeep.consider(log)
    this.#touched.clear()
    this.#hasOtherChanges = false
    if (isBase) this.#leaveSparsePacks(point)
    return { point, gaps: found }
  }

  *#pending(): Generator<Block> {
    for (const log of this.#logs.values()) yield* log.pending
    for (const upkeep of this.#upkeep.running.values()) yield* upkeep.pending
  }

  /** A log that has just appeared may have been made with its start, as a restored topic is. */
  #add(name: string, start: number, isSeenLate: boolean): FollowedLog {
    const promisedFrom = this.writer.lastExact === null ? null : start
    const known = { pointEnd: isSeenLate ? 0 : promisedFrom, holes: [] }
    const log = new FollowedLog(this.#tools, name, emptyLog(start), known)
    this.#logs.set(name, log)
    this.#touched.add(log)
    return log
  }

  /** The file enters the same point, so the next writer knows whether this has happened. */
  #dropOutdated({ files }: Reading): void {
    for (const [name, { outdates }] of files) {
      if (outdates === undefined || this.#files.has(name)) continue
      for (const log of outdates.flatMap((it) => this.#logs.get(it) ?? [])) {
        log.dropCopy()
        this.#touched.add(log)
      }
    }
  }

  #dropMissing({ logs }: Reading): void {
    for (const [name, log] of this.#logs) {
      if (logs.has(name)) continue
      this.#closedGaps = [...this.#closedGaps, ...log.holes.takeLost(), ...log.holes.open]
      this.#logs.delete(name)
      this.#touched.delete(log)
      this.#upkeep.forget(log)
      this.#hasOtherChanges = true
    }
  }

  async #copyFiles({ files }: Reading): Promise<void> {
    for (const name of this.#files.keys()) {
      if (files.has(name)) continue
      this.#files.delete(name)
      this.#fileVersions.delete(name)
      this.#hasOtherChanges = true
    }
    for (const [name, file] of files) {
      if (this.#fileVersions.get(name) === file.version) continue
      const blocks = await this.#copyFile(name, file)
      if (blocks === null) continue
      this.#files.set(name, blocks)
      this.#fileVersions.set(name, file.version)
      this.#hasOtherChanges = true
    }
  }

  /** Null if the source fails. The blocks before that belong to no point, so cleaning takes them. */
  async #copyFile(name: string, file: SourceFile): Promise<Block[] | null> {
    const doubts = this.#readingDoubts
    let isWhole = false
    async function* chunks(): AsyncGenerator<Buffer> {
      try {
        const content = file.read()
        yield* content instanceof Promise ? [await content] : content
        isWhole = true
      } catch (error) {
        if (error instanceof AssertionError || !(error instanceof Error)) throw error
        doubts.push(`Cannot read the file ${name}: ${error.message}`)
      }
    }
    const blocks: Block[] = []
    for await (const bytes of inChunksOf(FILE_BLOCK_BYTES, chunks()))
      blocks.push(await this.writer.add(bytes))
    return isWhole ? blocks : null
  }

  #leaveSparsePacks(point: Point): void {
    this.#upkeep.sparsePacks = sparsePacksOf(point)
    this.#recopyFilesIn(this.#upkeep.sparsePacks)
  }

  #recopyFilesIn(packs: ReadonlySet<string>): void {
    for (const [name, blocks] of this.#files) {
      if (blocks.some(({ pack }) => packs.has(pack))) this.#fileVersions.delete(name)
    }
  }
}

function keyOf({ log, offset, offsetEnd }: Gap): string {
  return `${offset} ${offsetEnd} ${log}`
}

/** Has the source store the stamps of one run. */
class Stamper {
  readonly #ancestry: Ancestry
  readonly #run: string
  /** The archive's newest stamp until the run has a point, so the source must go on holding it. */
  readonly #inherited: string[]
  #count = 0
  #last: { readonly version: string; readonly stamp: string | null } | null = null

  constructor(ancestry: Ancestry, { run, last }: ArchiveWriter) {
    const inherited = last && stampOf(last)
    this.#ancestry = ancestry
    this.#run = run
    this.#inherited = inherited === null ? [] : [inherited]
  }

  /** A stamp that the source has stored since a reading of this version. Null if it stores none. */
  async stampFor(version: string): Promise<string | null> {
    if (this.#last?.version !== version) {
      const stamp = `${this.#run}.${++this.#count}`
      const held = await this.#ancestry.stamps()
      const isKept = await this.#ancestry.keep(stampsToKeep([stamp, ...this.#inherited, ...held]))
      this.#last = { version, stamp: isKept ? stamp : null }
    }
    return this.#last.stamp
  }
}
