/**
 * Reports the state of the backup, and which records the loss of all disks would destroy now. Only
 * a backup protects against that failure. Pure.
 */
import { formatAgo, partitionKey } from '#foundation/base'
import type { ArchiverReport, BackupReport, ReportedGap, ReportedPoint } from '#kafka/http-reports'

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
  // During a takeover two brokers may archive. The points of both restore, so the newer one counts,
  // unless one of them has found damage.
  const [archiver] = reports
    .filter((it) => it.role === 'archiver')
    .sort((a, b) => rankOf(a) - rankOf(b) || a.ageMs - b.ageMs)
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

function rankOf({ point, condition }: ArchiverReport): number {
  return condition === 'broken' ? 0 : point === null ? 2 : 1
}

export interface TopicBounds {
  readonly topic: string
  readonly topicId: string
  /** By partition index. Null where the leader did not answer. */
  readonly partitions: ReadonlyArray<{ readonly start: number; readonly end: number } | null>
}

/** The committed records of a topic that the newest point lacks: newer ones, and those in its gaps. */
export interface Unarchived {
  readonly topic: string
  readonly records: number
  /** Partitions that `records` leaves out. */
  readonly uncounted: number
}

export interface UnarchivedPartitions extends Unarchived {
  /** The same by partition index. Null for one that is not counted. */
  readonly partitions: ReadonlyArray<number | null>
}

/** @param topics read after the point was reported, so that the count is never too low */
export function unarchivedOf(
  point: ReportedPoint,
  gaps: readonly ReportedGap[],
  topics: readonly TopicBounds[],
): UnarchivedPartitions[] {
  // By id, because the point may hold a deleted topic of the same name.
  const archived = new Map(point.topics?.map(({ topicId, ends }) => [topicId, ends]))
  const gapsOf = Map.groupBy(
    gaps,
    ({ hole, partition }) => hole && partitionKey(hole.topicId, partition),
  )
  return topics.map(({ topic, topicId, partitions: all }) => {
    const partitions = all.map((bounds, index) => {
      if (bounds === null) return null
      const archivedEnd = archived.get(topicId)?.[index] ?? 0
      const beyond = { offset: archivedEnd, offsetEnd: Infinity }
      const lacking = [...(gapsOf.get(partitionKey(topicId, index)) ?? []), beyond]
      return lacking.reduce((sum, { offset, offsetEnd }) => {
        return sum + Math.max(0, Math.min(bounds.end, offsetEnd) - Math.max(bounds.start, offset))
      }, 0)
    })
    const records = partitions.reduce<number>((sum, it) => sum + (it ?? 0), 0)
    return { topic, records, uncounted: partitions.filter((it) => it === null).length, partitions }
  })
}

/** Why no restore can be counted on. */
interface NoRestore {
  readonly verdict: 'lost' | 'unknown'
  /** A clause, without a full stop. */
  readonly reason: string
}

/** The archiver's report if its point is known to be restorable while all disks work. */
export function restorableOf(backup: Backup): ArchiverReport | NoRestore {
  if (backup.state === 'off') return { verdict: 'lost', reason: 'there is no backup' }
  if (backup.state === 'unknown') return { verdict: 'unknown', reason: backup.reason }
  if (backup.state === 'no archiver') {
    return { verdict: 'unknown', reason: 'no broker that has backup.url is alive' }
  }
  const { point, condition, troubles } = backup.archiver
  const cause = troubles[0] === undefined ? '' : ` (${troubles[0].replace(/\.$/, '')})`
  if (condition === 'broken') {
    return { verdict: 'lost', reason: `the backup has no point that is known to be whole${cause}` }
  }
  // A new archiver that cannot read the store does not know the points of the one before it.
  if (point === null)
    return { verdict: 'unknown', reason: 'the archiver knows no point to restore' }
  if (condition !== 'unconfirmed') return backup.archiver
  return { verdict: 'unknown', reason: `the newest point cannot be confirmed${cause}` }
}

function sharedDiskText({ archiverId }: ArchiverReport): string {
  return `the backup lies on the same disk as the data of broker ${archiverId}`
}

export interface AllDisksLost {
  /**
   * `lost`: no backup is known to be whole and to outlive the disks. `may lose`: a restore brings back
   * all but the newest records.
   */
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
  const restorable = restorableOf(backup)
  if ('verdict' in restorable) {
    const { verdict, reason } = restorable
    if (verdict === 'unknown') return withoutFigures(verdict, `The loss is unknown: ${reason}.`)
    const advice = backup.state === 'off' ? ' The broker setting backup.url turns it on.' : ''
    return withoutFigures(verdict, `Everything would be lost: ${reason}.${advice}`)
  }
  const loss = sinceThePoint(restorable, topics)
  if (restorable.sharesDisk) {
    const otherwise = `With that disk intact, ${loss.sentence.replace(/^A/, 'a')}`
    const sentence = `Everything would be lost: ${sharedDiskText(restorable)}. ${otherwise}`
    return withoutFigures('lost', sentence)
  }
  if (!restorable.url.startsWith('file:')) return loss
  return { ...loss, sentence: `${loss.sentence} That holds if its folder outlives the machines.` }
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

export interface RestoreAfterLoss {
  /** By topic and partition, the records that a restore would lack. Empty if none can be counted on. */
  readonly lacking: ReadonlyMap<string, UnarchivedPartitions['partitions']>
  /** Says whether the figures of a forecast count a restore, and why not. */
  readonly sentence: string
}

/** What the backup is worth once the nodes `failed` have lost their disks. */
export function restoreAfterLoss(
  backup: Backup,
  topics: readonly UnarchivedPartitions[],
  failed: ReadonlySet<number>,
): RestoreAfterLoss {
  const none = (why: string) => ({ lacking: new Map(), sentence: `No restore is counted: ${why}.` })
  const restorable = restorableOf(backup)
  if ('verdict' in restorable) return none(restorable.reason)
  const { sharesDisk, archiverId, ageMs, url } = restorable
  if (sharesDisk && failed.has(archiverId)) return none(sharedDiskText(restorable))
  const proviso = url.startsWith('file:') ? ' Its folder must outlive these machines.' : ''
  return {
    lacking: new Map(topics.map(({ topic, partitions }) => [topic, partitions])),
    sentence: `This counts a restore from the backup, which is ${formatAgo(ageMs)} old.${proviso}`,
  }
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
  const restorable = restorableOf(backup)
  if ('verdict' in restorable) {
    const { verdict, reason } = restorable
    return `${verdict === 'lost' ? 'Do not count on a restore' : unsure}: ${reason}`
  }
  if (lacking === undefined) return `${unsure}: its records cannot be counted`
  const { point, ageMs, gaps } = restorable
  const newest = `Its newest point is ${formatAgo(ageMs)} old`
  if (!point?.topics?.some((it) => it.topicId === topicId))
    return `The backup cannot bring it back yet. ${newest}, and does not have this topic`
  const { topic, records, uncounted } = lacking
  const own = gaps.filter((it) => it.topic === topic)
  const noun = own.some(({ hole }) => hole !== undefined) ? 'record' : 'newer record'
  return [
    `The backup can bring it back, with 'highwater backup restore --topic ${topic}'`,
    `${newest}, and lacks ${records + uncounted === 0 ? 'no newer record' : count(records, noun)}`,
    ...(uncounted > 0 ? [`${count(uncounted, 'partition')} cannot be counted`] : []),
    ...(own.length > 0 ? [`It also has ${count(own.length, 'gap')}`] : []),
  ].join('. ')
}

function withoutFigures(verdict: AllDisksLost['verdict'], sentence: string): AllDisksLost {
  return { verdict, records: null, uncounted: 0, ageMs: null, sentence }
}

function count(value: number, noun: string): string {
  return `${value.toLocaleString('en-US')} ${noun}${value === 1 ? '' : 's'}`
}
