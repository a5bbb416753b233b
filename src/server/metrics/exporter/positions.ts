/** The positions of the groups that this node coordinates, by partition. */
import { consumedTopics } from '../../../coordinators/groups/index.ts'
import type { ConsumedTopic } from '../../../coordinators/groups/index.ts'
import type { StoredShare } from '../../../coordinators/share-state/index.ts'
import type { MetadataImage, PartitionImage, TopicImage } from '../../../metadata/index.ts'
import type { Broker } from '../../services.ts'

/** A group's position in one partition. */
export interface Position {
  readonly groupId: string
  /** Stays the same object while this node coordinates the group's place in the topic. */
  readonly source: object
  readonly topic: TopicImage
  readonly partition: PartitionImage
  /** The high watermark minus this is the lag. */
  readonly committed: number
}

/** Leaves out deleted topics, and the offset -1, which means "none". */
export function* positionsIn(consumed: ConsumedTopic, image: MetadataImage): Generator<Position> {
  const { groupId, offsets: source } = consumed
  const topic = image.topics.byName(consumed.topic)
  if (topic === undefined) return
  for (const index of Array.from(source.keys())) {
    const partition = topic.partitions[index]
    const committed = source.get(index)?.offset ?? -1
    if (partition !== undefined && committed >= 0)
      yield { groupId, source, topic, partition, committed }
  }
}

/**
 * The share coordinator knows a queue even while no member fetches, which is when its backlog
 * matters most.
 */
export function* storedShares({ shareCoordinator }: Broker): Generator<StoredShare> {
  for (const { stored } of shareCoordinator.statesBeyondDoubt()) yield* Array.from(stored.values())
}

/** Records that are done above the start offset are no backlog (KIP-1226). Null without a start. */
export function queuePosition({ key, value }: StoredShare, image: MetadataImage): Position | null {
  const topic = image.topics.byId(key.topicId)
  const partition = topic?.partitions[key.partition]
  if (topic === undefined || partition === undefined || value.startOffset < 0) return null
  const committed = value.startOffset + Math.max(0, value.deliveryCompleteCount)
  return { groupId: key.groupId, source: key, topic, partition, committed }
}

export function* allPositions(broker: Broker): Generator<Position | null> {
  const image = broker.image()
  for (const consumed of consumedTopics(broker.groups)) yield* positionsIn(consumed, image)
  for (const stored of storedShares(broker)) yield queuePosition(stored, image)
}
