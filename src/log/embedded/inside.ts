/**
 * What `highwater/log/backup` knows of an embedded log. That is another bundle with its own copy of
 * each class, so it recognizes the errors from here by their `code`, and not by `instanceof`.
 */
import type { Disk } from '../../io/index.ts'
import type { PartitionLog } from '../partition-log.ts'
import type { Truncations } from './truncations.ts'
import type { LogIo } from './options.ts'

/** The directory holds one partition, `<path>/log-0`, in Apache Kafka's layout. */
export const EMBEDDED_TOPIC = 'log'

/** Throws DiskError. */
export function hasLog(disk: Disk, path: string): boolean {
  return disk.stat(`${path}/${EMBEDDED_TOPIC}-0`) !== null
}

/**
 * An embedded log belongs to no cluster. With these ids, it and a broker refuse each other's
 * directories.
 */
export const EMBEDDED_IDENTITY = { clusterId: 'embedded', nodeId: 0 } as const

/** This file exists in the directory of a log that has, or has had, a backup. */
export const LINEAGE_FILE = 'backup.json'
/**
 * Such a log writes this empty file before it truncates its end, and the backup removes it once it
 * has applied the truncation. So the backup can tell records that were truncated from records that
 * were lost.
 */
export const TRUNCATED_FILE = 'backup.truncated'

/** The property of an open log that holds its {@link LogInternals}. Change the number with that shape. */
export const LOG_INTERNALS: unique symbol = Symbol.for('highwater.log.inside.1')

export interface LogInternals {
  readonly io: LogIo
  readonly partition: Pick<PartitionLog, 'logStart' | 'durableEnd' | 'read'>
  readonly cuts: Pick<Truncations, 'count' | 'tookBelow'>
  /** While it is `truncating`, records and snapshots may not fit together. */
  state(): 'open' | 'truncating' | 'closed'
}
