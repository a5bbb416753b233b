/**
 * The internal interface through which the backup library (`highwater/log/backup`) reads an
 * embedded log. That library is a separate bundle with its own copy of each class, so it recognizes
 * errors from here by their `code`, and not by `instanceof`.
 */
import type { Disk } from '#foundation/io'
import type { PartitionLog } from '#storage/log'
import type { LogIo } from '#libraries/state-machine'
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

/** The named readers and the settings of a state machine's history, if it has any. */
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
export const LOG_INTERNALS: unique symbol = Symbol.for('highwater.log.inside.2')

export interface LogInternals {
  readonly io: LogIo
  readonly partition: Pick<PartitionLog, 'logStart' | 'durableEnd' | 'read'>
  /** From these a backup learns that records which it has read were removed. */
  readonly truncations: Pick<Truncations, 'count' | 'tookBelow'>
  /**
   * While the state is `truncating`, the records and the snapshots may be inconsistent with each
   * other.
   */
  state(): 'open' | 'truncating' | 'closed'
}
