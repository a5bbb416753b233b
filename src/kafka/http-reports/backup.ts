/**
 * Types of the response to `GET /api/backup`, in which a node reports the state of its cluster's
 * backup, and a test for a recent fork of that backup.
 */
import type { BrokerRetention } from '#kafka/metadata'

export type BackupReport =
  /** No broker that this node knows has `backup.url`. */
  | { readonly role: 'off' }
  /** Another broker archives. Null while no broker that could is alive. */
  | { readonly role: 'standby'; readonly archiverId: number | null }
  | ArchiverReport

export interface ArchiverReport {
  readonly role: 'archiver'
  readonly archiverId: number
  /** The archive's place. It holds no secret. */
  readonly url: string
  readonly isEncrypted: boolean
  readonly intervalMs: number
  /** The longest of {@link brokerRetentions}, or -1 while all points are kept. */
  readonly retentionMs: number
  /** Of the brokers that have `backup.url`. An archiver of an earlier release leaves it out. */
  readonly brokerRetentions?: readonly BrokerRetention[]
  /** The archive that is written. Missing until the archiver has opened one. */
  readonly line?: ReportedLine
  /** The newest exact point. Null while none is known, and while it is broken. */
  readonly point: ReportedPoint | null
  /**
   * `broken`: the newest exact point is damaged or gone. `unconfirmed`: the archiver cannot tell now
   * whether the store still has it.
   */
  readonly condition: 'whole' | 'unconfirmed' | 'broken'
  /** All that the point needs was written or read after `checkedAtMs`. An interval of -1: nothing is read. */
  readonly check: { readonly intervalMs: number; readonly checkedAtMs: number | null }
  /** The archive is a folder on the same file system as a log dir of the archiver. */
  readonly sharesDisk: boolean
  /**
   * How long ago the cluster was last known to equal {@link point}, so an idle cluster's backup does
   * not age. Without a point, how long this broker has been the archiver.
   */
  readonly ageMs: number
  /** Why the point is not whole, lacks damaged records, or has no successor. Empty if all is well. */
  readonly troubles: readonly string[]
  /** Records that were removed or damaged before they were archived, oldest first. */
  readonly gaps: readonly ReportedGap[]
  /** The brokers that have `backup.url`, and so can take over. */
  readonly candidateIds: readonly number[]
}

/** A cluster has one archive for each history that its disks have had. */
export interface ReportedLine {
  /** What `--archive` takes. */
  readonly id: string
  readonly createdMs: number
  /** Completes "It was begun because". Null for the cluster's first. */
  readonly forkReason: string | null
  /** The ids of the cluster's other archives, which it neither continues nor cleans. */
  readonly others: readonly string[]
}

export interface ReportedPoint {
  readonly id: string
  readonly timeMs: number
  /** What a restore of one replica reads. */
  readonly sizeBytes: number
  /** Only with `?ends=true`: where each partition ends in the point, by partition index. */
  readonly topics?: ReadonlyArray<{
    readonly topic: string
    readonly topicId: string
    readonly ends: readonly number[]
  }>
}

export interface ReportedGap {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly offsetEnd: number
  readonly noticedMs: number
  /** Only for a gap within the log, whose records are damaged. A repair of the log closes it. */
  readonly hole?: { readonly topicId: string }
}

/** For so long after an accident, a new line is a warning. */
const FORK_IS_NEW_MS = 24 * 3_600_000

/** Whether an accident has begun this line lately, so that somebody should look at the others. */
export function isNewFork({ createdMs, forkReason, others }: ReportedLine, nowMs: number): boolean {
  return forkReason !== null && others.length > 0 && nowMs - createdMs < FORK_IS_NEW_MS
}
