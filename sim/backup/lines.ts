/**
 * Judges the points that the clusters of `accidents.ts` write.
 *
 * - A point holds only what the cluster that wrote it had.
 * - A point has all that the exact point before it in its line had, so cleaning loses no history.
 * - The point of a good status can be read whole, and equals its cluster.
 */
import { present } from '#foundation/base'
import { readRecords, wholeBatches } from '#kafka/records'
import type { ArchiveReader } from '#storage/archive'
import { decodeMetadataFile, METADATA_FILE, partitionOfLog } from '#operations/backup'
import { Violation } from '../violation.ts'
import { LASTING, lastingTopicsOf, textOf } from './life.ts'
import type { Contents, Life } from './life.ts'
import type { Scene } from './scene.ts'
import type { Store, WrittenPoint } from './store.ts'

interface Biography {
  /** How many points there were at its beginning. */
  readonly pointCount: number
  /** What it had at its end. */
  contents: Contents | null
}

export class Lines {
  readonly #scene: Scene
  readonly #store: Store
  /** By the names of the lives. */
  readonly #lives = new Map<string, Biography>()

  constructor(scene: Scene, store: Store) {
    this.#scene = scene
    this.#store = store
  }

  noteBeginning({ name }: Life): void {
    this.#lives.set(name, { pointCount: this.#store.points.length, contents: null })
  }

  /** Call it when the life has ceased to write, and its archiver has caught up. */
  async checkStatus(life: Life, lineId: string, pointId: string): Promise<void> {
    const store = this.#store
    const name = `the point ${pointId} of ${lineId}, which ${life.name} calls good,`
    const reader = await store.read(store.snapshot(), undefined, lineId)
    const verdict = await reader.verify({ id: pointId })
    const problems = verdict.problems.filter(({ code }) => code !== 'GAP')
    if (problems.length > 0)
      throw new Violation('false status', `${name} has ${problems[0]?.message}`)
    const [archived, live] = [await contentsOf(reader, pointId), await life.contents()]
    const difference = lackOf(archived, live) ?? lackOf(live, archived)
    if (difference !== null) throw new Violation('false status', `${name} differs in ${difference}`)
    present(this.#lives.get(life.name), 'it has begun').contents = live
  }

  async check(): Promise<void> {
    const store = this.#store
    const history = store.history()
    const known = new Map<WrittenPoint, Contents>()
    const read = async (point: WrittenPoint): Promise<Contents> => {
      const reader = await store.read(history, undefined, point.lineId)
      const contents = known.get(point) ?? (await contentsOf(reader, point.id))
      known.set(point, contents)
      return contents
    }
    // A run without a claim has written under the mount point, and must have left nothing above it.
    const points = store.points.filter(({ key, lineId, run }) => {
      if (history.keys(`${lineId}/claims/${run}`).length > 0) return history.keys(key).length > 0
      if (store.snapshot().keys(key).length === 0) return false
      throw new Violation('mixed histories', `${key} is of a run that has begun in another folder`)
    })
    for (const [name, life] of this.#lives) {
      const isOwn = ({ sender }: WrittenPoint): boolean => sender.startsWith(name)
      for (const [index, point] of points.entries()) {
        if (!isOwn(point)) continue
        const where = `the point ${point.id} of ${point.lineId}, which ${name} has written,`
        const foreign = lackOf(present(life.contents, 'it has ended'), await read(point))
        if (foreign !== null) throw new Violation('mixed histories', `${where} has ${foreign}`)
        // A clone may have read the line just before its neighbour's point.
        const before = points.findLast(
          (other, at) =>
            at < index &&
            other.isExact &&
            other.lineId === point.lineId &&
            (at < life.pointCount || isOwn(other)),
        )
        const lost = point.isExact && before ? lackOf(await read(point), await read(before)) : null
        if (lost !== null)
          throw new Violation('replaced history', `${where} lacks ${lost} of ${before?.id}`)
      }
    }
    this.#scene.count('new lines', new Set(points.map(({ lineId }) => lineId)).size - 1)
  }
}

/** Something that `other` has and `one` lacks, or null. */
function lackOf(one: Contents, other: Contents): string | null {
  for (const [index, records] of other.logs.entries()) {
    const own = new Set(one.logs[index])
    const record = records.find((text) => !own.has(text))
    if (record !== undefined) return `the record ${record} of ${LASTING[index]?.topic}`
  }
  const topicId = [...other.topicIds].find((id) => !one.topicIds.has(id))
  return topicId === undefined ? null : `the topic ${topicId}`
}

async function contentsOf(reader: ArchiveReader, pointId: string): Promise<Contents> {
  const point = await reader.load(pointId)
  const logs = LASTING.map((): string[] => [])
  for (const [name, { extents }] of point.logs) {
    const which = partitionOfLog(name)
    const texts =
      logs[LASTING.findIndex((it) => it.topic === which?.topic && it.partition === which.partition)]
    if (texts === undefined) continue
    for await (const { bytes } of reader.read(extents)) {
      for (const header of wholeBatches(bytes))
        texts.push(...readRecords(bytes, header).map(textOf))
    }
  }
  const metadata = present(await reader.readFile(point, METADATA_FILE), 'a point has metadata')
  return { topicIds: lastingTopicsOf(decodeMetadataFile(metadata)), logs }
}
