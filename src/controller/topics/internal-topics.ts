import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../metadata/index.ts'
import type { BrokerSettings } from '../../metadata/index.ts'
import type { CreateTopicsRequest } from '../../protocol/index.ts'
import type { RequestOf } from '../decision.ts'

/** An internal or auto-created topic. */
export interface TopicSpec {
  readonly name: string
  /** -1: the default of the node. */
  readonly partitionCount: number
  /** -1: the default of the node. */
  readonly replicationFactor: number
  readonly configs: ReadonlyMap<string, string>
}

/**
 * Settings of an auto-created topic (AutoTopicCreationManager in Apache Kafka). The topics of the
 * coordinators have their own.
 */
export function topicSpec(name: string, broker: BrokerSettings): TopicSpec {
  if (name === TRANSACTIONS_TOPIC) return transactionsTopicSpec(broker)
  if (name !== OFFSETS_TOPIC) {
    return { name, partitionCount: -1, replicationFactor: -1, configs: new Map() }
  }
  const partitionCount = broker.get('offsets.topic.num.partitions')
  const replicationFactor = broker.get('offsets.topic.replication.factor')
  const configs = new Map([
    ['cleanup.policy', 'compact'],
    ['compression.type', 'producer'],
    ['segment.bytes', String(broker.get('offsets.topic.segment.bytes'))],
  ])
  return { name, partitionCount, replicationFactor, configs }
}

function transactionsTopicSpec(broker: BrokerSettings): TopicSpec {
  return {
    name: TRANSACTIONS_TOPIC,
    partitionCount: broker.get('transaction.state.log.num.partitions'),
    replicationFactor: broker.get('transaction.state.log.replication.factor'),
    configs: new Map([
      ['cleanup.policy', 'compact'],
      ['compression.type', 'uncompressed'],
      ['min.insync.replicas', String(broker.get('transaction.state.log.min.isr'))],
      ['segment.bytes', String(broker.get('transaction.state.log.segment.bytes'))],
      ['unclean.leader.election.enable', 'false'],
    ]),
  }
}

/** The CreateTopics request for an internal or auto-created topic. */
export function ensureTopicRequest(
  name: string,
  broker: BrokerSettings,
): RequestOf<typeof CreateTopicsRequest> {
  const { partitionCount, replicationFactor, configs } = topicSpec(name, broker)
  const topic = {
    name,
    numPartitions: partitionCount,
    replicationFactor,
    assignments: [],
    configs: Array.from(configs, ([key, value]) => ({ name: key, value })),
  }
  return { topics: [topic], timeoutMs: 60_000, validateOnly: false }
}
