/** The options, events and status of the archiver. */
import type { ArchiveIdentity, ArchiveKind } from '../format/identity.ts'
import type { ForkCause } from '../format/lines.ts'
import type { Gap, Point } from '../point.ts'

export interface ArchiverOptions {
  /** The source's id, which is the folder of its first line in the store. */
  readonly id: string
  readonly kind: ArchiveKind
  readonly key?: Buffer | undefined
  /** The newest point is about this old at most. */
  readonly intervalMs: number
  /** Negative for ever. */
  readonly retentionMs: number
  /** All that the newest point needs is read once in this time. Negative for never. */
  readonly checkIntervalMs: number
  /** How long the source may take to repair a damaged batch, before points do without it. Default 0. */
  readonly repairMs?: number
  /** Whether the archive was begun before. If so, a store that lacks it is an error. */
  isBegun(): boolean
  /** Must make {@link isBegun} true for good. No point is written until it has succeeded. */
  onBegun(): void | Promise<void>
  onEvent(event: ArchiverEvent): void
}

export type ArchiverEvent =
  | { readonly kind: 'point'; readonly point: Point }
  /** A hole is a gap that the source may still fill: it has the offsets, but cannot read them. */
  | { readonly kind: 'gap'; readonly gap: Gap; readonly isHole: boolean }
  /** The check has found that the newest point cannot be restored. The archiver repairs it. */
  | { readonly kind: 'damage'; readonly message: string }
  /** The source has left its lines, and begins the line `id`. */
  | {
      readonly kind: 'fork'
      readonly id: string
      readonly cause: ForkCause
      readonly message: string
    }
  /** A compacted log is copied anew, because it may have dropped a tombstone that was not archived. */
  | { readonly kind: 'renewal'; readonly log: string }
  | { readonly kind: 'cleaned'; readonly points: number; readonly packs: number }
  | { readonly kind: 'warning'; readonly message: string }
  /** A round or a cleaning has failed. The archiver tries again, unless it is an AssertionError. */
  | { readonly kind: 'failure'; readonly error: Error }

export interface Line {
  readonly identity: ArchiveIdentity
  /** The ids of the source's other lines when this one was opened, the oldest first. */
  readonly others: readonly string[]
}

export interface ArchiverStatus {
  /** The archive that is written. Null until one was opened. */
  readonly line: Line | null
  /** The newest exact point. Null if there is none, or if it is known to be broken. */
  readonly point: Point | null
  /** `broken`: the newest exact point is damaged or gone. `unconfirmed`: the store cannot be read. */
  readonly condition: 'whole' | 'unconfirmed' | 'broken'
  /** All that {@link point} needs was written or read after this time. Null until the check has come round. */
  readonly checkedAtMs: number | null
  /** How long ago the source was last known to equal {@link point}. Without one, the archiver's age. */
  readonly ageMs: number
  /** Why the point is not whole, has holes, or has no successor. Empty if all is well. */
  readonly troubles: readonly string[]
  readonly gaps: readonly Gap[]
  /** Those of the gaps that the source may still fill. */
  readonly holes: readonly Gap[]
  readonly uploadedBytes: number
  readonly requests: number
  readonly failures: number
}
