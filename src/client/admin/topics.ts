/**
 * Creates and deletes topics, and adds partitions. Every broker forwards these requests to the
 * controller, so they can go to a {@link ClusterClient} or over a single connection.
 */
import { present, ZERO_UUID } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import type { Decoded } from '#kafka/codec'
import {
  CreatePartitionsRequest,
  CreatePartitionsResponse,
  CreateTopicsRequest,
  CreateTopicsResponse,
  DeleteTopicsRequest,
  DeleteTopicsResponse,
  errorCodes,
} from '#kafka/protocol'
import type { ClusterClient } from '../cluster-client.ts'
import { checkError } from '../errors.ts'

export type Sender = Pick<ClusterClient, 'send' | 'timeoutMs'>

/** The broker uses its default (KIP-464), or counts the assignments. */
const UNSET = -1

export interface NewTopic {
  readonly name: string
  /** Default: the broker's. */
  readonly partitions?: number | undefined
  /** Default: the broker's. */
  readonly replicationFactor?: number | undefined
  /** Instead of the two counts: the brokers of each partition, the preferred leader first. */
  readonly assignments?: ReadonlyArray<readonly number[]>
  readonly configs?: Readonly<Record<string, string>> | Iterable<readonly [string, string]>
}

export type CreatedTopic = Decoded<typeof CreateTopicsResponse>['topics'][number]

/** Returns each topic's result, which may be an error code. */
export async function createTopics(
  to: Sender,
  topics: readonly NewTopic[],
  { validateOnly = false } = {},
): Promise<readonly CreatedTopic[]> {
  const answer = await to.send(CreateTopicsRequest, CreateTopicsResponse, {
    topics: topics.map(({ name, partitions, replicationFactor, assignments = [], configs }) => ({
      name,
      numPartitions: partitions ?? UNSET,
      replicationFactor: replicationFactor ?? UNSET,
      assignments: assignments.map((ids, index) => ({
        partitionIndex: index,
        brokerIds: [...ids],
      })),
      configs: pairsOf(configs).map(([key, value]) => ({ name: key, value })),
    })),
    timeoutMs: to.timeoutMs,
    validateOnly,
  })
  return answer.topics
}

const SHARED_TOPICS_MAX = 100

interface SharedRequest {
  readonly topics: Map<string, NewTopic>
  readonly results: Promise<readonly CreatedTopic[]>
  isSent: boolean
}

/** By the connection pool: its last request that creates, and its last that only validates. */
const lastRequests = {
  create: new WeakMap<object, SharedRequest>(),
  validate: new WeakMap<object, SharedRequest>(),
}

/**
 * As {@link createTopics} for one topic. The calls that a pool's clients make during a request share
 * the next. Otherwise they would wait on their common connection for one flush after another.
 */
export async function createTopicWithOthers(
  client: ClusterClient,
  topic: NewTopic,
  { validateOnly = false } = {},
): Promise<CreatedTopic | undefined> {
  const requests = validateOnly ? lastRequests.validate : lastRequests.create
  let request = requests.get(client.pool)
  if (request?.isSent !== false || request.topics.size >= SHARED_TOPICS_MAX) {
    const send = (): Promise<readonly CreatedTopic[]> => {
      next.isSent = true
      return createTopics(client, [...next.topics.values()], { validateOnly })
    }
    const results = Promise.resolve(request?.results).then(send, send)
    const next: SharedRequest = { topics: new Map(), results, isSent: false }
    requests.set(client.pool, (request = next))
  }
  request.topics.set(topic.name, topic)
  return (await request.results).find(({ name }) => name === topic.name)
}

function pairsOf(configs: NewTopic['configs'] = []): Array<readonly [string, string]> {
  return Symbol.iterator in configs ? [...configs] : Object.entries(configs)
}

/**
 * For a topic with the default number of replicas, which a cluster refuses until enough of its brokers
 * have started for the first time. Throws a retriable KafkaError then.
 */
export function checkEnoughBrokers(result: CreatedTopic | undefined): void {
  if (result?.errorCode !== errorCodes.INVALID_REPLICATION_FACTOR) return
  const detail = `${result.errorMessage} Start the other brokers, or lower default.replication.factor`
  checkError(errorCodes.BROKER_NOT_AVAILABLE, `create topic '${result.name}'`, detail)
}

/** Creates one topic. Throws KafkaError if that is refused. */
export async function createTopic(
  to: Sender,
  topic: NewTopic,
  options: { readonly validateOnly?: boolean } = {},
): Promise<CreatedTopic> {
  const [result] = await createTopics(to, [topic], options)
  checkError(result?.errorCode ?? -1, `create topic '${topic.name}'`, result?.errorMessage)
  return present(result, 'a result without an error exists')
}

/**
 * Returns each topic's result, which may be an error code. Deleting by id spares a newer topic of
 * the same name.
 */
export async function deleteTopics(
  to: Sender,
  topics: ReadonlyArray<{ readonly name: string } | { readonly topicId: Uuid }>,
): Promise<Decoded<typeof DeleteTopicsResponse>['responses']> {
  const { responses } = await to.send(DeleteTopicsRequest, DeleteTopicsResponse, {
    topics: topics.map((topic) => ({ topicId: ZERO_UUID, ...topic })),
    topicNames: topics.flatMap((topic) => ('name' in topic ? topic.name : [])),
    timeoutMs: to.timeoutMs,
  })
  return responses
}

/** Raises each topic's number of partitions to `count`. Returns the results, which may be errors. */
export async function addPartitions(
  to: Sender,
  topics: ReadonlyArray<{ readonly name: string; readonly count: number }>,
  { validateOnly = false } = {},
): Promise<Decoded<typeof CreatePartitionsResponse>['results']> {
  const { results } = await to.send(CreatePartitionsRequest, CreatePartitionsResponse, {
    topics: topics.map(({ name, count }) => ({ name, count, assignments: null })),
    timeoutMs: to.timeoutMs,
    validateOnly,
  })
  return results
}

/** Those of `names` that do not exist. One that the user may not describe is not among them. */
export async function missingTopics(
  client: ClusterClient,
  names: readonly string[],
): Promise<string[]> {
  const { topics } = await client.metadata(names)
  return topics.flatMap(({ name, errorCode }) =>
    name !== null && errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION ? [name] : [],
  )
}
