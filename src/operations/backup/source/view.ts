/**
 * The part of the cluster's metadata that the archiver needs, as plain data that can pass to
 * another thread.
 */
import { endpointOf, erasuresIn, isRestoring, topicSettings } from '#kafka/metadata'
import type { BrokerSettings, MetadataImage } from '#kafka/metadata'
import { logNameOf } from '../names.ts'
import type { ArchivedPartition } from '../names.ts'

export interface ClusterView {
  /** Counts the changes of the metadata that this broker has shown. */
  readonly version: number
  /** The unfenced brokers. The address is null if one lacks the inter-broker listener. */
  readonly brokers: ReadonlyMap<number, { readonly host: string; readonly port: number } | null>
  /** By topic id. */
  readonly topics: ReadonlyMap<string, TopicView>
}

interface TopicView {
  readonly name: string
  readonly tombstoneMs: number | null
  readonly hasRetention: boolean
  /** A token for each broker's last erasure of it. */
  readonly erasures: readonly string[]
  /** Its owner allows unclean elections. */
  readonly mayBeCut: boolean
  /** By partition, like `epochs`. -1: no leader. */
  readonly leaders: readonly number[]
  readonly epochs: readonly number[]
}

/** A partition, and who leads it in one view. */
export interface LedPartition extends ArchivedPartition {
  readonly log: string
  readonly leader: number
  readonly epoch: number
  readonly tombstoneMs: number | null
  readonly mayBeCut: boolean
}

export function viewOf(
  { cluster, topics, configs }: MetadataImage,
  settings: BrokerSettings,
  listenerName: string,
): Omit<ClusterView, 'version'> {
  const views = new Map<string, TopicView>()
  const erasuresOf = erasuresIn(configs)
  for (const { id, name, partitions } of topics) {
    const own = configs.ofTopic(name)
    // Nobody can read a topic that is being restored, and its records are in a backup already.
    if (isRestoring(own)) continue
    const config = topicSettings(own, settings)
    const { cleanupCompact, deleteRetentionMs, uncleanLeaderElection } = config
    views.set(id, {
      name,
      tombstoneMs: cleanupCompact ? deleteRetentionMs : null,
      hasRetention: config.cleanupDelete && (config.retentionMs >= 0 || config.retentionBytes >= 0),
      erasures: cleanupCompact ? erasuresOf(id) : [],
      mayBeCut: uncleanLeaderElection,
      leaders: partitions.map(({ leader }) => leader),
      epochs: partitions.map(({ leaderEpoch }) => leaderEpoch),
    })
  }
  const brokers = cluster.aliveBrokers()
  return {
    brokers: new Map(brokers.map((it) => [it.id, endpointOf(it, listenerName) ?? null])),
    topics: views,
  }
}

/** By the names of their logs. */
export function partitionsIn({ topics }: ClusterView): Map<string, LedPartition> {
  const partitions = new Map<string, LedPartition>()
  for (const [topicId, { name: topic, tombstoneMs, mayBeCut, leaders, epochs }] of topics) {
    for (const [partition, leader] of leaders.entries()) {
      const log = logNameOf({ topic, topicId, partition })
      const epoch = epochs[partition] ?? -1
      partitions.set(log, { log, topic, topicId, partition, leader, epoch, tombstoneMs, mayBeCut })
    }
  }
  return partitions
}

/** Why the ends that were read with `before` may not be those of the cluster, or null. */
export function changeBetween(before: ClusterView, after: ClusterView): string | null {
  if (before === after) return null
  const ids = [...before.topics.keys()]
  if (ids.length !== after.topics.size || ids.some((id) => !after.topics.has(id))) {
    return 'A topic was created or deleted during the reading'
  }
  for (const [id, { epochs }] of before.topics) {
    const later = after.topics.get(id)?.epochs ?? []
    if (later.length !== epochs.length) return 'Partitions were added during the reading'
    if (later.some((epoch, index) => epoch !== epochs[index])) {
      return 'A partition got another leader during the reading'
    }
  }
  return null
}
