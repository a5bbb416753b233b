/**
 * Derives the settings that govern a topic's partition changes and elections (`PartitionRules`)
 * from its configuration, the features and the brokers. Also chooses a new replica's default log
 * dir.
 */
import type { Uuid } from '#foundation/base'
import { assuredMinIsr, directoryIds, isDirectoryOnline, topicSettings } from '#kafka/metadata'
import type { BrokerSettings, ClusterImage, MetadataImage, TopicImage } from '#kafka/metadata'
import { ELR_FEATURE, MIN_IN_SYNC_REPLICAS } from '../cluster/activation.ts'
import type { ElectionKind } from './elections.ts'
import type { PartitionRules } from './partition-change.ts'

/** The level of metadata.version that has records for eligible leader replicas. */
export const ELR_RECORDS_SINCE = 23

export function hasElr({ features }: MetadataImage): boolean {
  return features.level(ELR_FEATURE) > 0 && features.metadataVersion >= ELR_RECORDS_SINCE
}

interface RuleOptions {
  /** Default: `unclean` where the topic allows it, else `online`. */
  readonly election?: ElectionKind
  /** Default: brokers that are active in the image. */
  readonly isActive?: (brokerId: number) => boolean
}

/** The rules of a topic's partitions, worked out once for each topic that a decision touches. */
export function rulesByTopic(
  image: MetadataImage,
  broker: BrokerSettings,
  options: RuleOptions = {},
): (topic: TopicImage) => PartitionRules {
  const known = new Map<TopicImage, PartitionRules>()
  return (topic) =>
    known.getOrInsertComputed(topic, () => partitionRules(image, topic, broker, options))
}

function partitionRules(
  image: MetadataImage,
  topic: TopicImage,
  broker: BrokerSettings,
  options: RuleOptions,
): PartitionRules {
  const { cluster } = image
  const own = image.configs.ofTopic(topic.name)
  const settings = topicSettings(own, broker)
  // The leader's file may differ from this node's.
  const isStored = [own, image.configs.ofDefaultBroker()].some((it) => it.has(MIN_IN_SYNC_REPLICAS))
  const { isActive = (id: number) => cluster.isActive(id) } = options
  return {
    metadataVersion: image.features.metadataVersion,
    hasElr: hasElr(image),
    minInSyncReplicas: settings.minInsyncReplicas,
    assuredMinIsr: assuredMinIsr(isStored ? settings.minInsyncReplicas : null),
    election: options.election ?? (settings.uncleanLeaderElection ? 'unclean' : 'online'),
    canLead: (partition, id) => isActive(id) && isDirectoryOnline(cluster, partition, id),
    defaultDirectory: (id) => defaultDirectory(cluster, id),
  }
}

/** With one log directory there is no choice to be made; with several the broker makes it. */
export function defaultDirectory(cluster: ClusterImage, brokerId: number): Uuid {
  const directories = cluster.broker(brokerId)?.directories
  if (directories === undefined) return directoryIds.UNASSIGNED
  if (directories.length === 0) return directoryIds.MIGRATING
  if (directories.length > 1) return directoryIds.UNASSIGNED
  return directories[0] as Uuid
}
