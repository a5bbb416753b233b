/** By these names brokers and tools know the topics of a job queue (`src/queue`). */

/** After a queue's name: the topic of its delayed jobs, and the consumer group that moves them. */
export const DELAYED_SUFFIX = '.delayed'

const DEAD_PREFIX = 'dlq.'

export function topicsOfQueue(queue: string): string[] {
  return [queue, queue + DELAYED_SUFFIX, DEAD_PREFIX + queue]
}

/** The job queue whose dead letters the topic holds; null for any other topic. */
export function queueOfDeadLetterTopic(
  topic: string,
  exists: (topic: string) => boolean,
): string | null {
  if (!topic.startsWith(DEAD_PREFIX)) return null
  const queue = topic.slice(DEAD_PREFIX.length)
  return topicsOfQueue(queue).every(exists) ? queue : null
}
