/** By these names brokers and tools know the topics of a job queue (`src/queue`). */

/** After a queue's name: the topic of its delayed jobs, and the consumer group that moves them. */
export const DELAYED_SUFFIX = '.delayed'

const DEAD_PREFIX = 'dlq.'
const STATE_SUFFIX = '.queue-state'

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

/** The log of a queue's shared state. Its records refer to jobs that were stored before them. */
export function stateTopicOfQueue(queue: string): string {
  return queue + STATE_SUFFIX
}

/** The job queue whose jobs or shared state the topic holds; null for any other topic. */
export function queueOfTopic(topic: string, exists: (topic: string) => boolean): string | null {
  const suffix = [DELAYED_SUFFIX, STATE_SUFFIX].find((it) => topic.endsWith(it))
  const names = suffix === undefined ? [topic] : [topic, topic.slice(0, -suffix.length)]
  const queue = names.find((name) => topicsOfQueue(name).every(exists))
  return queue ?? queueOfDeadLetterTopic(topic, exists)
}
