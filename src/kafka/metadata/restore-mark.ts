/**
 * The setting that marks a topic while it is being restored from a backup. The topic is created
 * with this setting, and becomes visible to clients when the setting is removed. Until then, the
 * topic's leaders accept only batches from the backup, and neither retention nor the cleaner
 * touches the topic.
 */
import type { MetadataImage } from './image/image.ts'

export const RESTORE_KEY = 'highwater.restoring'
export const RESTORE_MARK = /^([^/]+)\/(.+)\/(\d{1,9})$/

export interface RestoreMark {
  /** The topic's name in the backup. */
  readonly topic: string
  readonly pointId: string
  /** The partitions begin in this epoch, above those of the archived batches, which keep theirs. */
  readonly leaderEpoch: number
}

export function formatRestoreMark({ topic, pointId, leaderEpoch }: RestoreMark): string {
  return `${topic}/${pointId}/${leaderEpoch}`
}

/** @param values those that are set on a topic. Null unless it is being restored. */
export function restoreMarkOf(values: ReadonlyMap<string, string>): RestoreMark | null {
  const text = values.get(RESTORE_KEY)
  if (text === undefined) return null
  const [, topic, pointId, leaderEpoch] = RESTORE_MARK.exec(text.trim()) ?? []
  if (topic === undefined || pointId === undefined) return null
  return { topic, pointId, leaderEpoch: Number(leaderEpoch) }
}

/** @param values those that are set on a topic */
export function isRestoring(values: ReadonlyMap<string, string>): boolean {
  return restoreMarkOf(values) !== null
}

/** More than the elections between a point and a topic's deletion, whose epochs clients may remember. */
export const RESTORED_EPOCH_LEAP = 1_000
/** A restored cluster's producer ids begin at the time in microseconds, which no other reaches. */
export const RESTORED_PRODUCER_ID_MIN = 1e15

/**
 * True in a restored cluster and for a restored topic, by the leaps that they have made. Also true
 * for a topic that has had very many leaders.
 */
export function mayBeRestored({ producerIds, topics }: MetadataImage, topic: string): boolean {
  const leaderEpoch = topics.byName(topic)?.partitions[0]?.leaderEpoch ?? 0
  return producerIds.next >= RESTORED_PRODUCER_ID_MIN || leaderEpoch >= RESTORED_EPOCH_LEAP
}
