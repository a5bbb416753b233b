/**
 * The internal interface through which the backup library (`highwater/log/backup`) reads an
 * embedded log. That library is a separate bundle with its own copy of each class, so it recognizes
 * errors from here by their `code`, and not by `instanceof`.
 */
import type { Disk } from '../../io/index.ts'
import type { PartitionLog } from '../../log/index.ts'
import type { LogIo } from '../../machine/index.ts'
import type { Truncations } from '../truncations.ts'

/** The directory holds one partition, `<path>/log-0`, in Apache Kafka's layout. */
export const EMBEDDED_TOPIC = 'log'

/** True if the directory holds an embedded log. Throws DiskError. */
export function hasEmbeddedLog(disk: Disk, path: string): boolean {
  return disk.stat(`${path}/${EMBEDDED_TOPIC}-0`) !== null
}

/**
 * An embedded log belongs to no cluster. These fixed ids in its `meta.properties` keep the library
 * from opening a broker's log dir, and a broker from opening an embedded log.
 */
export const EMBEDDED_IDENTITY = { clusterId: 'embedded', nodeId: 0 } as const

/** The log's named readers and the settings of its history, if it has any (history/file.ts). */
export const READERS_FILE = 'readers'

/**
 * The backup library's state file. It exists in the directory of a log that has, or has had, a
 * backup.
 */
export const BACKUP_STATE_FILE = 'backup.json'
/**
 * A log that has a backup writes this empty file before it truncates its end, and the backup
 * removes it once it has applied the truncation. So the backup can tell records that were truncated
 * from records that were lost.
 */
export const BACKUP_TRUNCATION_MARKER_FILE = 'backup.truncated'

/**
 * The key of the property of an open log that holds its {@link LogInternals}. The two bundles may
 * be of different versions, so increment the number whenever that interface changes.
 */
export const LOG_INTERNALS: unique symbol = Symbol.for('highwater.log.inside.1')

export interface LogInternals {
  readonly io: LogIo
  readonly partition: Pick<PartitionLog, 'logStart' | 'durableEnd' | 'read'>
  /**
   * The log's truncations ("cuts"). `tookBelow` tells whether one of them has removed records below
   * an offset. Other versions of the backup library rely on both names.
   */
  readonly cuts: Pick<Truncations, 'count' | 'tookBelow'>
  /** The backup counts here the snapshot files that it has open. A log of 0.6 has no such count. */
  readonly uploads?: { count: number }
  /**
   * While the state is `truncating`, the records and the snapshots may be inconsistent with each
   * other.
   */
  state(): 'open' | 'truncating' | 'closed'
}
