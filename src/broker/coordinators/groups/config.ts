/** Gives the group coordinator its settings, each group's settings and the cluster's metadata. */
import { groupSettings } from '#kafka/metadata'
import type { BrokerSettings, GroupSettings, MetadataImage } from '#kafka/metadata'

/** Settings of the group coordinator (org.apache.kafka.coordinator.group.GroupCoordinatorConfig). */
export interface GroupConfig {
  /** `group.min.session.timeout.ms` */
  readonly sessionTimeoutMsMin: number
  /** `group.max.session.timeout.ms` */
  readonly sessionTimeoutMsMax: number
  /**
   * `group.initial.rebalance.delay.ms`: how long an empty group waits for more members before its
   * first rebalance.
   */
  readonly initialRebalanceDelayMs: number
  /** `group.max.size` */
  readonly groupSizeMax: number
  /** `offset.metadata.max.bytes`; like Kafka's, counted in UTF-16 code units. */
  readonly offsetMetadataLengthMax: number
  /** `offsets.retention.minutes`, in milliseconds. */
  readonly offsetsRetentionMs: number
  /** `offsets.retention.check.interval.ms` */
  readonly offsetsRetentionCheckIntervalMs: number
  /** How far the wall clock has jumped ahead in the last `waitMs`. Nothing ages by such a jump. */
  readonly recentJumpMs: (waitMs: number) => number
  /** A group's settings as they are now. */
  readonly settingsOf: (groupId: string) => GroupSettings
  /** The level that the cluster has now. */
  readonly featureLevel: (feature: string) => number
  /** The newest metadata. */
  readonly image: () => MetadataImage
  /** The broker's settings as they are now. */
  readonly settings: () => BrokerSettings
}

/** A node's view of the cluster. Both parts change while it runs. */
interface Cluster {
  readonly image: MetadataImage
  readonly settings: BrokerSettings
}

export function groupConfig(
  cluster: Cluster,
  recentJumpMs: GroupConfig['recentJumpMs'] = () => 0,
): GroupConfig {
  const { settings } = cluster
  return {
    sessionTimeoutMsMin: settings.get('group.min.session.timeout.ms'),
    sessionTimeoutMsMax: settings.get('group.max.session.timeout.ms'),
    initialRebalanceDelayMs: settings.get('group.initial.rebalance.delay.ms'),
    groupSizeMax: settings.get('group.max.size'),
    offsetMetadataLengthMax: settings.get('offset.metadata.max.bytes'),
    offsetsRetentionMs: settings.get('offsets.retention.minutes') * 60_000,
    offsetsRetentionCheckIntervalMs: settings.get('offsets.retention.check.interval.ms'),
    recentJumpMs,
    settingsOf: (groupId) => groupSettings(cluster.image, cluster.settings, groupId),
    featureLevel: (feature) => cluster.image.features.level(feature),
    image: () => cluster.image,
    settings: () => cluster.settings,
  }
}
