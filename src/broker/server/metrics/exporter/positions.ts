/**
 * The positions from which lag is computed: the committed offsets of consumer groups and the
 * progress of share groups, for the groups that this node coordinates.
 */
import type { MetadataImage, PartitionImage, TopicImage } from '#kafka/metadata'
import { consumedTopics } from '#broker/coordinators/groups'
import type { ConsumedTopic } from '#broker/coordinators/groups'
import type { StoredShareState } from '#broker/coordinators/share-state'
import type { Broker } from '../../services.ts'

/** A group's position in one partition. */
export interface GroupPartitionOffset {
  readonly groupId: string
  /**
   * A WeakMap key for cached lag. Its identity is stable for as long as this node coordinates the
   * group's offsets in the topic.
   */
  readonly cacheKey: object
  readonly topic: TopicImage
  readonly partition: PartitionImage
  /**
   * The committed offset, or its equivalent for a share group. The lag is the high watermark minus
   * this value.
   */
  readonly committed: number
}

/**
 * Yields a group's positions in one topic. Skips deleted topics, and the offset -1, which means
 * that nothing is committed.
 */
export function* committedPositions(
  groupTopic: ConsumedTopic,
  image: MetadataImage,
): Generator<GroupPartitionOffset> {
  const { groupId, offsets } = groupTopic
  const topic = image.topics.byName(groupTopic.topic)
  if (topic === undefined) return
  for (const index of Array.from(offsets.keys())) {
    const partition = topic.partitions[index]
    const committed = offsets.get(index)?.offset ?? -1
    if (partition !== undefined && committed >= 0)
      yield { groupId, cacheKey: offsets, topic, partition, committed }
  }
}

/**
 * Yields the share-partition states that this node stores as share coordinator. Skips the
 * coordinator shards (partitions of `__share_group_state`) whose leadership is unconfirmed, because
 * another node may have taken them over. The coordinator has the states even while no member
 * fetches, which is when the lag matters most.
 */
export function* storedShareStates({ shareCoordinator }: Broker): Generator<StoredShareState> {
  for (const { stored } of shareCoordinator.confirmedShardStates())
    yield* Array.from(stored.values())
}

/**
 * A share group's position: the start offset plus the number of records above it whose delivery is
 * complete, because those are not lag (KIP-1226). Null if the start offset is not initialized, or
 * the partition no longer exists.
 */
export function shareGroupPosition(
  { key, value }: StoredShareState,
  image: MetadataImage,
): GroupPartitionOffset | null {
  const topic = image.topics.byId(key.topicId)
  const partition = topic?.partitions[key.partition]
  if (topic === undefined || partition === undefined || value.startOffset < 0) return null
  const committed = value.startOffset + Math.max(0, value.deliveryCompleteCount)
  return { groupId: key.groupId, cacheKey: key, topic, partition, committed }
}

export function* allGroupOffsets(broker: Broker): Generator<GroupPartitionOffset | null> {
  const image = broker.image()
  for (const groupTopic of consumedTopics(broker.groups))
    yield* committedPositions(groupTopic, image)
  for (const stored of storedShareStates(broker)) yield shareGroupPosition(stored, image)
}
