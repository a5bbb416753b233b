/** What the loss of all disks would take now. Only a backup helps against that failure. Pure. */
import { formatAgo } from '../base/index.ts'
import type { ArchiverReport, BackupReport, ReportedPoint } from '../http/index.ts'

/** What the nodes' reports say together. */
export type Backup =
  | { readonly state: 'off' }
  | { readonly state: 'no archiver' }
  | { readonly state: 'unknown'; readonly reason: string }
  | { readonly state: 'on'; readonly archiver: ArchiverReport }

/** @param missing why a broker could not be asked, by its id */
export function backupOf(
  reports: readonly BackupReport[],
  missing: ReadonlyMap<number, string>,
): Backup {
  // During a takeover two brokers may archive. The points of both restore, so the newer one counts.
  const [archiver] = reports
    .filter((it) => it.role === 'archiver')
    .sort((a, b) => Number(a.point === null) - Number(b.point === null) || a.ageMs - b.ageMs)
  if (archiver !== undefined) return { state: 'on', archiver }
  const named = reports.filter((it) => it.role === 'standby').map((it) => it.archiverId)
  const id = named.find((it) => it !== null)
  if (id !== undefined) {
    const why = missing.get(id) ?? 'it has not taken over yet'
    return { state: 'unknown', reason: `the archiver, broker ${id}, does not report: ${why}` }
  }
  if (named.length > 0) return { state: 'no archiver' }
  if (reports.some(({ role }) => role === 'off')) return { state: 'off' }
  const [first] = [...missing].sort(([a], [b]) => a - b)
  const example = first === undefined ? '' : ` (broker ${first[0]}: ${first[1]})`
  return { state: 'unknown', reason: `no broker says whether there is a backup${example}` }
}

export interface TopicBounds {
  readonly topic: string
  readonly topicId: string
  /** By partition index. Null where the leader did not answer. */
  readonly partitions: ReadonlyArray<{ readonly start: number; readonly end: number } | null>
}

/** The committed records of a topic that the newest point lacks. */
export interface Unarchived {
  readonly topic: string
  readonly records: number
  /** Partitions that `records` leaves out. */
  readonly uncounted: number
}

/** @param topics read after the point was reported, so that the count is never too low */
export function unarchivedOf(point: ReportedPoint, topics: readonly TopicBounds[]): Unarchived[] {
  // By id, because the point may hold a deleted topic of the same name.
  const archived = new Map(point.topics?.map(({ topicId, ends }) => [topicId, ends]))
  return topics.map(({ topic, topicId, partitions }) => {
    let records = 0
    let uncounted = 0
    for (const [index, bounds] of partitions.entries()) {
      const archivedEnd = archived.get(topicId)?.[index] ?? 0
      if (bounds === null) uncounted += 1
      else records += Math.max(0, bounds.end - Math.max(bounds.start, archivedEnd))
    }
    return { topic, records, uncounted }
  })
}

export interface AllDisksLost {
  /** `lost`: there is no backup. `may lose`: a restore brings back all but the newest records. */
  readonly verdict: 'lost' | 'may lose' | 'unknown'
  /** Committed records that no restore brings back. Null unless the verdict is `may lose`. */
  readonly records: number | null
  /** Partitions that `records` leaves out, because their leaders did not answer. */
  readonly uncounted: number
  /** A restore undoes the changes of this much time. Null unless the verdict is `may lose`. */
  readonly ageMs: number | null
  readonly sentence: string
}

/** @param topics those that the answer is about */
export function allDisksLost(backup: Backup, topics: readonly Unarchived[]): AllDisksLost {
  switch (backup.state) {
    case 'off':
      return withoutFigures(
        'lost',
        'Everything would be lost: there is no backup. The broker setting backup.url turns it on.',
      )
    case 'no archiver':
      return unknown('no broker that has backup.url is alive')
    case 'unknown':
      return unknown(backup.reason)
    case 'on':
      // A new archiver that cannot read the store does not know the points of the one before it.
      if (backup.archiver.point === null) return unknown('the archiver knows no point to restore')
      return sinceThePoint(backup.archiver, topics)
  }
}

function sinceThePoint(
  { ageMs, gaps }: ArchiverReport,
  topics: readonly Unarchived[],
): AllDisksLost {
  const records = topics.reduce((sum, it) => sum + it.records, 0)
  const uncounted = topics.reduce((sum, it) => sum + it.uncounted, 0)
  const names = new Set(topics.map(({ topic }) => topic))
  const gapCount = gaps.filter(({ topic }) => names.has(topic)).length
  const age = `the backup is ${formatAgo(ageMs)} old`
  const loss =
    uncounted === 0
      ? `${count(records, 'record')} would be lost: ${age}.`
      : `${records === 0 ? 'An unknown number of records' : `At least ${count(records, 'record')}`} would be lost: ${age}, and ${count(uncounted, 'partition')} cannot be counted.`
  const sentence = gapCount === 0 ? loss : `${loss} It also has ${count(gapCount, 'gap')}.`
  return { verdict: 'may lose', records, uncounted, ageMs, sentence }
}

/**
 * Whether the backup could bring a topic back if it were deleted now, as a sentence without its full stop.
 *
 * @param lacking what the newest point lacks of the topic
 */
export function afterDeletion(
  backup: Backup,
  topicId: string,
  lacking: Unarchived | undefined,
): string {
  const unsure = 'It is unknown whether a backup can bring it back'
  if (backup.state === 'off') return 'Nothing can bring it back: the cluster has no backup'
  if (backup.state === 'unknown') return `${unsure}: ${backup.reason}`
  if (backup.state === 'no archiver') return `${unsure}: no broker that has backup.url is alive`
  const { point, ageMs, gaps } = backup.archiver
  if (point === null || lacking === undefined)
    return `${unsure}: the archiver knows no point to restore`
  const newest = `Its newest point is ${formatAgo(ageMs)} old`
  if (!point.topics?.some((it) => it.topicId === topicId))
    return `The backup cannot bring it back yet. ${newest}, and does not have this topic`
  const { topic, records, uncounted } = lacking
  const gapCount = gaps.filter((it) => it.topic === topic).length
  return [
    `The backup can bring it back, with 'highwater backup restore --topic ${topic}'`,
    `${newest}, and lacks ${records + uncounted === 0 ? 'no newer record' : count(records, 'newer record')}`,
    ...(uncounted > 0 ? [`${count(uncounted, 'partition')} cannot be counted`] : []),
    ...(gapCount > 0 ? [`It also has ${count(gapCount, 'gap')}`] : []),
  ].join('. ')
}

function unknown(reason: string): AllDisksLost {
  return withoutFigures('unknown', `The loss is unknown: ${reason}.`)
}

function withoutFigures(verdict: AllDisksLost['verdict'], sentence: string): AllDisksLost {
  return { verdict, records: null, uncounted: 0, ageMs: null, sentence }
}

function count(value: number, noun: string): string {
  return `${value.toLocaleString('en-US')} ${noun}${value === 1 ? '' : 's'}`
}
