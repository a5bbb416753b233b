/**
 * Reads every point that was ever written, also those that cleaning has removed. That costs little
 * beside a restore, for which a seed can afford only a few points.
 *
 * - Each point passes `checks.ts`.
 * - A log that keeps its records has all that were acknowledged before its `currentAtMs`.
 * - Every log has those from before the time that a restore reports as `completeUntilMs`.
 * - An exact point has all events to which its store refers, and no value that was erased before.
 * - No gap is hidden: each record that has expired is in some point, or in a gap of some point.
 */
import { OFFSETS_TOPIC } from '#kafka/metadata'
import type { MetadataImage } from '#kafka/metadata'
import { readRecords, wholeBatches } from '#kafka/records'
import type { RecordView } from '#kafka/records'
import { completeUntilMsOf } from '#storage/archive'
import type { ArchivedLog, ArchiveReader, Block, Point } from '#storage/archive'
import { decodeMetadataFile } from '../../src/operations/backup/metadata-file.ts'
import { METADATA_FILE } from '../../src/operations/backup/names.ts'
import { Violation } from '../violation.ts'
import { checkLog, checkMetadata, checkOffset, isInGap, momentOf } from './checks.ts'
import { checkErased } from './erasure.ts'
import type { Erasure } from './erasure.ts'
import type { Scene } from './scene.ts'
import { EVENTS, INPUTS, READERS, STORE } from './shadow.ts'
import type { LogShadow } from './shadow.ts'

/** In the value of an offset commit, after its version. */
const COMMITTED_OFFSET_AT = 2

export class Audit {
  readonly #scene: Scene
  readonly #reader: ArchiveReader
  readonly #erasure: Erasure | null
  /** By the place of their block, because points share most of them. */
  readonly #records = new Map<string, RecordView[]>()
  readonly #images = new Map<string, MetadataImage>()

  constructor(scene: Scene, reader: ArchiveReader, erasure: Erasure | null) {
    this.#erasure = erasure
    this.#scene = scene
    this.#reader = reader
  }

  /** Resolves with all points, oldest first. */
  async run(): Promise<Point[]> {
    const scene = this.#scene
    const points: Point[] = []
    for (const { id } of await this.#reader.points()) points.push(await this.#reader.load(id))
    for (const point of points) {
      scene.count(point.isExact ? 'exact points' : 'inexact points')
      await this.#check(point)
    }
    for (const log of scene.shadow.logs)
      if (log.topic === EVENTS) await this.#checkGaps(points, log)
    return points
  }

  async #check(point: Point): Promise<void> {
    const { shadow, profile } = this.#scene
    const moment = momentOf(this.#scene, point, 'the objects')
    const image = await this.#imageOf(point)
    checkMetadata(moment, shadow, image)
    for (const log of shadow.logs) {
      const archived = point.logs.get(log.name)
      if (archived === undefined) {
        if (!point.isExact || image.topics.byId(log.topicId) === undefined) continue
        throw new Violation('lost record', `${moment.name} lack ${log.name}`)
      }
      // Other logs may be copied anew from their start, which moves that time past the reading.
      const currentMs = point.isExact && log.topic === INPUTS ? archived.currentAtMs : -Infinity
      const surelyMs = Math.max(
        moment.surelyMs,
        Math.max(currentMs, completeUntilMsOf(point) ?? -Infinity) - profile.skewMs,
      )
      const content = { ...archived, records: await this.#recordsOf(archived) }
      checkLog({ ...moment, surelyMs }, log, content)
      if (this.#erasure !== null) checkErased(this.#erasure, moment, log, content)
      if (log.topic !== EVENTS || !point.isExact) continue
      this.#checkStore(point, archived.end)
      const readers = { id: READERS, commits: shadow.commitsOf(READERS) }
      checkOffset(moment, readers, await this.#offsetOfReaders(point), archived.end)
    }
  }

  #checkStore({ id, logs }: Point, eventsEnd: number): void {
    const { shadow } = this.#scene
    const name = shadow.logs.find(({ topic }) => topic === STORE)?.name ?? ''
    const needed = shadow.references.get(logs.get(name)?.end ?? 0) ?? 0
    if (needed <= eventsEnd) return
    const problem = `in point ${id}, the store refers to ${needed} events of ${eventsEnd}`
    throw new Violation('store ahead', problem)
  }

  /** The group has one partition and no members, so each of its records is a commit. */
  async #offsetOfReaders({ logs }: Point): Promise<number> {
    for (const [name, log] of logs) {
      if (!name.startsWith(OFFSETS_TOPIC)) continue
      const last = (await this.#recordsOf(log)).findLast(({ key }) => key?.includes(READERS))
      if (last?.value) return Number(last.value.readBigInt64BE(COMMITTED_OFFSET_AT))
    }
    return 0
  }

  async #checkGaps(points: readonly Point[], log: LogShadow): Promise<void> {
    const copies = points.flatMap(({ logs }) => logs.get(log.name) ?? [])
    const gaps = points.flatMap((point) => point.gaps)
    const kept = new Set<number>()
    for (const copy of copies) {
      for (const { offset } of await this.#recordsOf(copy))
        if (offset >= copy.start) kept.add(offset)
    }
    // What expired before the first copy was never promised.
    const start = copies[0]?.start ?? 0
    const end = copies.at(-1)?.end ?? 0
    for (const offset of log.acked.keys()) {
      if (offset < start || offset >= end || kept.has(offset) || isInGap(gaps, log, offset))
        continue
      throw new Violation(
        'hidden gap',
        `no point has ${offset} of ${log.name}, and no gap covers it`,
      )
    }
    this.#scene.count('gaps', new Set(gaps.map((gap) => `${gap.log} ${gap.offset}`)).size)
  }

  async #recordsOf({ extents }: ArchivedLog): Promise<RecordView[]> {
    const unread = extents.filter((extent) => !this.#records.has(placeOf(extent)))
    for await (const { block, bytes } of this.#reader.read(unread)) {
      const own = Buffer.from(bytes)
      const records = [...wholeBatches(own)].flatMap((header) => readRecords(own, header))
      this.#records.set(placeOf(block), records)
    }
    return extents.flatMap((extent) => this.#records.get(placeOf(extent)) ?? [])
  }

  async #imageOf(point: Point): Promise<MetadataImage> {
    const place = point.files.get(METADATA_FILE)?.map(placeOf).join() ?? ''
    const known = this.#images.get(place)
    if (known !== undefined) return known
    const bytes = await this.#reader.readFile(point, METADATA_FILE)
    if (bytes === null) throw new Violation('metadata', `point ${point.id} has none`)
    const image = decodeMetadataFile(bytes)
    this.#images.set(place, image)
    return image
  }
}

function placeOf({ pack, position }: Block): string {
  return `${pack}@${position}`
}
