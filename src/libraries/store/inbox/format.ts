/**
 * Names the tables that hold the read positions of inboxes, and encodes and parses those positions.
 * See docs/internals/store-format.md.
 */
import type { FetchedRecord, TopicPosition } from '../topics.ts'

/** A seek with `ids: 'new'` has added a random salt to the ids that derive from these offsets. */
export interface SaltedRange {
  readonly first: number
  readonly end: number
  readonly salt: string
}

export interface Position extends TopicPosition {
  readonly topicId: string
  /** Those that end after the offset, the latest seek's last. */
  readonly salts?: readonly SaltedRange[] | undefined
  /** From a seek to 'none' until an instance serves the inbox again. Nobody is told what is unread. */
  readonly isDropped?: true
}

/** Has a {@link Position} for each partition of the topic, under its number. Also names its lease. */
export function inboxTable(topic: string): string {
  return `inbox:${topic}`
}

/** The key of a partition's last error. That of the whole topic is the name of its table. */
export function partitionSubject(topic: string, partition: number | string): string {
  return `${inboxTable(topic)}:${partition}`
}

/** Has a row for each partition in which a seek has gone back. Only seeks read it. */
export function seeksTable(topic: string): string {
  return `seeks:${topic}`
}

/**
 * The row of a position that has moved to this place. While salts lie ahead the row has no `topicId`, so that
 * an instance of a release without salts stops at it, and does not send the old ids.
 */
export function positionText(
  { topicId, salts }: Pick<Position, 'topicId' | 'salts'>,
  { offset, epoch }: TopicPosition,
): string {
  const ahead = salts?.filter(({ end }) => end > offset) ?? []
  if (ahead.length === 0) return JSON.stringify({ topicId, offset, epoch })
  return JSON.stringify({ saltedTopicId: topicId, offset, epoch, salts: ahead })
}

/** What the ids of the messages derive from that the inbox's function sends for this record. */
export function originOf(
  topic: string,
  partition: number,
  { salts }: Position,
  { offset, epoch, timestampMs }: Pick<FetchedRecord, 'offset' | 'epoch' | 'timestampMs'>,
): string {
  const origin = `${topic},${partition},${offset},${epoch},${timestampMs}`
  const range = salts?.findLast(({ first, end }) => first <= offset && offset < end)
  return range === undefined ? origin : `${origin},${range.salt}`
}

export function droppedText(text: string): string {
  return JSON.stringify({ ...(JSON.parse(text) as object), isDropped: true })
}

export function parsePosition(text: string): Position {
  const row = JSON.parse(text) as Position & { readonly saltedTopicId?: string }
  return row.saltedTopicId === undefined ? row : { ...row, topicId: row.saltedTopicId }
}
