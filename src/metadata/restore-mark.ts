/**
 * The setting that a topic has while it is being restored from a backup. The topic is created with
 * it, and its removal hands the topic over to clients. Until then they see it as missing, its
 * leaders take only archived batches, and neither retention nor the cleaner touches it.
 */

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
