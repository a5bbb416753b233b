/**
 * Handles the deletion of a topic that is being read. A new topic of the same name is a different
 * log, and only the topic id tells the two apart.
 */
import type { TopicPartition, Uuid } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { retry } from '../backoff.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { KafkaError } from '../errors.ts'
import { nullOnError } from '../partial.ts'

/** How long a reader waits for a deleted topic to be created again. */
const COMEBACK_MS_MAX = 60_000

export interface IdentifiedPartition extends TopicPartition {
  /** The topic in which offsets count. Zero if the cluster has no ids. */
  readonly topicId?: Uuid
}

export interface Deletion {
  readonly topic: string
  readonly isCreatedAgain: boolean
}

interface Waiting {
  readonly signal: AbortSignal
  readonly warn: (message: string) => void
}

export function deletionError({ topic, isCreatedAgain }: Deletion): KafkaError {
  const detail = isCreatedAgain ? 'It was deleted, and created again.' : 'It was deleted.'
  return new KafkaError(errorCodes.UNKNOWN_TOPIC_OR_PARTITION, `read topic '${topic}'`, detail)
}

/** Adds the ids that the topics have now. Call it before looking up offsets. */
export async function withTopicIds(
  client: ClusterClient,
  partitions: readonly IdentifiedPartition[],
): Promise<readonly IdentifiedPartition[]> {
  if (partitions.every(({ topicId }) => topicId !== undefined)) return partitions
  const { topics } = await client.metadata([...new Set(partitions.map(({ topic }) => topic))])
  // A broker that does not know a new topic yet answers with a zero id.
  const known = topics.filter(({ errorCode }) => errorCode === 0)
  const ids = new Map(known.map(({ name, topicId }) => [name, { topicId }]))
  return partitions.map((it) => ({ ...it, ...ids.get(it.topic) }))
}

/** Those topics of these partitions that a broker does not know, or knows by another id. */
export async function findDeletions(
  client: ClusterClient,
  partitions: readonly IdentifiedPartition[],
): Promise<Deletion[]> {
  const ids = new Map(partitions.flatMap((it) => (it.topicId ? [[it.topic, it.topicId]] : [])))
  if (ids.size === 0) return []
  const { topics } = await client.metadata([...ids.keys()])
  return topics.flatMap(({ name, errorCode, topicId }) => {
    const isCreatedAgain = errorCode === 0 && topicId !== ids.get(name ?? '')
    const isDeleted = isCreatedAgain || errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION
    return isDeleted ? [{ topic: name ?? '', isCreatedAgain }] : []
  })
}

/**
 * Tells the user, and waits until the name has a topic again. Resolves with false at the signal.
 * Throws KafkaError after a minute.
 */
export async function untilCreatedAgain(
  client: ClusterClient,
  deletion: Deletion,
  { signal, warn }: Waiting,
): Promise<boolean> {
  const { topic, isCreatedAgain } = deletion
  if (!isCreatedAgain) {
    warn(`topic '${topic}' was deleted; waiting up to a minute for a new one of that name`)
    try {
      await retry(client, () => client.topic(topic), { forMs: COMEBACK_MS_MAX, signal })
    } catch (error) {
      if (signal.aborted) return false
      const isUnknown = (error as KafkaError).errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION
      throw isUnknown ? deletionError(deletion) : error
    }
  }
  warn(createdAgainText(topic))
  return true
}

/**
 * For a member whose coordinator assigns by topic id, and so only takes the partitions away. The
 * returned function is called with each assignment, and says what has happened to their topics.
 */
export function deletionTeller(
  client: ClusterClient,
  warn: (message: string) => void,
): (assigned: readonly IdentifiedPartition[]) => Promise<void> {
  const known = new Map<string, IdentifiedPartition>()
  const told = new Set<Uuid | undefined>()
  return async (assigned) => {
    for (const it of assigned) {
      if ((known.get(it.topic) ?? it).topicId !== it.topicId) warn(createdAgainText(it.topic))
      known.set(it.topic, it)
    }
    const names = new Set(assigned.map(({ topic }) => topic))
    const lost = [...known.values()].filter((it) => !names.has(it.topic) && !told.has(it.topicId))
    for (const { topic } of (await nullOnError(findDeletions(client, lost), () => {})) ?? []) {
      told.add(known.get(topic)?.topicId)
      warn(`topic '${topic}' was deleted; the group goes on with any new one of that name`)
    }
  }
}

function createdAgainText(topic: string): string {
  return `topic '${topic}' was deleted, and created again; going on with the new one`
}
