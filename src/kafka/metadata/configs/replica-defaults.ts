/**
 * Computes the default replication factor for a cluster's size, and the default and effective
 * `min.insync.replicas` of a partition.
 */
import { replicationFactorOf } from '../image/partition.ts'
import type { BrokerConfigName } from './broker/broker-configs.ts'
import type { BrokerSettings } from './broker-settings.ts'

/** With this many replicas, a partition can do without one and still keep two copies of each record. */
export const DEFAULT_REPLICAS = 3

interface Replicas {
  readonly replicas: readonly number[]
  readonly addingReplicas?: readonly number[]
}

/**
 * How many replicas a partition needs in sync for a write with acks=all. Replicas that are being
 * added do not count.
 *
 * @param configured `min.insync.replicas`; null if it is set nowhere
 */
export function minIsrOf(configured: number | null, partition: Replicas): number {
  const count = replicationFactorOf({ addingReplicas: [], ...partition })
  return Math.min(configured ?? defaultMinIsr(count), count)
}

/** The `min.insync.replicas` of a partition with this many replicas, unless it is set. */
export function defaultMinIsr(replicaCount: number): number {
  return replicaCount >= DEFAULT_REPLICAS ? 2 : 1
}

/** The default that DescribeConfigs gives for a topic: the lowest of its partitions. */
export function defaultMinIsrOfTopic(partitions: readonly Replicas[]): number {
  return partitions.every((it) => minIsrOf(null, it) > 1) ? 2 : 1
}

/**
 * The `min.insync.replicas` that every leader of the topic demands, and has demanded. Without a
 * setting that is 1: the default of Apache Kafka, and that under which older records were stored.
 */
export function assuredMinIsr(configured: number | null): number {
  return configured ?? 1
}

/**
 * How many brokers a cluster needs before it creates topics by its defaults. Several voters show
 * that it is meant to survive a failure, and a user's topic keeps the replicas that it gets at first. A
 * lower `offsets.topic.replication.factor` says that it has fewer brokers on purpose.
 */
export function expectedBrokerCount(settings: BrokerSettings, voterCount: number): number {
  const key = 'offsets.topic.replication.factor'
  return Math.min(voterCount, DEFAULT_REPLICAS, settings.isSet(key) ? settings.get(key) : Infinity)
}

/** The settings with the defaults of a cluster in which this many brokers take replicas. */
export function withReplicaDefaults(settings: BrokerSettings, brokerCount: number): BrokerSettings {
  const upTo = (limit: number): number => Math.max(1, Math.min(brokerCount, limit))
  const given = (key: BrokerConfigName): number | null =>
    settings.isSet(key) ? Number(settings.get(key)) : null
  const forTopics = upTo(settings.get('replication.factor'))
  const internal = upTo(DEFAULT_REPLICAS)
  // A queue is no safer than the groups' offsets, so its state gets as many replicas.
  const ofOffsets = given('offsets.topic.replication.factor')
  const forShares = ofOffsets === null ? null : Math.min(ofOffsets, DEFAULT_REPLICAS)
  // Whoever asks for two replicas of a coordinator's state gets both in sync, as in Apache Kafka.
  const minIsrFor = (factor: number | null): number =>
    factor === null ? defaultMinIsr(internal) : Math.min(factor, 2)
  return settings.withDefaults({
    'default.replication.factor': forTopics,
    'min.insync.replicas': defaultMinIsr(given('default.replication.factor') ?? forTopics),
    'offsets.topic.replication.factor': internal,
    'transaction.state.log.replication.factor': internal,
    'transaction.state.log.min.isr': minIsrFor(given('transaction.state.log.replication.factor')),
    'share.coordinator.state.topic.replication.factor': forShares ?? internal,
    'share.coordinator.state.topic.min.isr': minIsrFor(
      given('share.coordinator.state.topic.replication.factor') ?? forShares,
    ),
  })
}

/**
 * What to tell whoever creates a topic without a number of replicas, if it gets fewer than
 * `replication.factor` asks for. Otherwise null.
 *
 * @param settings from {@link withReplicaDefaults}
 */
export function fewerReplicasWarning(settings: BrokerSettings): string | null {
  if (!settings.isSet('replication.factor') || settings.isSet('default.replication.factor'))
    return null
  const [count, wanted] = [
    settings.get('default.replication.factor'),
    settings.get('replication.factor'),
  ]
  if (count >= wanted) return null
  return `New topics get ${count} replica(s), not the ${wanted} of replication.factor, because the cluster has no more brokers. Add brokers, and then run 'highwater cluster grow'`
}
