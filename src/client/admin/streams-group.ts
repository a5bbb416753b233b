/**
 * Reads the members' tasks and the topology from the description of a streams group (KIP-1071), and
 * maps the tasks to the partitions that they read.
 */
import { comparePartitions } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import type { Decoded } from '#kafka/codec'
import { errorCodes, MetadataRequest, MetadataResponse } from '#kafka/protocol'
import type { StreamsGroupDescribeResponse } from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'

type Described = Decoded<typeof StreamsGroupDescribeResponse>['groups'][number]
type Member = Described['members'][number]
type TaskIds = Member['assignment']['activeTasks']

export interface MemberTasks {
  /** The same for all threads of one instance of the application. */
  readonly processId: string
  /** `host:port`, where the instance answers interactive queries. */
  readonly endpoint: string | null
  /** As Kafka Streams names them: `1_3` is partition 3 of subtopology 1. */
  readonly active: readonly string[]
  readonly standby: readonly string[]
}

export interface Subtopology {
  readonly id: string
  readonly sourceTopics: readonly string[]
  /** Those that it reads. */
  readonly repartitionTopics: readonly string[]
  /** Without a source topic that serves as one (`topology.optimization`), which nobody may delete. */
  readonly changelogTopics: readonly string[]
}

export interface StreamsTopology {
  readonly subtopologies: readonly Subtopology[]
  /** Those of its topics that the cluster does not have. */
  readonly missingTopics: readonly string[]
}

/** Joins the tasks of a described group with the topics that they read. */
export class StreamsTasks {
  readonly topology: StreamsTopology
  readonly #inputs: ReadonlyMap<string, readonly string[]>
  readonly #partitionCounts: ReadonlyMap<string | null, number>

  /** Asks the node for the topics, because a description lacks the sizes of the source topics. */
  static async of(node: NodeConnection, { topology }: Described): Promise<StreamsTasks> {
    const sources = new Set(topology?.subtopologies?.flatMap(({ sourceTopics }) => sourceTopics))
    const subtopologies = (topology?.subtopologies ?? []).map((it) => ({
      id: it.subtopologyId,
      sourceTopics: it.sourceTopics,
      repartitionTopics: it.repartitionSourceTopics.map(({ name }) => name),
      changelogTopics: it.stateChangelogTopics.flatMap(({ name }) =>
        sources.has(name) ? [] : name,
      ),
    }))
    const names = new Set(subtopologies.flatMap((it) => [...inputsOf(it), ...it.changelogTopics]))
    const request = {
      topics: Array.from(names, (name) => ({ name })),
      allowAutoTopicCreation: false,
    }
    const { topics } = await node.send(MetadataRequest, MetadataResponse, request)
    return new StreamsTasks(subtopologies, topics)
  }

  private constructor(
    subtopologies: readonly Subtopology[],
    topics: Decoded<typeof MetadataResponse>['topics'],
  ) {
    const missingTopics = topics
      .filter(({ errorCode }) => errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION)
      .map(({ name }) => name ?? '')
    this.topology = { subtopologies, missingTopics: missingTopics.sort() }
    this.#inputs = new Map(subtopologies.map((it) => [it.id, inputsOf(it)]))
    this.#partitionCounts = new Map(topics.map(({ name, partitions }) => [name, partitions.length]))
  }

  /** The partitions that these tasks read. A small input has none for the later tasks. */
  partitionsOf(tasks: TaskIds): TopicPartition[] {
    const read = tasks.flatMap(({ subtopologyId, partitions }) =>
      (this.#inputs.get(subtopologyId) ?? []).flatMap((topic) =>
        partitions
          .filter((partition) => partition < (this.#partitionCounts.get(topic) ?? 0))
          .map((partition) => ({ topic, partition })),
      ),
    )
    return read.sort(comparePartitions)
  }
}

export function tasksOf({ processId, userEndpoint, assignment }: Member): MemberTasks {
  return {
    processId,
    endpoint: userEndpoint && `${userEndpoint.host}:${userEndpoint.port}`,
    active: namesOf(assignment.activeTasks),
    standby: namesOf([...assignment.standbyTasks, ...assignment.warmupTasks]),
  }
}

function namesOf(tasks: TaskIds): string[] {
  return tasks
    .flatMap(({ subtopologyId: id, partitions }) => partitions.map((at) => ({ id, at })))
    .sort(
      (a, b) =>
        a.id.length - b.id.length || Number(a.id > b.id) - Number(a.id < b.id) || a.at - b.at,
    )
    .map(({ id, at }) => `${id}_${at}`)
}

function inputsOf({ sourceTopics, repartitionTopics }: Subtopology): string[] {
  return [...sourceTopics, ...repartitionTopics]
}
