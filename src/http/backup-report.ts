/** What a node knows of its cluster's backup: the answer of `GET /api/backup`. */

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
  readonly retentionMs: number
  /** The newest exact point. Null while none is known. */
  readonly point: ReportedPoint | null
  /**
   * How long ago the cluster was last known to equal {@link point}, so an idle cluster's backup does
   * not age. Without a point, how long this broker has been the archiver.
   */
  readonly ageMs: number
  /** Why the last round wrote no exact point: the store's error, or the doubts. Empty if all is well. */
  readonly troubles: readonly string[]
  /** Records that were removed before they were archived, oldest first. */
  readonly gaps: readonly ReportedGap[]
  /** The brokers that have `backup.url`, and so can take over. */
  readonly candidateIds: readonly number[]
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
}
