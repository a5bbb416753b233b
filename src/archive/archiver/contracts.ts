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
  /** Whether the archive was begun before. If so, a store that lacks it is an error. */
  isBegun(): boolean
  /** Must make {@link isBegun} true for good. No point is written until it has succeeded. */
  onBegun(): void | Promise<void>
  onEvent(event: ArchiverEvent): void
}

export type ArchiverEvent =
  | { readonly kind: 'point'; readonly point: Point }
  | { readonly kind: 'gap'; readonly gap: Gap }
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
  /** The newest exact point. */
  readonly point: Point | null
  /** How long ago the source was last known to equal {@link point}. Without one, the archiver's age. */
  readonly ageMs: number
  /** Why the last round gave no exact point. */
  readonly troubles: readonly string[]
  readonly gaps: readonly Gap[]
  readonly uploadedBytes: number
  readonly requests: number
  readonly failures: number
}
