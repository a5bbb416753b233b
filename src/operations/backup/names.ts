/**
 * The names of the logs and files under which an archive stores a cluster's partitions, its
 * metadata, and marker files for topics.
 */
import type { TopicPartition } from '#foundation/base'

/** The file that holds the metadata. */
export const METADATA_FILE = 'metadata'

/** An empty file, which says that the point has those of {@link noRetentionFileOf}. Older ones do not. */
export const NO_RETENTION_FOLDER = 'no-retention/'

/** An empty file, which says that the topic had no retention when the point was made. */
export function noRetentionFileOf(topicId: string): string {
  return NO_RETENTION_FOLDER + topicId
}

/** An empty file, which says that the point's copy of the topic was begun after that erasure. */
export function erasureFileOf(topicId: string, token: string): string {
  return `erasure/${topicId}/${token}`
}

export interface ArchivedPartition extends TopicPartition {
  readonly topicId: string
}

/** The id tells a topic from an earlier one of the same name. */
export function logNameOf({ topic, topicId, partition }: ArchivedPartition): string {
  return `${topic}/${topicId}/${partition}`
}

/** Null for a name that {@link logNameOf} cannot have made. */
export function partitionOfLog(log: string): ArchivedPartition | null {
  const [, topic, topicId, partition] = /^([^/]+)\/([^/]+)\/(\d+)$/.exec(log) ?? []
  if (topic === undefined || topicId === undefined) return null
  return { topic, topicId, partition: Number(partition) }
}
