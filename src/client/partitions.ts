/** Finds the leaders of partitions, and sends requests to them. */
import { PartitionMap, partitionName, slices } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { errorCodes, isRetriable as isRetriableCode } from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { Backoff } from './backoff.ts'
import type { ClusterClient } from './cluster-client.ts'
import { checkError, KafkaError, isRetriable } from './errors.ts'

/** A node closes the connection after a request with more than 50,000 elements in all its arrays. */
export const PARTITIONS_PER_REQUEST_MAX = 2_000

/**
 * The id of the leader of each partition, by {@link partitionName}; -1 where there is none now.
 * Throws KafkaError for unknown topics.
 */
export async function findLeaders(
  client: ClusterClient,
  topics: readonly string[],
): Promise<Map<string, number>> {
  const leaders = await findLeaderships(client, topics)
  return new Map(Array.from(leaders, ([name, { leaderId }]) => [name, leaderId]))
}

/** As {@link findLeaders}, with their epochs. */
export async function findLeaderships(client: ClusterClient, topics: readonly string[]) {
  const leaders = new Map<string, { readonly leaderId: number; readonly leaderEpoch: number }>()
  const { topics: found } = await client.metadata([...new Set(topics)])
  for (const { name, errorCode, partitions } of found) {
    const topic = name ?? ''
    if (errorCode !== errorCodes.LEADER_NOT_AVAILABLE) checkError(errorCode, `use topic '${topic}'`)
    for (const it of partitions) leaders.set(partitionName(topic, it.partitionIndex), it)
  }
  return leaders
}

export interface PartitionAnswer extends TopicPartition {
  readonly errorCode: number
}

type Ask<Item, Answer> = (node: NodeConnection, items: readonly Item[]) => Promise<Answer[]>

/**
 * Sends each item to its partition's leader. Retries items with a retriable error or no response,
 * using fresh metadata. When `retryForMs` has passed, returns their last response.
 *
 * @param instead answers for an item that no leader has answered; by default that throws
 * @returns answers in the order of `items`
 */
export async function askLeaders<Item extends TopicPartition, Answer extends PartitionAnswer>(
  client: ClusterClient,
  items: readonly Item[],
  ask: Ask<Item, Answer>,
  instead: (item: Item, failure: unknown) => Answer = unanswered,
  retryForMs = client.timeoutMs,
): Promise<Answer[]> {
  const answers = new PartitionMap<Answer>()
  const backoff = new Backoff(client, retryForMs)
  let open: readonly Item[] = items
  for (;;) {
    const failures = new PartitionMap<unknown>()
    const groups = await groupByLeader(client, open)
    const round = [...groups].map(async ([leaderId, group]) => {
      if (leaderId < 0) return
      for (const some of slices(group, PARTITIONS_PER_REQUEST_MAX)) {
        for (const answer of await ask(await client.node(leaderId), some))
          answers.set(answer, answer)
      }
    })
    const results = await Promise.allSettled(round)
    for (const [index, group] of [...groups.values()].entries()) {
      const result = results[index]
      if (result?.status !== 'rejected') continue
      if (!isRetriable(result.reason)) throw result.reason
      for (const item of group) failures.set(item, result.reason)
    }
    open = open.filter((item) => {
      const answer = answers.get(item)
      return answer === undefined || isRetriableCode(answer.errorCode)
    })
    if (open.length === 0 || !(await backoff.wait())) {
      return items.map((item) => answers.get(item) ?? instead(item, failures.get(item) ?? null))
    }
  }
}

async function groupByLeader<Item extends TopicPartition>(
  client: ClusterClient,
  items: readonly Item[],
): Promise<Map<number, Item[]>> {
  const topics = items.map(({ topic }) => topic)
  const leaders =
    topics.length === 0 ? new Map<string, number>() : await findLeaders(client, topics)
  const groups = new Map<number, Item[]>()
  for (const item of items) {
    const leaderId = leaders.get(partitionName(item))
    if (leaderId === undefined) {
      const action = `use partition ${item.partition} of topic '${item.topic}'`
      throw new KafkaError(
        errorCodes.UNKNOWN_TOPIC_OR_PARTITION,
        action,
        'There is no such partition.',
      )
    }
    const group = groups.get(leaderId)
    if (group === undefined) groups.set(leaderId, [item])
    else group.push(item)
  }
  return groups
}

function unanswered(item: TopicPartition, failure: unknown): never {
  if (failure !== null) throw failure
  throw new KafkaError(errorCodes.LEADER_NOT_AVAILABLE, `use ${partitionName(item)}`)
}

/** A topic, or some of its partitions. */
export interface TopicSelection {
  readonly topic: string
  /** Null: all. */
  readonly partitions: readonly number[] | null
}

/** How often a reader or writer without an end asks whether its topics have more partitions. */
export const PARTITION_CHECK_MS = 20_000
