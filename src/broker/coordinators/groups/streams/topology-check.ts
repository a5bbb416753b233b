/**
 * Validates a member's topology, independently of the topics that the cluster has.
 *
 * Rules: org.apache.kafka.coordinator.group.GroupCoordinatorService. Apache Kafka finds a loop only
 * once the source topics exist, when it has stored the topology, and has no limits.
 */
import { errorCodes } from '#kafka/protocol'
import { whyCountsDoNotFollow } from './topology.ts'
import type { Subtopology, Topology } from './topology.ts'

// docs/reference/limits.md states the same.
const SUBTOPOLOGIES_MAX = 2_000
/** Topics, their settings, and copartition groups with their members. */
const ENTRIES_MAX = 50_000
/** Each member's records repeat the ids. Kafka Streams numbers its subtopologies. */
const ID_LENGTH_MAX = 100

/** Returns null if the topology may be stored. */
export function checkTopology(
  topology: Topology,
): { readonly errorCode: number; readonly errorMessage: string } | null {
  if (topology.subtopologies.some(({ sourceTopicRegex }) => sourceTopicRegex.length > 0)) {
    const errorMessage =
      'A streams group cannot find its source topics by a regular expression: name them, or use group.protocol=classic.'
    return { errorCode: errorCodes.INVALID_REQUEST, errorMessage }
  }
  const errorMessage =
    whyTooLarge(topology) ?? whyMalformed(topology) ?? whyCountsDoNotFollow(topology)
  if (errorMessage === null) return null
  return { errorCode: errorCodes.STREAMS_INVALID_TOPOLOGY, errorMessage }
}

function whyTooLarge({ subtopologies }: Topology): string | null {
  if (subtopologies.length > SUBTOPOLOGIES_MAX) {
    return `Cannot take ${subtopologies.length} subtopologies: allowed are ${SUBTOPOLOGIES_MAX}.`
  }
  let entries = 0
  for (const it of subtopologies) {
    if (it.subtopologyId.length > ID_LENGTH_MAX) {
      return `Cannot take a subtopology id of ${it.subtopologyId.length} characters: allowed are ${ID_LENGTH_MAX}.`
    }
    entries += it.sourceTopics.length + it.repartitionSinkTopics.length
    for (const topic of it.repartitionSourceTopics) entries += 1 + topic.topicConfigs.length
    for (const topic of it.stateChangelogTopics) entries += 1 + topic.topicConfigs.length
    for (const group of it.copartitionGroups) {
      entries += 1 + group.sourceTopics.length + group.repartitionSourceTopics.length
    }
  }
  if (entries <= ENTRIES_MAX) return null
  return `Cannot take a topology with ${entries} topics, topic settings and joins: allowed are ${ENTRIES_MAX}.`
}

function whyMalformed({ subtopologies }: Topology): string | null {
  const ids = new Set<string>()
  for (const subtopology of subtopologies) {
    const { subtopologyId: id } = subtopology
    const why = ids.has(id) ? 'another has the same id' : whyNotSubtopology(subtopology)
    if (why !== null) return `Cannot take subtopology '${id}': ${why}.`
    ids.add(id)
  }
  return null
}

function whyNotSubtopology(subtopology: Subtopology): string | null {
  const { sourceTopics, repartitionSourceTopics, stateChangelogTopics } = subtopology
  if (sourceTopics.length + repartitionSourceTopics.length === 0) return 'it reads no topic'
  const counted = stateChangelogTopics.find(({ partitions }) => partitions !== 0)
  if (counted !== undefined) {
    return `its changelog topic ${counted.name} asks for ${counted.partitions} partitions, but the broker decides that`
  }
  const negative = repartitionSourceTopics.find(({ partitions }) => partitions < 0)
  if (negative !== undefined) {
    return `its repartition topic ${negative.name} asks for ${negative.partitions} partitions`
  }
  const isWithin = subtopology.copartitionGroups.every(
    (group) =>
      group.sourceTopicRegex.length === 0 &&
      group.sourceTopics.every((index) => sourceTopics[index] !== undefined) &&
      group.repartitionSourceTopics.every((index) => repartitionSourceTopics[index] !== undefined),
  )
  return isWithin ? null : 'a copartition group names a topic that it does not read'
}
