/**
 * Finds a partition that this node leads, or the error code that says why it cannot. Every request
 * for a partition passes here, so this is where clients are refused while a topic is being restored.
 */
import type { Uuid } from '#foundation/base'
import type { Io } from '#foundation/io'
import type { BrokerSettings, MetadataImage, TopicImage } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { LogError } from '#storage/log'
import type { Partition, Partitions } from '#broker/replication'

/** The interface through which this module sees the node that it runs on. */
export interface LeadingNode {
  readonly io: Pick<Io, 'clock' | 'entropy' | 'telemetry'>
  readonly nodeId: number
  readonly partitions: Pick<Partitions, 'get' | 'getIfOpen'>
  /** The newest committed metadata. */
  image(): MetadataImage
  brokerSettings(): BrokerSettings
}

/** Returns 0 if the caller may go on with the topic, otherwise the error code. */
export type TopicAuthorizer = (name: string) => number

/** A topic's name or id, depending on the request's version. */
export type TopicRef = { readonly name: string } | { readonly topicId: Uuid }

/** A partition that this node leads, or the error code that says why it does not. */
export type PartitionOrError = Partition | number

/** The topic in the newest metadata. */
export function findTopic(node: LeadingNode, topic: TopicRef): TopicImage | undefined {
  const { topics } = node.image()
  return 'topicId' in topic ? topics.byId(topic.topicId) : topics.byName(topic.name)
}

/** The gate's error code for the topic, or 0. An unknown id has no name to ask about. */
export function authorizeTopicRef(
  node: LeadingNode,
  topic: TopicRef,
  gate: TopicAuthorizer | undefined,
): number {
  if (gate === undefined) return 0
  const name = 'topicId' in topic ? findTopic(node, topic)?.name : topic.name
  return name === undefined ? 0 : gate(name)
}

/**
 * Looks up the partition that a client's request names. Returns a promise only while its log is opened.
 *
 * @param image from a caller that has looked the topic up for many partitions, without yielding since
 */
export function findPartition(
  node: LeadingNode,
  topic: TopicRef,
  index: number,
  gate?: TopicAuthorizer,
  image = findTopic(node, topic),
): PartitionOrError | Promise<PartitionOrError> {
  const found = findLeaderEvenIfRestoring(node, topic, index, gate, image)
  return found instanceof Promise ? found.then(hideIfRestoring) : hideIfRestoring(found)
}

/** A client with old metadata waits for the end of a restore, and keeps its position. */
export function hideIfRestoring(found: PartitionOrError): PartitionOrError {
  return typeof found !== 'number' && found.isRestoring ? errorCodes.NOT_LEADER_OR_FOLLOWER : found
}

/** As {@link findPartition}, but also finds a partition under restore, which followers must copy. */
export function findLeaderEvenIfRestoring(
  node: LeadingNode,
  topic: TopicRef,
  index: number,
  gate?: TopicAuthorizer,
  image = findTopic(node, topic),
): PartitionOrError | Promise<PartitionOrError> {
  const refusal = authorizeTopicRef(node, topic, gate)
  if (refusal !== 0) return refusal
  if (image === undefined) {
    return 'topicId' in topic ? errorCodes.UNKNOWN_TOPIC_ID : errorCodes.UNKNOWN_TOPIC_OR_PARTITION
  }
  const partition = image.partitions[index]
  if (partition === undefined) return errorCodes.UNKNOWN_TOPIC_OR_PARTITION
  if (partition.leader !== node.nodeId) return errorCodes.NOT_LEADER_OR_FOLLOWER
  const found = node.partitions.get(image, partition)
  return found instanceof Promise ? onceOpen(found, image.name, gate) : asLeader(found)
}

/** Asks the gate again, because the caller may lose its permission while the log is recovered. */
function onceOpen(
  opening: Promise<Partition>,
  name: string,
  gate?: TopicAuthorizer,
): Promise<PartitionOrError> {
  return opening.then((opened) => gate?.(name) || asLeader(opened), errorOfOpen)
}

/** As {@link findPartition}, for an append. Also waits while the log changes its log dir. */
export function findWritable(
  node: LeadingNode,
  topic: TopicRef,
  index: number,
  gate?: TopicAuthorizer,
  image?: TopicImage,
): PartitionOrError | Promise<PartitionOrError> {
  const found = findWritableLeader(node, topic, index, gate, image)
  return found instanceof Promise ? found.then(hideIfRestoring) : hideIfRestoring(found)
}

/** As {@link findWritable}, but also finds a partition under restore. */
export function findWritableLeader(
  node: LeadingNode,
  topic: TopicRef,
  index: number,
  gate?: TopicAuthorizer,
  image?: TopicImage,
): PartitionOrError | Promise<PartitionOrError> {
  const found = findLeaderEvenIfRestoring(node, topic, index, gate, image)
  const pause = typeof found === 'number' || found instanceof Promise ? null : found.log.movePause
  return pause?.then(() => findLeaderEvenIfRestoring(node, topic, index, gate)) ?? found
}

/** Calls `use` with the result of {@link findPartition}: at once, or when the log is open. */
export function withPartition<T>(
  node: LeadingNode,
  topic: TopicRef,
  index: number,
  gate: TopicAuthorizer | undefined,
  use: (found: PartitionOrError) => T | Promise<T>,
): T | Promise<T> {
  const found = findPartition(node, topic, index, gate)
  return found instanceof Promise ? found.then(use) : use(found)
}

/**
 * As {@link findPartition}, for a request whose answer depends on the high watermark. Waits briefly
 * for a new leader to recover it; the caller must still check `isHighWatermarkUnconfirmed`.
 */
export function findLeaderAwaitingHighWatermark(
  node: LeadingNode,
  topic: TopicRef,
  index: number,
  gate: TopicAuthorizer | undefined,
): PartitionOrError | Promise<PartitionOrError> {
  return withPartition(node, topic, index, gate, (found) => {
    const recovery =
      typeof found === 'number' ? null : found.awaitHighWatermarkCatchUp(node.io.clock)
    return recovery?.then(() => findLeaderAwaitingHighWatermark(node, topic, index, gate)) ?? found
  })
}

function asLeader(partition: Partition): PartitionOrError {
  if (!partition.isUsable) return errorCodes.KAFKA_STORAGE_ERROR
  // A former follower leads only after its last truncation has ended.
  return partition.leader === null ? errorCodes.NOT_LEADER_OR_FOLLOWER : partition
}

function errorOfOpen(error: unknown): number {
  if (!(error instanceof LogError)) throw error
  return error.code === 'CLOSED'
    ? errorCodes.NOT_LEADER_OR_FOLLOWER
    : errorCodes.KAFKA_STORAGE_ERROR
}
