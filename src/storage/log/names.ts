/**
 * Names of files and directories. Those with `highwater.` in them are our own. All others are
 * exactly Apache Kafka's (org.apache.kafka.storage.internals.log.LogFileUtils, kafka.log.LocalLog).
 */

import { INT32_MAX, partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'

export { LOCK_FILE } from '#foundation/io'

export const LOG_SUFFIX = '.log'
export const INDEX_SUFFIX = '.index'
export const TIME_INDEX_SUFFIX = '.timeindex'
export const TXN_INDEX_SUFFIX = '.txnindex'
export const SEGMENT_SUFFIXES = [LOG_SUFFIX, INDEX_SUFFIX, TIME_INDEX_SUFFIX, TXN_INDEX_SUFFIX]
export const SNAPSHOT_SUFFIX = '.snapshot'
/** A deleted file that waits for `file.delete.delay.ms`. */
export const DELETED_SUFFIX = '.deleted'
/** A file that the log cleaner is still writing. */
export const CLEANED_SUFFIX = '.cleaned'
/** A complete output file of the log cleaner, which is about to replace the old segments. */
export const SWAP_SUFFIX = '.swap'

export const METADATA_PARTITION = '__cluster_metadata-0'
export const PARTITION_METADATA = 'partition.metadata'
export const LEADER_EPOCH_CHECKPOINT_FILE = 'leader-epoch-checkpoint'
export const META_PROPERTIES = 'meta.properties'
export const CLEAN_SHUTDOWN_FILE = '.kafka_cleanshutdown'
export const RECOVERY_POINT_CHECKPOINT_FILE = 'recovery-point-offset-checkpoint'
export const LOG_START_CHECKPOINT_FILE = 'log-start-offset-checkpoint'
export const HIGH_WATERMARK_CHECKPOINT_FILE = 'replication-offset-checkpoint'
export const CLEANER_CHECKPOINT_FILE = 'cleaner-offset-checkpoint'
/**
 * The commit journal: a write-ahead file for small appends, present while the node runs and after a
 * crash. Apache Kafka ignores it, because it loads only directories (`LogManager.loadLogs`).
 */
export const JOURNAL_FILE = 'highwater.journal'
/**
 * Marks a log dir in which each unflushed segment begins where the previous one ends. Recovery can
 * then treat an offset gap between such segments as lost records.
 */
export const CONTIGUOUS_MARKER_FILE = 'highwater.contiguous'
/**
 * A ballast file that holds the disk space a node needs to delete data on a full disk. It is kept
 * at shutdown.
 */
export const RESERVE_FILE = 'highwater.reserve'
/** How far an embedded log has fsynced its segments. It is removed at a clean close. */
export const DURABLE_END_FILE = 'highwater.flushed'
/** A node flushes this file to measure its disk. It is removed at shutdown. */
export const PROBE_FILE = 'highwater.probe'
/**
 * Exists in a partition's directory after its log has lost records, which another replica may still
 * have.
 */
export const LOST_MARKER_FILE = 'highwater.lost'
/**
 * In a partition's directory: lists where a segment may end before the next one begins
 * (damage/end-gaps.ts). Apache Kafka makes such gaps without listing them. So the
 * file has a name that it removes when it opens the log
 * (`LogLoader.removeTempFilesAndCollectSwapFiles`).
 */
export const END_GAPS_FILE = '00000000000000000000-highwater.gaps.deleted'
/**
 * Written at the start of a restore from a backup. A node refuses to start on a log dir that has
 * it.
 */
export const RESTORING_MARKER_FILE = 'highwater.restoring'
/**
 * Replaces `highwater.restoring` when the restore is complete, and stays until the node's first run
 * after the restore.
 */
export const RESTORED_MARKER_FILE = 'highwater.restored'
/**
 * The prefix of the directory to which a restore moves the log dir's previous contents, if the
 * operator asks for that.
 */
export const BEFORE_RESTORE_PREFIX = 'highwater.before.'

/** The maximum file name length of common file systems. */
const NAME_LENGTH_MAX = 255
/** The maximum file name length of eCryptfs. */
export const SHORT_NAME_LENGTH_MAX = 143

/** The name of a file that begins at `offset`: 20 digits and the suffix. */
export function offsetFileName(offset: number, suffix: string): string {
  return `${String(offset).padStart(20, '0')}${suffix}`
}

/**
 * The offset in a name made by {@link offsetFileName} with this suffix; null for any other name.
 */
export function offsetOfFileName(name: string, suffix: string): number | null {
  if (!name.endsWith(suffix)) return null
  const digits = name.slice(0, -suffix.length)
  return /^\d{20}$/.test(digits) ? Number(digits) : null
}

/**
 * Parses the offsets of the file names that have this suffix, and sorts them in ascending order.
 */
export function offsetsOfFileNames(names: readonly string[], suffix: string): number[] {
  const offsets = names.map((name) => offsetOfFileName(name, suffix))
  return offsets.filter((offset) => offset !== null).sort((a, b) => a - b)
}

/**
 * - `delete`: the partition was deleted, and its files are removed soon.
 * - `stray`: not a replica of this node. It was renamed to free its name for a replica, and is
 *   kept.
 * - `future`: the copy of a replica that moves here from another log dir.
 */
export type DirSuffix = 'delete' | 'stray' | 'future'

/**
 * The name of a deleted, stray or future partition directory: `topic-partition.id-suffix`, as
 * Apache Kafka names it (LocalLog.java, `logDeleteDirName`, `logStrayDirName`); a long topic name
 * is shortened.
 *
 * @param id 32 hex digits
 * @param lengthMax the longest name that the file system takes
 */
export function suffixedDirName(
  { topic, partition }: TopicPartition,
  id: string,
  suffix: DirSuffix,
  lengthMax = NAME_LENGTH_MAX,
): string {
  const nameTail = `-${partition}.${id}-${suffix}`
  return topic.slice(0, lengthMax - nameTail.length) + nameTail
}

/**
 * Parses a name made by {@link suffixedDirName}; null for any other name. A long topic name may
 * have been shortened.
 */
export function parseSuffixedDirName(
  name: string,
): (TopicPartition & { readonly suffix: DirSuffix }) | null {
  const match = /^(.+)\.[0-9a-f]{32}-(delete|stray|future)$/.exec(name)
  const parsed = parsePartitionDirName(match?.[1] ?? '')
  return parsed === null ? null : { ...parsed, suffix: match?.[2] as DirSuffix }
}

/** "move" in ASCII, as hex. Apache Kafka treats the id in a directory name as opaque. */
const MOVE_ID_PREFIX = '6d6f7665'

/**
 * A new id for a move between log dirs. The move uses it in the name of its `-future` directory,
 * and when it commits, also in the `-delete` name of the source directory.
 */
export function newMoveId(random: Buffer): string {
  return MOVE_ID_PREFIX + random.toString('hex').slice(MOVE_ID_PREFIX.length)
}

/** The id in a {@link suffixedDirName}, if it is a move id ({@link newMoveId}); else null. */
export function moveIdOf(name: string): string | null {
  const id = /\.([0-9a-f]{32})-[a-z]+$/.exec(name)?.[1]
  return id?.startsWith(MOVE_ID_PREFIX) === true ? id : null
}

/** False if the name of the partition's `-future` directory would be too long (KAFKA-4893). */
export function canMoveBetweenLogDirs(topicPartition: TopicPartition): boolean {
  return (
    suffixedDirName(topicPartition, '0'.repeat(32), 'future', Infinity).length <= NAME_LENGTH_MAX
  )
}

/**
 * Returns a predicate that tells whether a `topic-partition` name is the original of one of these
 * suffixed names. It allows for shortened topic names.
 */
export function originalNameMatcher(suffixedNames: readonly string[]): (name: string) => boolean {
  const fullNames = new Set<string>()
  const shortenedNames = new Set<string>()
  const shortenedLengths = new Set<number>()
  for (const suffixedName of suffixedNames) {
    const parsed = parseSuffixedDirName(suffixedName)
    if (parsed === null) continue
    const isShortened =
      suffixedName.length === NAME_LENGTH_MAX || suffixedName.length === SHORT_NAME_LENGTH_MAX
    const names = isShortened ? shortenedNames : fullNames
    names.add(partitionName(parsed.topic, parsed.partition))
    if (isShortened) shortenedLengths.add(parsed.topic.length)
  }
  return (name) => {
    const original = parsePartitionDirName(name)
    if (original === null) return false
    const shortenTo = (length: number): string =>
      partitionName(original.topic.slice(0, length), original.partition)
    return (
      fullNames.has(name) ||
      [...shortenedLengths].some((length) => shortenedNames.has(shortenTo(length)))
    )
  }
}

/** Topic and partition of a directory made by {@link partitionName}; null for any other name. */
export function parsePartitionDirName(name: string): TopicPartition | null {
  const dash = name.lastIndexOf('-')
  const digits = name.slice(dash + 1)
  if (dash <= 0 || !/^(0|[1-9]\d{0,9})$/.test(digits)) return null
  const partition = Number(digits)
  return partition <= INT32_MAX ? { topic: name.slice(0, dash), partition } : null
}

/**
 * Like {@link parsePartitionDirName}, but also null for an invalid topic name and for the metadata
 * log.
 */
export function parseReplicaDirName(name: string): TopicPartition | null {
  const topicPartition = parsePartitionDirName(name)
  return topicPartition !== null && isTopicName(topicPartition.topic) && name !== METADATA_PARTITION
    ? topicPartition
    : null
}

/**
 * False for a name that no topic can have (org.apache.kafka.common.internals.Topic): a directory
 * with such a name is not a log.
 */
function isTopicName(topic: string): boolean {
  return /^[a-zA-Z0-9._-]{1,249}$/.test(topic)
}
