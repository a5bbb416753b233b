/**
 * Derives the names of a queue's topics and groups from the queue's name, and finds the queues in a
 * list of topics. The naming convention, on which other tools rely, is in
 * `foundation/base/job-queues.ts`.
 */
import { DEAD_PREFIX, DELAYED_SUFFIX, queueTopicsByRole, topicsOfQueue } from '#foundation/base'
import { QueueError } from '../errors.ts'

export interface QueueLayout {
  /** The topic of the jobs that are due, and the share group that runs them. */
  readonly name: string
  /** The topic of the delayed jobs, and the consumer group that moves them when they are due. */
  readonly delayed: string
  /** The dead-letter topic. */
  readonly dead: string
  /**
   * The replicated log with the state that all clients of the queue share. Created at first use.
   */
  readonly state: string
  /** What has become of the jobs, if the queue keeps that. The ACLs of `state` cover it by prefix. */
  readonly history: string
}

function isQueueName(name: string): boolean {
  const isLegal = typeof name === 'string' && /^[a-z\d][\w.-]{0,199}$/i.test(name)
  // Appending the dot also rejects the name 'dlq'. Its delayed topic would be 'dlq.delayed', which
  // is the dead-letter topic of a queue named 'delayed'.
  return isLegal && !`${name}.`.startsWith(DEAD_PREFIX) && !name.endsWith(DELAYED_SUFFIX)
}

/** Throws QueueError if no queue can have this name. */
export function layoutOf(name: string): QueueLayout {
  if (!isQueueName(name)) {
    throw new QueueError(
      'INVALID_ARGUMENT',
      `Cannot name a queue ${JSON.stringify(name)}: allowed are 1 to 200 letters, digits, '.', '_' and '-' that begin with a letter or a digit, without 'dlq' as the first word or '${DELAYED_SUFFIX}' at the end`,
    )
  }
  const { delayed, dead, state, history } = queueTopicsByRole(name)
  return { name, delayed, dead, state, history }
}

/** All topics that a queue can have. */
export function topicsOf({ name }: QueueLayout): string[] {
  return Object.values(queueTopicsByRole(name))
}

/** The names of the queues whose topics are among these. */
export function findQueueNames(topics: readonly string[]): string[] {
  const existing = new Set(topics)
  return topics.filter(
    (name) => topicsOfQueue(name).every((it) => existing.has(it)) && isQueueName(name),
  )
}
