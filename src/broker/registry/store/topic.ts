/**
 * Creates `_schemas`, and rejects an existing `_schemas` topic that could not keep the registry's
 * guarantees.
 */
import type { Uuid } from '#foundation/base'
import { resolveTopicConfig, SCHEMAS_TOPIC } from '#kafka/metadata'
import type { BrokerSettings, MetadataImage, PartitionImage, SettingFailure } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import type { AppendAtEndClient } from '#broker/partition-leader'
import { RegistryRefusal } from '../errors.ts'

/** All that the registry knows of the cluster around it. */
export interface Cluster {
  readonly id: string
  readonly leader: Pick<AppendAtEndClient, 'send'>
  image(): MetadataImage
  settings(): BrokerSettings
  flushesBeforeAck(topic: string, partition: PartitionImage): boolean
  /** Resolves with 0 if the topic exists afterwards, otherwise with an error code. */
  createTopic(name: string, configs: Readonly<Record<string, string>>): Promise<number>
  /** Changes a dynamic setting of this broker. */
  storeSetting(key: string, value: string): Promise<SettingFailure | null>
}

/** Resolves with 0 or an error code. This node may learn of the topic a moment later. */
export async function createTopic(cluster: Cluster): Promise<number> {
  const configs = {
    'cleanup.policy': 'compact',
    'unclean.leader.election.enable': 'false',
  }
  const flushed = { ...configs, 'flush.before.ack': 'true' }
  const errorCode = await cluster.createTopic(SCHEMAS_TOPIC, flushed)
  // Apache Kafka's controllers do not know that key. The brokers' default must then ask for a flush.
  if (errorCode !== errorCodes.INVALID_CONFIG) return errorCode
  return cluster.createTopic(SCHEMAS_TOPIC, configs)
}

export interface Topic {
  readonly id: Uuid
  readonly leaderEpoch: number
  /** `delete.retention.ms` */
  readonly tombstoneMs: number
}

/** Null if this node knows no such topic. Throws Refusal. */
export function checkedTopic(cluster: Cluster, purpose: 'read' | 'write'): Topic | null {
  const { topics, configs } = cluster.image()
  const topic = topics.byName(SCHEMAS_TOPIC)
  const partition = topic?.partitions[0]
  if (topic === undefined || partition === undefined) return null
  if (topic.partitions.length > 1) {
    const found = `it has ${topic.partitions.length} partitions, and must have one`
    throw unusable(`${found}. If it is empty, run 'highwater topic delete ${SCHEMAS_TOPIC}'`)
  }
  const [own, defaults] = [configs.ofTopic(SCHEMAS_TOPIC), cluster.settings()]
  const policy = resolveTopicConfig('cleanup.policy', own, defaults)
  if (policy.includes('delete')) {
    const found = `its cleanup.policy is ${policy.join()}, so retention would delete schemas`
    throw unusable(`${found}. ${howToSet('cleanup.policy=compact')}`)
  }
  if (purpose === 'write' && !cluster.flushesBeforeAck(SCHEMAS_TOPIC, partition)) {
    const found =
      'its records are acknowledged before they are on disk, so a power cut could lose an id'
    throw unusable(`${found}. ${howToSet('flush.before.ack=true')}`)
  }
  if (purpose === 'write' && resolveTopicConfig('unclean.leader.election.enable', own, defaults)) {
    const found = 'a replica that lacks records may become its leader, which would lose ids'
    throw unusable(`${found}. ${howToSet('unclean.leader.election.enable=false')}`)
  }
  const tombstoneMs = resolveTopicConfig('delete.retention.ms', own, defaults)
  return { id: topic.id, leaderEpoch: partition.leaderEpoch, tombstoneMs }
}

/** A new topic would stand in the way of the restore, and the ids in memory would be forgotten. */
export function topicIsDeleted(): RegistryRefusal {
  const restore = `highwater backup restore --topic ${SCHEMAS_TOPIC}`
  return unusable(
    `it has been deleted. Bring it back with '${restore}', or restart this node to begin without schemas`,
  )
}

function howToSet(setting: string): string {
  return `Run 'highwater config set topic ${SCHEMAS_TOPIC} ${setting}'`
}

function unusable(reason: string): RegistryRefusal {
  return new RegistryRefusal('storeFailed', `Cannot use the topic ${SCHEMAS_TOPIC}: ${reason}`)
}
