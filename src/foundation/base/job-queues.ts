/** The names of a job queue's topics, for the queue (`src/libraries/queue`), for brokers and for tools. */

/** After a queue's name: the topic of its delayed jobs, and the consumer group that moves them. */
export const DELAYED_SUFFIX = '.delayed'

/** Before a queue's name. Brokers write dead letters (KIP-1191) only to topics named `dlq.*`. */
export const DEAD_PREFIX = 'dlq.'
/** After a queue's name: the log of its shared state. */
export const STATE_SUFFIX = '.queue-state'

/** Every topic that a queue can have, by its role. The first three always exist. */
export function queueTopicsByRole(queue: string) {
  const state = queue + STATE_SUFFIX
  return {
    jobs: queue,
    delayed: queue + DELAYED_SUFFIX,
    dead: DEAD_PREFIX + queue,
    state,
    'state-meta': `${state}.meta`,
    history: `${state}.history`,
  }
}

/** The topics that every queue has. */
export function topicsOfQueue(queue: string): string[] {
  const { jobs, delayed, dead } = queueTopicsByRole(queue)
  return [jobs, delayed, dead]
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
  return queueTopicsByRole(queue).state
}

/** The job queue whose jobs or shared state the topic holds; null for any other topic. */
export function queueOfTopic(topic: string, exists: (topic: string) => boolean): string | null {
  const suffix = [DELAYED_SUFFIX, STATE_SUFFIX].find((it) => topic.endsWith(it))
  const names = suffix === undefined ? [topic] : [topic, topic.slice(0, -suffix.length)]
  const queue = names.find((name) => topicsOfQueue(name).every(exists))
  return queue ?? queueOfDeadLetterTopic(topic, exists)
}

/**
 * In the controller's refusal to raise a feature before a new cluster's last controller has started. A
 * queue then waits. The code is INVALID_UPDATE_VERSION, as for lasting refusals, so only these words
 * tell. Apache Kafka has them too.
 */
export const UNREGISTERED_CONTROLLER_TEXT = 'has not registered'
