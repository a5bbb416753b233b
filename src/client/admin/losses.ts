/** Says what the deletion of topics or an unclean election would destroy, in one sentence for each. */
import { counted, formatSize, partitionName } from '#foundation/base'
import type { PartitionMap, TopicPartition } from '#foundation/base'
import type { ClusterClient, ClusterMetadata, TopicMetadata } from '../cluster-client.ts'
import type { LogEnds } from '../offsets/offset-spec.ts'
import { logEndsInBulk } from './bulk-offsets.ts'
import type { LedPartition } from './bulk-offsets.ts'
import { topicSizes } from './topic-sizes.ts'

export function ledPartitions(topics: readonly TopicMetadata[]): LedPartition[] {
  return topics.flatMap(({ name, partitions }) =>
    partitions.map((it) => ({
      topic: name ?? '',
      partition: it.partitionIndex,
      leader: it.leaderId,
    })),
  )
}

/**
 * Counts offsets, so also compacted records and the markers of transactions. Null if the ends of a
 * partition are not known.
 *
 * @param until by {@link partitionName}; default: the end
 */
export function recordsIn(
  partitions: readonly TopicPartition[],
  ends: PartitionMap<LogEnds>,
  until?: ReadonlyMap<string, number>,
): number | null {
  let records = 0
  for (const it of partitions) {
    const known = ends.get(it)
    if (known === undefined) return null
    records += Math.max((until?.get(partitionName(it)) ?? known.end) - known.start, 0)
  }
  return records
}

export interface TopicLoss {
  readonly facts: {
    readonly name: string
    readonly partitions: number
    /** Null: not known. */
    readonly records: number | null
    readonly sizeBytes: number | null
  }
  readonly sentence: string
}

/** What the topics hold. They must exist. */
export async function topicLosses(
  client: ClusterClient,
  topics: readonly TopicMetadata[],
): Promise<TopicLoss[]> {
  const [ends, sizes] = await Promise.all([
    logEndsInBulk(client, ledPartitions(topics)),
    topicSizes(client, topics, () => {}),
  ])
  return topics.map((topic) => {
    const [name, partitions] = [topic.name ?? '', topic.partitions.length]
    const records = recordsIn(ledPartitions([topic]), ends)
    const sizeBytes = sizes.get(name)?.sizeBytes ?? null
    const howMany = records === null ? 'an unknown number of records' : counted(records, 'record')
    const size = sizeBytes === null ? '' : ` (${formatSize(sizeBytes)})`
    const sentence = `Would delete topic '${name}': ${howMany}${size} in ${counted(partitions, 'partition')}${records ? ' (counted in offsets)' : ''}, its settings, and the groups' offsets in it`
    return { facts: { name, partitions, records, sizeBytes }, sentence }
  })
}

/** Concerns the partitions that have no leader, but a replica that could become one. */
export function uncleanElectionLosses(
  topics: readonly TopicMetadata[],
  brokersUp: ClusterMetadata['brokers'],
): string[] {
  return topics.flatMap(({ name, partitions }) =>
    partitions.flatMap(({ partitionIndex, leaderId, replicaNodes, offlineReplicas }) => {
      const isUp = (id: number): boolean =>
        !offlineReplicas.includes(id) && brokersUp.some(({ nodeId }) => nodeId === id)
      const up = replicaNodes.filter(isUp)
      if (leaderId >= 0 || up.length === 0) return []
      const down = replicaNodes.filter((id) => !isUp(id))
      const others = down.length === 0 ? '' : `, although broker ${down.join(' or ')} may have them`
      return `Would let broker ${up.join(' or ')} lead ${partitionName(name ?? '', partitionIndex)}: the records that it lacks are lost for good${others}`
    }),
  )
}
