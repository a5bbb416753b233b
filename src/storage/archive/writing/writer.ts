/**
 * Writes to an archive: adds blocks of data, and commits the points that refer to those blocks. The
 * life of one writer is called a run.
 */
import { assert, isoTime, present } from '#foundation/base'
import type { ObjectStore } from '#foundation/io'
import { putBody } from '../archive.ts'
import type { Archive } from '../archive.ts'
import { ArchiveError, writtenByTwin } from '../errors.ts'
import { Folder } from '../folder.ts'
import type { Deps } from '../folder.ts'
import { encodePoint } from '../format/bodies.ts'
import { deltaOf, forEachAdded, isInOrder, NOTHING, PackUse } from '../format/delta.ts'
import type { Delta, Holdings } from '../format/delta.ts'
import { isArchiveId } from '../format/identity.ts'
import type { ArchiveIdentity } from '../format/identity.ts'
import { BASES, CLAIMS, PACKS, placeOf, placeOfId, pointName, summaryOf } from '../format/names.ts'
import type { PointName } from '../format/names.ts'
import { HoldWatch } from '../holds.ts'
import type { Block, Pack, Point, PointContent } from '../point.ts'
import { listPoints } from '../reading/catalog.ts'
import { clean, ifPossible, NOTHING_CLEANED } from './cleaning.ts'
import type { Cleaned, Cleaning } from './cleaning.ts'
import { beginRun, findOwnArchive, superseded } from './opening.ts'
import type { Run, WriterOptions } from './opening.ts'
import { Packer } from './packer.ts'
import type { Flushed } from './packer.ts'

const HOUR_MS = 3_600_000
/** Bounds the requests that loading a point takes. */
const CHANGE_COUNT_MAX = 1_000
/** Changes outweigh a smaller base only at this size, because each base brings a cleaning. */
const BASE_BYTES_MIN = 256 * 1024
/** Clocks of two nodes may differ so much without a warning. */
const SKEW_MS = 60_000

/** The last base and what has followed it. */
interface OpenChain {
  readonly basePlace: string
  readonly startedMs: number
  readonly baseBytes: number
  readonly use: PackUse
  readonly newLogs: Set<string>
  readonly newFiles: Set<string>
  changeCount: number
  changeBytes: number
}

/** After a failure of {@link add} or {@link commit}, call {@link abandon} and open a new writer. */
export class ArchiveWriter {
  readonly run: string
  readonly #archive: Archive
  readonly #options: WriterOptions
  readonly #retentionMs: number
  readonly #packer: Packer
  readonly #holds: HoldWatch
  #last: Point | null
  #lastExact: Point | null
  /** Null until the run has a point. */
  #lastName: PointName | null = null
  /** A base that sorts after this name is none of this writer's. */
  #basesEnd: string
  #chain: OpenChain | null = null
  /** By place, for the chains from that of the last exact point on. */
  readonly #pointSizes = new Map<string, number>()
  /** No point from this number on may build on an earlier one. */
  #chainNumberEnd = 0
  #pendingPacks: ReadonlyMap<string, Pack> = new Map()
  /** A commit that fails leaves it set: its point may still appear, so its number is used up. */
  #isCommitting = false
  /** When the last successful look for the archive began, by the monotonic clock. */
  #seenMs = -Infinity
  #isAbandoned = false
  /** The folder shows another archive than at first, as when it is mounted late. */
  #isDisplaced = false
  /** The first pack that no point knows. Null until a point is sent: one that fails may appear. */
  #packNumberEnd: number | null = null

  private constructor(archive: Archive, run: Run, options: WriterOptions) {
    this.#archive = archive
    this.#options = { ...options, mayBegin: false }
    this.#retentionMs = options.retentionMs < 0 ? Infinity : options.retentionMs
    this.run = run.name
    this.#packer = new Packer(archive, run.name)
    this.#holds = new HoldWatch(archive.folder)
    this.#basesEnd = run.isFirst ? '' : run.name
    this.#last = run.last
    this.#lastExact = run.lastExact
  }

  static async open(
    deps: Deps,
    store: ObjectStore,
    options: WriterOptions,
  ): Promise<ArchiveWriter> {
    if (!isArchiveId(options.id)) {
      const message = `Cannot name an archive ${JSON.stringify(options.id)}: allowed are up to 200 letters, digits, '_', '-' and, after the first, '.'`
      throw new ArchiveError('INVALID', message)
    }
    const archive = await findOwnArchive(new Folder(deps, store, `${options.id}/`), options)
    const run = await beginRun(archive, options)
    return new ArchiveWriter(archive, run, options)
  }

  get archive(): Archive {
    return this.#archive
  }

  /** Packs that the last point lacks, and a later one may use. */
  get pendingPacks(): ReadonlyMap<string, Pack> {
    return this.#pendingPacks
  }

  /** The stored sizes of this writer's newest points and of those on which they build, by place. */
  get pointSizes(): ReadonlyMap<string, number> {
    return this.#pointSizes
  }

  get identity(): ArchiveIdentity {
    return this.#archive.identity
  }

  /** The store's newest point at first, and then this writer's. */
  get last(): Point | null {
    return this.#last
  }

  get lastExact(): Point | null {
    return this.#lastExact
  }

  /** Whether the next point is a base. An idle archiver writes a point only then. */
  get isBaseDue(): boolean {
    const chain = this.#chain
    if (chain === null || (this.#lastName?.number ?? 0) + 1 === this.#chainNumberEnd) return true
    const ageMs = this.#archive.folder.deps.clock.monotonicMs() - chain.startedMs
    return (
      ageMs >= Math.min(HOUR_MS, this.#retentionMs / 4) ||
      chain.changeCount >= CHANGE_COUNT_MAX ||
      chain.changeBytes > Math.max(chain.baseBytes, BASE_BYTES_MIN)
    )
  }

  /** Makes the next point that is begun a base, and returns its place. */
  endChain(): string {
    this.#chainNumberEnd = (this.#lastName?.number ?? 0) + Number(this.#isCommitting) + 1
    return placeOf(this.run, this.#chainNumberEnd)
  }

  /** Whether `point` is of this run, and yet later than all that this writer has tried to store. */
  isOvertakenBy({ id }: Point): boolean {
    const place = placeOfId(id) ?? ''
    const triedCount = (this.#lastName?.number ?? 0) + Number(this.#isCommitting)
    return place.startsWith(this.run) && place > placeOf(this.run, triedCount)
  }

  /** Copies `bytes` at once. It resolves late while too many packs are on their way to the store. */
  add(bytes: Buffer): Promise<Block> {
    return this.#packer.add(bytes)
  }

  /** Like {@link add}, but the blocks share their pack with no others. Add nothing else meanwhile. */
  addPack<K>(contents: ReadonlyMap<K, Buffer>): Promise<Map<K, Block>> {
    return this.#packer.addPack(contents)
  }

  /**
   * Writes a point, after all blocks that were added. One commit runs at a time.
   *
   * @param content may use the blocks of {@link last}, those that were pending at the last commit,
   *   and those added since. Cleaning may take any other.
   * @param pending blocks that this point lacks and a later one may use
   */
  async commit(content: PointContent, pending: Iterable<Block>): Promise<Point> {
    if (this.#isCommitting) {
      const message = 'Cannot write a point: the last one has failed or is not finished'
      throw new ArchiveError('CLOSED', message)
    }
    this.#isCommitting = true
    const name = pointName({
      run: this.run,
      number: (this.#lastName?.number ?? 0) + 1,
      isBase: this.isBaseDue,
      timeMs: Math.max(0, Math.ceil(content.timeMs)),
      isExact: content.doubts.length === 0,
    })
    const flushed = this.#packer.flush()
    const ready = Promise.all([flushed.stored, this.#checkStore()])
    // It is awaited below, unless an assertion fails first.
    ready.catch(() => {})
    const { point, body, use, delta, pendingPacks } = this.#prepare(name, content, pending, flushed)
    await ready
    assert(!this.#isAbandoned, 'no point follows the deletion of its packs')
    this.#packNumberEnd = flushed.numberEnd
    const sizeBytes = await putBody(this.#archive, name.key, body)

    this.#warnOfJump(point.timeMs)
    if (name.isBase) this.#beginChain(name, sizeBytes, use)
    else this.#extendChain(sizeBytes, delta)
    if (name.isBase) this.#basesEnd = name.key.slice(BASES.length)
    this.#noteSize(name, sizeBytes)
    this.#pendingPacks = pendingPacks
    this.#lastName = name
    this.#last = point
    if (point.isExact) this.#lastExact = point
    this.#isCommitting = false
    return point
  }

  /**
   * Deletes what has passed the retention, if the last point was a base. It may run beside
   * {@link add} and {@link commit}, and its failure leaves the writer usable.
   */
  async clean(onFloor?: Cleaning['onFloor']): Promise<Cleaned> {
    const base = this.#lastName
    const retentionMs = this.#retentionMs
    if (base?.isBase !== true || retentionMs === Infinity) return NOTHING_CLEANED
    const exactPlace = this.#lastExact === null ? null : placeOfId(this.#lastExact.id)
    return clean(this.#archive, this.#holds, { base, exactPlace, retentionMs, onFloor })
  }

  /** Rejects if the archive is gone. Asks the store unless it has since `sinceMs` (monotonic). */
  async confirmArchive(sinceMs: number): Promise<void> {
    if (this.#seenMs < sinceMs) await this.#findArchive()
  }

  /**
   * {@link close} after a failure. First it tries to delete the packs of this run that no point
   * uses.
   */
  async abandon(): Promise<void> {
    this.#isAbandoned = true
    const { folder } = this.#archive
    const packs = await this.#packer.sentFrom(this.#packNumberEnd ?? 1)
    const keys = packs.map((pack) => PACKS + pack)
    if (this.#packNumberEnd === null) keys.push(CLAIMS + this.run)
    await ifPossible(async () => {
      // The last point may have gone into that other archive, and would pass for its newest.
      const last = this.#isDisplaced ? this.#lastName : null
      if (last !== null && (await folder.get(CLAIMS + this.run)) === null) keys.unshift(last.key)
      for (const key of keys) await folder.delete(key)
    })
    folder.close()
  }

  /** Makes running and later calls reject. Blocks that no point has are lost. */
  async close(): Promise<void> {
    this.#archive.folder.close()
  }

  /** Takes all that it needs from the arguments before the caller can change them. */
  #prepare(name: PointName, content: PointContent, pending: Iterable<Block>, flushed: Flushed) {
    const packOf = (pack: string): Pack =>
      present(
        flushed.packs.get(pack) ?? this.#last?.packs.get(pack) ?? this.#pendingPacks.get(pack),
        'a block is new, pending or in the last point, so that cleaning has spared it',
      )
    const before: Holdings = name.isBase ? NOTHING : present(this.#last, 'a change follows a point')
    const delta = deltaOf(before, content)
    for (const logName of delta.logs.keys()) {
      const log = content.logs.get(logName)
      assert(log === undefined || isInOrder(log), "a log's extents are in order and below its end")
    }
    const packs = new Map<string, Pack>()
    forEachAdded(delta, ({ pack }) => packs.has(pack) || packs.set(pack, packOf(pack)))
    const pendingPacks = new Map<string, Pack>()
    for (const { pack } of pending) pendingPacks.set(pack, packOf(pack))

    const use = name.isBase ? new PackUse() : present(this.#chain, 'a change follows a base').use
    use.apply(before, delta, packs)
    const point: Point = {
      ...summaryOf(name),
      doubts: [...content.doubts],
      logs: new Map(content.logs),
      files: new Map(content.files),
      gaps: [...content.gaps],
      packs: new Map(use.packs),
    }
    const base = name.isBase
      ? {
          packNumberEnd: flushed.numberEnd,
          pendingPacks: [...pendingPacks.keys()],
          hasMissedNames: this.#hasMissedNames(content),
        }
      : null
    const previous = this.#lastName
    const body = encodePoint(name, { previous, doubts: point.doubts, packs, delta, base })
    return { point, body, use, delta, pendingPacks }
  }

  /**
   * The archive must still be there, and no later run may have a point: readers take the last run's
   * points for the newest. A run that found no point gives way to any, which may be another source's.
   */
  async #checkStore(): Promise<void> {
    const { folder } = this.#archive
    const [, later] = await Promise.all([
      this.#findArchive(),
      listPoints(folder, BASES, this.#basesEnd).next(),
    ])
    if (later.done === true) return
    const { run, key } = later.value
    throw run === this.run ? writtenByTwin(folder.pathOf(key)) : superseded(folder)
  }

  async #findArchive(): Promise<void> {
    const { folder } = this.#archive
    const askedMs = folder.deps.clock.monotonicMs()
    const { identity } = await findOwnArchive(folder, this.#options, this.identity)
    this.#isDisplaced ||= identity.createdMs !== this.identity.createdMs
    if (this.#isDisplaced) throw superseded(folder)
    this.#seenMs = askedMs
  }

  #hasMissedNames({ logs, files }: Holdings): boolean {
    const { newLogs = [], newFiles = [] } = this.#chain ?? {}
    return (
      [...newLogs].some((log) => !logs.has(log)) || [...newFiles].some((file) => !files.has(file))
    )
  }

  #noteSize({ place, isExact }: PointName, sizeBytes: number): void {
    this.#pointSizes.set(place, sizeBytes)
    const { basePlace } = present(this.#chain, 'a point is in a chain')
    for (const earlier of isExact ? this.#pointSizes.keys() : []) {
      if (earlier >= basePlace) break
      this.#pointSizes.delete(earlier)
    }
  }

  #beginChain({ place }: PointName, baseBytes: number, use: PackUse): void {
    this.#chain = {
      basePlace: place,
      startedMs: this.#archive.folder.deps.clock.monotonicMs(),
      baseBytes,
      use,
      newLogs: new Set(),
      newFiles: new Set(),
      changeCount: 0,
      changeBytes: 0,
    }
  }

  #extendChain(sizeBytes: number, delta: Delta): void {
    const chain = present(this.#chain, 'a change follows a base')
    const { logs, files } = present(this.#last, 'a change follows a point')
    for (const log of delta.logs.keys()) if (!logs.has(log)) chain.newLogs.add(log)
    for (const file of delta.files.keys()) if (!files.has(file)) chain.newFiles.add(file)
    chain.changeCount += 1
    chain.changeBytes += sizeBytes
  }

  #warnOfJump(timeMs: number): void {
    const lastMs = this.#last?.timeMs ?? timeMs
    const times = `The archive's new point is of ${isoTime(timeMs)}, and the one before of ${isoTime(lastMs)}`
    if (timeMs < lastMs - SKEW_MS) {
      this.#options.onWarning(
        `${times}: a clock is wrong, or was. Choose these points by their ids`,
      )
    } else if (timeMs - lastMs > Math.max(this.#retentionMs, 24 * HOUR_MS)) {
      this.#options.onWarning(
        `${times}: the backup has stood still, or a clock has jumped. That time counts as a quarter of the retention`,
      )
    }
  }
}
