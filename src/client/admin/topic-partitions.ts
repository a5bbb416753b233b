/** Describes topics and their partitions, including eligible leader replicas (KIP-966). */
import { slices } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import type { Decoded } from '#kafka/codec'
import { DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse } from '#kafka/protocol'
import type { ClusterClient } from '../cluster-client.ts'
import { ArgumentError, checkError } from '../errors.ts'
import type { TopicSelection } from '../partitions.ts'

export interface PartitionState extends TopicPartition {
  /** -1 if the partition has no leader. */
  readonly leader: number
  readonly leaderEpoch: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
  /**
   * Eligible leader replicas: out of sync, but known to have all committed records. Null if the
   * cluster does not report them.
   */
  readonly elr: readonly number[] | null
  readonly lastKnownElr: readonly number[] | null
  /** Replicas whose broker or disk is offline. */
  readonly offline: readonly number[]
}

export interface TopicState {
  readonly name: string
  readonly topicId: string
  readonly isInternal: boolean
  readonly partitions: readonly PartitionState[]
}

/**
 * Returns topics sorted by name, and their partitions sorted by number.
 *
 * @param names null: all topics
 * @throws KafkaError for a topic that does not exist
 */
export async function describeTopics(
  client: ClusterClient,
  names: readonly string[] | null,
): Promise<TopicState[]> {
  const node = await client.any()
  const canPage = node.versionOf(DescribeTopicPartitionsRequest) !== null
  const describe = canPage ? inPages : fromMetadata
  // Each request repeats the names that are left, so it gets no more than a page can hold.
  const parts = names?.length ? slices([...new Set(names)], PARTITIONS_PER_PAGE) : [names]
  const topics: TopicState[][] = []
  for (const some of parts) topics.push(await describe(client, some))
  return topics
    .flat()
    .map((topic) => ({
      ...topic,
      partitions: topic.partitions.toSorted((a, b) => a.partition - b.partition),
    }))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
}

/** A Highwater broker builds a page in one turn of its event loop, so pages should be small. */
const PARTITIONS_PER_PAGE = 500

type Page = Decoded<typeof DescribeTopicPartitionsResponse>
type Cursor = Page['nextCursor']

async function inPages(
  client: ClusterClient,
  names: readonly string[] | null,
): Promise<TopicState[]> {
  const found = new Map<string, TopicState>()
  let cursor: Cursor = null
  do {
    const { topics, nextCursor }: Page = await client.send(
      DescribeTopicPartitionsRequest,
      DescribeTopicPartitionsResponse,
      // Skip topics before the cursor, which are done. The cursor's own topic must stay in the
      // list.
      {
        topics: (names ?? []).filter((name) => isFrom(name, cursor)).map((name) => ({ name })),
        responsePartitionLimit: PARTITIONS_PER_PAGE,
        cursor,
      },
    )
    for (const topic of topics) {
      const name = topic.name ?? ''
      checkError(topic.errorCode, `describe topic '${name}'`)
      const known = found.get(name)?.partitions ?? []
      const { topicId, isInternal } = topic
      const partitions = [...known, ...topic.partitions.map((it) => partitionOf(name, it))]
      found.set(name, { name, topicId, isInternal, partitions })
    }
    cursor = nextCursor
  } while (cursor !== null)
  return [...found.values()]
}

function isFrom(name: string, cursor: Cursor): boolean {
  return cursor === null || name >= cursor.topicName
}

async function fromMetadata(
  client: ClusterClient,
  names: readonly string[] | null,
): Promise<TopicState[]> {
  const { topics } = await client.metadata(names)
  return topics.map(({ name: found, errorCode, topicId, isInternal, partitions }) => {
    const name = found ?? ''
    checkError(errorCode, `describe topic '${name}'`)
    const unknown = { eligibleLeaderReplicas: null, lastKnownElr: null }
    return {
      name,
      topicId,
      isInternal,
      partitions: partitions.map((partition) => partitionOf(name, { ...partition, ...unknown })),
    }
  })
}

function partitionOf(
  topic: string,
  found: Omit<Page['topics'][number]['partitions'][number], 'errorCode'>,
): PartitionState {
  return {
    topic,
    partition: found.partitionIndex,
    leader: found.leaderId,
    leaderEpoch: found.leaderEpoch,
    replicas: found.replicaNodes,
    isr: found.isrNodes,
    elr: found.eligibleLeaderReplicas,
    lastKnownElr: found.lastKnownElr,
    offline: found.offlineReplicas,
  }
}

/** Describes the selected partitions. Throws KafkaError, ArgumentError. */
export async function selectedPartitions(
  client: ClusterClient,
  selections: readonly TopicSelection[],
): Promise<PartitionState[]> {
  const selected = Map.groupBy(selections, ({ topic }) => topic)
  const names = [...selected.keys()]
  const topics = names.length === 0 ? [] : await describeTopics(client, names)
  return topics.flatMap(({ name, partitions }) => {
    const of = selected.get(name) ?? []
    if (of.some(({ partitions: numbers }) => numbers === null)) return partitions
    const numbers = [...new Set(of.flatMap((selection) => selection.partitions ?? []))]
    const byNumber = new Map(partitions.map((it) => [it.partition, it]))
    return numbers.map((number) => {
      const found = byNumber.get(number)
      if (found !== undefined) return found
      throw new ArgumentError(
        `Cannot use partition ${number} of topic '${name}': it has ${partitions.length}, from 0 on`,
      )
    })
  })
}
