/**
 * Derives the tasks and the internal topics of a Kafka Streams application from its topology and
 * the cluster's topics. The partition counts must equal those that Apache Kafka computes, because
 * both servers stop an application whose existing topics have unexpected partition counts.
 *
 * Rules: org.apache.kafka.coordinator.group.streams.topics.InternalTopicManager, KIP-1071.
 */
import { MinHeap, present, someOf } from '#foundation/base'
import type { Decoded } from '#kafka/codec'
import { javaStringHash } from '#kafka/metadata'
import type { StreamsGroupHeartbeatRequest } from '#kafka/protocol'

export type Topology = NonNullable<Decoded<typeof StreamsGroupHeartbeatRequest>['topology']>
export type Subtopology = Topology['subtopologies'][number]
/** An internal topic. In a topology, 0 partitions or replicas leave the choice to the broker. */
export type TopicInfo = Subtopology['stateChangelogTopics'][number]

export interface ConfiguredSubtopology {
  readonly taskCount: number
  readonly isStateful: boolean
  readonly sourceTopics: readonly string[]
  readonly repartitionSinkTopics: readonly string[]
  /** These and the changelog topics have the partition counts that were decided. */
  readonly repartitionSourceTopics: readonly TopicInfo[]
  readonly stateChangelogTopics: readonly TopicInfo[]
}

export interface ConfiguredTopology {
  /** Why no task can be assigned; null if the topology is ready. */
  readonly status: { readonly statusCode: number; readonly statusDetail: string } | null
  /** Null if a source topic is missing, or partition counts do not fit. */
  readonly subtopologies: ReadonlyMap<string, ConfiguredSubtopology> | null
  /** The internal topics that the broker has to create. */
  readonly missingTopics: readonly TopicInfo[]
}

const MISSING_SOURCE_TOPICS = 1
const INCORRECTLY_PARTITIONED_TOPICS = 2
export const MISSING_INTERNAL_TOPICS = 3

/** All tasks must fit into the record of one member. docs/reference/limits.md states the same. */
const TASKS_MAX = 50_000

/** Returns undefined if there is no such topic. */
type CountOf = (topic: string) => number | undefined

/** The source, repartition and changelog topics, each once. */
export function topicsOfTopology({ subtopologies }: Topology): string[] {
  const names = subtopologies.flatMap((subtopology) => [
    ...inputsOf(subtopology),
    ...subtopology.stateChangelogTopics.map(({ name }) => name),
  ])
  return [...new Set(names)]
}

/** Takes any topology, also one that `checkTopology` refuses: another server may have stored it. */
export function configureTopology(topology: Topology, existing: CountOf): ConfiguredTopology {
  const subtopologies = inApacheOrder(topology.subtopologies)
  const sources = new Set(subtopologies.flatMap(({ sourceTopics }) => sourceTopics))
  const absent = [...sources].filter((name) => existing(name) === undefined)
  if (absent.length > 0) {
    return failed(MISSING_SOURCE_TOPICS, `Source topics ${named(absent)} are missing.`)
  }
  const decided = repartitionCounts(subtopologies, existing)
  const countOf: CountOf = (name) => existing(name) ?? decided.get(name)
  const misfit =
    whyUndecided(subtopologies, decided) ?? copartition(subtopologies, decided, existing)
  if (misfit !== null) return failed(INCORRECTLY_PARTITIONED_TOPICS, misfit)

  const taskCounts = subtopologies.map((it) => largest(inputsOf(it).map(countOf)))
  const total = taskCounts.reduce((sum, count) => sum + count, 0)
  if (total > TASKS_MAX) {
    const why = `Cannot assign ${total} tasks: allowed are ${TASKS_MAX} in one group.`
    return failed(INCORRECTLY_PARTITIONED_TOPICS, why)
  }
  const changelogs = new Map<string, number>()
  subtopologies.forEach(({ stateChangelogTopics }, index) => {
    for (const { name } of stateChangelogTopics) {
      changelogs.set(name, largest([changelogs.get(name), taskCounts[index]]))
    }
  })
  const configured = subtopologies.map((it, index): [string, ConfiguredSubtopology] => [
    it.subtopologyId,
    {
      taskCount: present(taskCounts[index], 'a count of tasks'),
      isStateful: it.stateChangelogTopics.length > 0,
      sourceTopics: it.sourceTopics,
      repartitionSinkTopics: it.repartitionSinkTopics,
      repartitionSourceTopics: withCounts(it.repartitionSourceTopics, decided),
      stateChangelogTopics: withCounts(it.stateChangelogTopics, changelogs),
    },
  ])
  return compareInternalTopics(new Map(configured.sort(([a], [b]) => (a < b ? -1 : 1))), existing)
}

function compareInternalTopics(
  subtopologies: ReadonlyMap<string, ConfiguredSubtopology>,
  existing: CountOf,
): ConfiguredTopology {
  const missing = new Map<string, TopicInfo>()
  for (const { repartitionSourceTopics, stateChangelogTopics } of subtopologies.values()) {
    for (const topic of [...repartitionSourceTopics, ...stateChangelogTopics]) {
      const found = existing(topic.name)
      if (found === undefined) missing.set(topic.name, topic)
      else if (found !== topic.partitions) {
        const why = `The internal topic ${topic.name} has ${found} partitions, but the topology needs ${topic.partitions}. If a source topic has grown, reset the application.`
        return failed(INCORRECTLY_PARTITIONED_TOPICS, why)
      }
    }
  }
  if (missing.size === 0) return { status: null, subtopologies, missingTopics: [] }
  const statusDetail = `Internal topics are missing: ${named([...missing.keys()])}`
  const status = { statusCode: MISSING_INTERNAL_TOPICS, statusDetail }
  return { status, subtopologies, missingTopics: [...missing.values()] }
}

/** Returns null if the count of each repartition topic follows from those of the source topics. */
export function whyCountsDoNotFollow({ subtopologies }: Topology): string | null {
  const decided = repartitionCounts(subtopologies, () => 1)
  return whyUndecided(subtopologies, decided)
}

function whyUndecided(
  subtopologies: readonly Subtopology[],
  decided: ReadonlyMap<string, number>,
): string | null {
  const written = new Set(subtopologies.flatMap((it) => it.repartitionSinkTopics))
  const read = subtopologies.flatMap((it) => it.repartitionSourceTopics.map(({ name }) => name))
  const unwritten = read.find((name) => !decided.has(name) && !written.has(name))
  const name = unwritten ?? [...written].find((it) => !decided.has(it))
  if (name === undefined) return null
  const why = unwritten === undefined ? 'no source topic leads to it' : 'no subtopology writes it'
  return `Cannot find a partition count for the repartition topic ${name}: ${why}.`
}

/**
 * A repartition topic without a count of its own gets the largest among the inputs of its writer.
 *
 * Apache Kafka goes through the subtopologies in rounds, and decides as soon as it knows *one*
 * input of a writer. To get the same result without the rounds, each subtopology is visited once,
 * at the turn at which that would happen.
 */
function repartitionCounts(
  subtopologies: readonly Subtopology[],
  existing: CountOf,
): Map<string, number> {
  const decided = fixedCounts(subtopologies)
  const { length } = subtopologies
  const readers = new Map<string, number[]>()
  /** A turn is `round * length + index`. */
  const turns = new MinHeap<number>((a, b) => a - b)
  subtopologies.forEach(({ sourceTopics, repartitionSourceTopics }, index) => {
    if (sourceTopics.length > 0) turns.push(index)
    for (const { name } of repartitionSourceTopics) {
      if (decided.has(name)) turns.push(index)
      else if (readers.get(name)?.push(index) === undefined) readers.set(name, [index])
    }
  })
  const visited = new Set<number>()
  for (let turn = turns.pop(); turn !== undefined; turn = turns.pop()) {
    const index = turn % length
    if (visited.has(index)) continue
    visited.add(index)
    const writer = present(subtopologies[index], 'a subtopology')
    const count = largest([
      ...writer.sourceTopics.map(existing),
      ...writer.repartitionSourceTopics.map(({ name }) => decided.get(name)),
    ])
    for (const name of writer.repartitionSinkTopics) {
      if (decided.has(name)) continue
      decided.set(name, count)
      for (const reader of readers.get(name) ?? []) {
        turns.push(turn - index + reader + (reader > index ? 0 : length))
      }
    }
  }
  return decided
}

function fixedCounts(subtopologies: readonly Subtopology[]): Map<string, number> {
  const topics = subtopologies.flatMap((it) => it.repartitionSourceTopics)
  return new Map(topics.filter((it) => it.partitions > 0).map((it) => [it.name, it.partitions]))
}

/** Gives the topics that are joined one count, in `decided`. Returns why not, or null. */
function copartition(
  subtopologies: readonly Subtopology[],
  decided: Map<string, number>,
  existing: CountOf,
): string | null {
  const countOf: CountOf = (name) => existing(name) ?? decided.get(name)
  const fixed = fixedCounts(subtopologies)
  // Apache Kafka 4.4 gives a fixed count to all joins of repartition topics, wherever it stands in
  // the topology. It refuses two such counts, and topics that exist with another; this does not.
  const [sole, ...more] = new Set(fixed.values())
  const freeCount = (names: readonly string[]): number =>
    sole === undefined || more.length > 0
      ? largest(names.map(countOf))
      : largest(names.map(existing)) || sole
  for (const { sourceTopics, repartitionSourceTopics, copartitionGroups } of subtopologies) {
    for (const group of copartitionGroups) {
      const repartitions = group.repartitionSourceTopics.flatMap(
        (index) => repartitionSourceTopics[index]?.name ?? [],
      )
      const given = [
        ...group.sourceTopics.flatMap((index) => sourceTopics[index] ?? []),
        ...repartitions.filter((name) => fixed.has(name)),
      ]
      const count = given.length > 0 ? largest(given.map(countOf)) : freeCount(repartitions)
      const other = given.find((name) => countOf(name) !== count)
      if (other !== undefined) {
        const first = given.find((name) => countOf(name) === count)
        return `Topics that are joined need the same number of partitions, but ${first} has ${count} and ${other} has ${countOf(other)}.`
      }
      for (const name of repartitions) if (!fixed.has(name)) decided.set(name, count)
    }
  }
  return null
}

/**
 * The order in which Apache Kafka visits subtopologies, on which the counts can depend: that of a
 * `java.util.HashMap` by id. For the ids 0 to 9 it ascends.
 */
function inApacheOrder(subtopologies: readonly Subtopology[]): Subtopology[] {
  let buckets = 16
  while (subtopologies.length > buckets * 0.75) buckets *= 2
  const placed = subtopologies.map((subtopology) => {
    const hash = javaStringHash(subtopology.subtopologyId)
    return { subtopology, bucket: (hash ^ (hash >>> 16)) & (buckets - 1) }
  })
  return placed.sort((a, b) => a.bucket - b.bucket).map(({ subtopology }) => subtopology)
}

function inputsOf({ sourceTopics, repartitionSourceTopics }: Subtopology): string[] {
  return [...sourceTopics, ...repartitionSourceTopics.map(({ name }) => name)]
}

function withCounts(topics: readonly TopicInfo[], counts: Map<string, number>): TopicInfo[] {
  return topics.map((topic) => ({ ...topic, partitions: counts.get(topic.name) ?? 0 }))
}

function largest(counts: ReadonlyArray<number | undefined>): number {
  return counts.reduce<number>((max, count) => Math.max(max, count ?? 0), 0)
}

/** A status is sent with every heartbeat, so it names only a few topics. */
function named(topics: readonly string[]): string {
  return someOf(topics.toSorted())
}

function failed(statusCode: number, statusDetail: string): ConfiguredTopology {
  return { status: { statusCode, statusDetail }, subtopologies: null, missingTopics: [] }
}
