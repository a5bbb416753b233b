/** Chooses the point of the archive from which a topic is restored. */
import { isoTime, someOf } from '#foundation/base'
import { isDamage } from '#storage/archive'
import type { ArchiveReader, Point } from '#storage/archive'
import { nearestName } from '#client/admin'
import { partitionOfLog } from '../names.ts'
import { TopicRestoreError } from './error.ts'

/** How far back to look for a deleted namesake of the topic that is restored. */
const NAMESAKE_MS = 24 * 3_600_000

export interface PointQuery {
  /** The topic's name in the backup. */
  readonly topic: string
  /** Takes the newest point up to this time that has the topic. */
  readonly timeMs?: number | undefined
  readonly pointId?: string | undefined
  readonly mayBeInexact?: boolean | undefined
}

/** Null if the point has no topic of this name. */
export function topicIdIn({ logs }: Point, topic: string): string | null {
  for (const log of logs.keys()) {
    if (log.startsWith(`${topic}/`)) return partitionOfLog(log)?.topicId ?? null
  }
  return null
}

/**
 * @param liveId of the topic that has the name now. Unless the wish names a time or a point, one
 *   that was deleted before it is preferred: a producer may have created the live one by accident.
 */
export async function choosePoint(
  reader: ArchiveReader,
  { topic, timeMs, pointId, mayBeInexact = false }: PointQuery,
  liveId: string | null,
): Promise<Point> {
  const seen = new Set<string>()
  const has = (point: Point, otherThan: string | null): boolean => {
    for (const log of point.logs.keys()) seen.add(log)
    return hasOther(point, topic, otherThan)
  }
  const refuse = (why: string): never => {
    const near = nearestName(
      topic,
      [...seen].flatMap((log) => partitionOfLog(log)?.topic ?? []),
    )
    const hint = near === null ? '' : `. Did you mean topic '${near}'?`
    throw new TopicRestoreError('NOT_IN_BACKUP', topic, why + hint)
  }
  if (pointId !== undefined) {
    const { point } = await reader.choose({ id: pointId, mayBeInexact })
    const loaded = await reader.load(point.id)
    return has(loaded, null) ? loaded : refuse(`point ${pointId} does not have it`)
  }
  const find = (otherThan: string | null, isAny = mayBeInexact): Promise<Point | null> =>
    reader.findNewest((point) => has(point, otherThan), {
      mayBeInexact: isAny,
      ...(timeMs !== undefined && { timeMs }),
    })
  const deleted = liveId !== null && timeMs === undefined ? await find(liveId) : null
  const point = deleted ?? (await find(null))
  if (point !== null) return point
  const upTo = timeMs === undefined ? '' : ` up to ${isoTime(timeMs)}`
  const isInInexact = !mayBeInexact && (await find(null, true)) !== null
  return refuse(
    isInInexact
      ? `only inexact points${upTo} have it. Add --allow-inexact to take the newest of them`
      : `no point of the backup${upTo} has it`,
  )
}

/** The point that the query names, or else the newest that has all the topics. */
export async function chooseCommonPoint(
  reader: ArchiveReader,
  topics: readonly string[],
  query: Omit<PointQuery, 'topic'>,
): Promise<Point> {
  const newest: Point[] = []
  for (const topic of topics) newest.push(await choosePoint(reader, { ...query, topic }, null))
  let point = newest.reduce((a, b) => (b.timeMs < a.timeMs ? b : a))
  // `findNewest` skips by the names that come and go, so it can look for only one at a time.
  for (;;) {
    const lacking = topics.find((topic) => topicIdIn(point, topic) === null)
    if (lacking === undefined) return point
    const wish = { mayBeInexact: query.mayBeInexact ?? false, timeMs: point.timeMs - 1 }
    const older = await reader.findNewest((it) => topicIdIn(it, lacking) !== null, wish)
    if (older === null) {
      const others = someOf(topics.filter((it) => it !== lacking).map((it) => `'${it}'`))
      const why = `no point has it together with ${others}. Restore it with a command of its own`
      throw new TopicRestoreError('NOT_IN_BACKUP', lacking, why)
    }
    point = older
  }
}

/** The last point of a topic of the same name that was deleted in the day before `point`. */
export async function findNamesake(
  reader: ArchiveReader,
  point: Point,
  topic: string,
): Promise<Point | null> {
  const topicId = topicIdIn(point, topic)
  const found = await reader
    .findNewest(
      (older) => older.timeMs < point.timeMs - NAMESAKE_MS || hasOther(older, topic, topicId),
      { timeMs: point.timeMs },
    )
    .catch(nullIfDamaged)
  return found !== null && hasOther(found, topic, topicId) ? found : null
}

/** What became of the topic after the point, as far as the backup tells. */
export type Sequel =
  | { readonly kind: 'unknown' }
  | {
      readonly kind: 'deleted' | 'continued'
      readonly nextMs: number
      readonly isNextExact: boolean
    }

export async function sequelOf(
  reader: ArchiveReader,
  point: Point,
  topic: string,
): Promise<Sequel> {
  const points = await reader.points()
  const next = points[points.findIndex(({ id }) => id === point.id) + 1]
  if (next === undefined) return { kind: 'unknown' }
  const loaded = await reader.load(next.id).catch(nullIfDamaged)
  if (loaded === null) return { kind: 'unknown' }
  const goesOn = topicIdIn(loaded, topic) === topicIdIn(point, topic)
  return { kind: goesOn ? 'continued' : 'deleted', nextMs: next.timeMs, isNextExact: next.isExact }
}

/** Damage to another point must not stop the restore of a whole one. */
function nullIfDamaged(error: unknown): null {
  if (isDamage(error)) return null
  throw error
}

function hasOther(point: Point, topic: string, topicId: string | null): boolean {
  const found = topicIdIn(point, topic)
  return found !== null && found !== topicId
}
