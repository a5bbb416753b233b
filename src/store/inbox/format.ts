/** How the positions of inboxes are stored. See docs/internals/store-format.md. */
import type { Place } from '../topics.ts'

export interface Position extends Place {
  readonly topicId: string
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

export function positionText(topicId: string, { offset, epoch }: Place): string {
  return JSON.stringify({ topicId, offset, epoch })
}

export function droppedText(text: string): string {
  return JSON.stringify({ ...parsePosition(text), isDropped: true })
}

export function parsePosition(text: string): Position {
  return JSON.parse(text) as Position
}
