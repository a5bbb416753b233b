/**
 * When a topic flushes because another does: for transactions, share groups and job queues. Brokers
 * and tools share these rules.
 */
import { queueOfTopic, stateTopicOfQueue, topicsOfQueue } from '../../base/index.ts'
import { OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC } from '../coordinator-topics.ts'

export interface FlushFacts {
  exists(topic: string): boolean
  /** The `flush.before.ack` that is set on the topic itself. A broker's default does not count. */
  ownSettingOf(topic: string): string | undefined
}

/**
 * A power cut would tear a transaction if its data survived, but its outcome or its offsets did
 * not. And a share group would get accepted records again if they survived, but its state did not,
 * or the note in `__consumer_offsets` that it has state. So in a cluster that uses either, the
 * topics concerned flush as soon as any topic {@link asksForFlush}, unless they have a setting of
 * their own. True if `topic` is such a topic.
 */
export function followsFlushedTopics(topic: string, facts: FlushFacts): boolean {
  const isConcerned = [TRANSACTIONS_TOPIC, SHARE_STATE_TOPIC].some(
    (state) => (topic === state || topic === OFFSETS_TOPIC) && facts.exists(state),
  )
  return isConcerned && facts.ownSettingOf(topic) === undefined
}

/**
 * A job queue's topics flush together, unless they have a setting of their own. Otherwise a power
 * cut could keep a job's id and take the job. Or it could
 * keep the acceptance of a failed job, and take its retry. Returns the topic that `topic` follows.
 */
export function flushedTopicOfQueue(topic: string, facts: FlushFacts): string | undefined {
  const queue = queueOfTopic(topic, (it) => facts.exists(it))
  if (queue === null || facts.ownSettingOf(topic) !== undefined) return undefined
  return [...topicsOfQueue(queue), stateTopicOfQueue(queue)].find((it) => asksForFlush(it, facts))
}

/** True if the topic itself sets `flush.before.ack=true`. */
export function asksForFlush(topic: string, facts: FlushFacts): boolean {
  return facts.ownSettingOf(topic)?.trim().toLowerCase() === 'true'
}
