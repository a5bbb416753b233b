/**
 * Metadata (3): brokers, topics and who leads what, as seen on the listener that the request came
 * in on. Creates missing topics where the client allows it and `auto.create.topics.enable` is set.
 */
import { ZERO_UUID } from '../../base/index.ts'
import { topicNameProblem } from '../../controller/index.ts'
import type { TopicGate } from '../../leading/index.ts'
import { endpointOf, isRestoring } from '../../metadata/index.ts'
import type { MetadataImage, PartitionImage, TopicImage } from '../../metadata/index.ts'
import { errorCodes, MetadataApi } from '../../protocol/index.ts'
import type { MetadataRequest, MetadataResponse } from '../../protocol/index.ts'
import type { Access } from '../../security/acls/index.ts'
import type { Decoded, Draft } from '../../wire/index.ts'
import {
  CLUSTER_OPERATIONS,
  operationsOn,
  TOPIC_OPERATIONS,
  withClusterOperations,
} from '../authorized-operations.ts'
import { sumOf } from '../response-sizes.ts'
import { waitForTopicMetadata } from '../created-topics.ts'
import { defineHandler } from '../handler.ts'
import type { RequestContext } from '../handler.ts'
import { offlineReplicas } from '../offline-replicas.ts'
import { ensureTopicWithinQuota } from '../quotas/mutations.ts'
import { createTopic, topicGate } from '../rights.ts'
import type { AuthorizationContext, NamedTopic } from '../rights.ts'
import type { Broker } from '../services.ts'
import { isInternalTopic } from '../topic-names.ts'

type Request = Decoded<typeof MetadataRequest>
type TopicResponse = Draft<typeof MetadataResponse>['topics'][number]

/** Versions 10 and 11 have a field for topic ids, but clients may not use it yet. */
const TOPIC_IDS_SINCE = 12

export const metadata = defineHandler(MetadataApi, {
  sharesResponses: true,
  responseElements,
  async rights(request, guard) {
    const { access, serve } = guard
    const response = await serve(request, {
      useGate: describeGate(guard, request.topics ?? []),
      createGate: (name) => createTopic(access, name),
    })
    const topics = response.topics.map((topic) => withOperations(access, topic))
    return withClusterOperations(access, { ...response, topics })
  },
  async handle(broker, request, context) {
    const { apiVersion, session, useGate, createGate } = context
    const isRefused = apiVersion < TOPIC_IDS_SINCE && namesTopicsById(request)
    const failures = new Map<string, number>()
    for (const name of isRefused ? [] : missingTopics(broker, request)) {
      const refusal = useGate?.(name) || createGate?.(name)
      failures.set(name, refusal || (await ensureTopicWithinQuota(broker, name, context)))
    }
    if (failures.size > 0) {
      const created = [...failures.keys()].filter((name) => failures.get(name) === 0)
      await waitForTopicMetadata(broker, created)
    }
    const image = broker.image()
    const listed = [...image.cluster.brokers.values()]
      .filter(({ id, fenced }) => !fenced || broker.hasJustLeft(id))
      .toSorted((a, b) => a.id - b.id)
    const brokers = listed.flatMap((node) => {
      const endpoint = endpointOf(node, session.listenerName)
      if (endpoint === undefined) return []
      return [{ nodeId: node.id, host: endpoint.host, port: endpoint.port, rack: node.rack }]
    })
    return {
      brokers,
      clusterId: broker.clusterId,
      // Any broker forwards to the controller, so any that is alive will do.
      controllerId: brokers.some(({ nodeId }) => nodeId === broker.nodeId) ? broker.nodeId : -1,
      topics: authorized(
        request,
        isRefused
          ? MetadataApi.refuse(request, errorCodes.INVALID_REQUEST).topics
          : topicsOf(broker, request, context, failures),
      ),
      ...(request.includeClusterAuthorizedOperations
        ? { clusterAuthorizedOperations: CLUSTER_OPERATIONS }
        : {}),
    }
  },
})

function responseElements(broker: Broker, { topics: asked }: Request, apiVersion: number): number {
  const { topics } = broker.image()
  const all = topics.size + topics.partitionCount
  if (asked === null || (apiVersion === 0 && asked.length === 0)) return all
  const named = sumOf(asked, ({ name, topicId }) => {
    const topic = topicId === ZERO_UUID ? topics.byName(name ?? '') : topics.byId(topicId)
    return topic?.partitions.length ?? 0
  })
  return asked.length + Math.min(named, all)
}

/** Adds each topic's authorized operations if the client asked for them. */
function authorized(request: Request, topics: readonly TopicResponse[]): readonly TopicResponse[] {
  if (!request.includeTopicAuthorizedOperations) return topics
  return topics.map((topic) => ({ ...topic, topicAuthorizedOperations: TOPIC_OPERATIONS }))
}

function namesTopicsById({ topics }: Request): boolean {
  return topics?.some(({ name, topicId }) => name === null || topicId !== ZERO_UUID) === true
}

/** The topics to create automatically. A request for all topics creates none. */
function missingTopics(broker: Broker, request: Request): Set<string> {
  const missing = new Set<string>()
  if (!request.allowAutoTopicCreation || !broker.settings.autoCreateTopics) return missing
  const { topics } = broker.image()
  for (const { name, topicId } of request.topics ?? []) {
    if (name !== null && topicId === ZERO_UUID && topics.byName(name) === undefined)
      missing.add(name)
  }
  return missing
}

function topicsOf(
  broker: Broker,
  { topics: asked }: Request,
  { apiVersion, useGate = () => 0 }: RequestContext,
  failures: ReadonlyMap<string, number>,
): TopicResponse[] {
  const image = broker.image()
  const isAll = asked === null || (apiVersion === 0 && asked.length === 0)
  if (isAll) {
    const visible = [...image.topics].filter(
      ({ name }) => !isRestoring(image.configs.ofTopic(name)) && useGate(name) === 0,
    )
    return visible.map((topic) => topicResponse(broker, image, topic))
  }
  // Each topic once, however often it was named, as in Kafka.
  const answers = new Map<string, TopicResponse>()
  for (const { name, topicId } of asked) {
    const byId = topicId !== ZERO_UUID
    const key = byId ? topicId : `/${name}`
    if (answers.has(key)) continue
    const topic = byId ? image.topics.byId(topicId) : image.topics.byName(name ?? '')
    const knownName = byId ? topic?.name : (name ?? '')
    const refusal = knownName === undefined ? 0 : useGate(knownName)
    if (refusal !== 0) answers.set(key, unknownTopic(refusal, byId ? null : name, topicId))
    else if (topic !== undefined) answers.set(key, topicResponse(broker, image, topic))
    else if (byId) answers.set(key, unknownTopic(errorCodes.UNKNOWN_TOPIC_ID, null, topicId))
    else {
      const errorCode = errorOfUnknown(name ?? '', failures)
      answers.set(key, unknownTopic(errorCode, name ?? '', ZERO_UUID))
    }
  }
  return [...answers.values()]
}

function errorOfUnknown(name: string, failures: ReadonlyMap<string, number>): number {
  const failure = failures.get(name)
  // Error code 0 means that the topic was created, but this node's metadata lags. Clients retry
  // after LEADER_NOT_AVAILABLE.
  if (failure !== undefined) return failure || errorCodes.LEADER_NOT_AVAILABLE
  return topicNameProblem(name) === null
    ? errorCodes.UNKNOWN_TOPIC_OR_PARTITION
    : errorCodes.INVALID_TOPIC_EXCEPTION
}

function unknownTopic(errorCode: number, name: string | null, topicId: string): TopicResponse {
  return { errorCode, name, topicId, isInternal: false, partitions: [] }
}

function topicResponse(broker: Broker, image: MetadataImage, topic: TopicImage): TopicResponse {
  // Clients must not see such a topic: a group would assign its partitions before their offsets are
  // back. DescribeTopicPartitions shows it to admin tools.
  if (isRestoring(image.configs.ofTopic(topic.name))) {
    return unknownTopic(errorCodes.LEADER_NOT_AVAILABLE, topic.name, topic.id)
  }
  return {
    errorCode: 0,
    name: topic.name,
    topicId: topic.id,
    isInternal: isInternalTopic(topic.name),
    partitions: topic.partitions.map((partition) => partitionResponse(broker, image, partition)),
  }
}

function partitionResponse(
  broker: Broker,
  image: MetadataImage,
  partition: PartitionImage,
): TopicResponse['partitions'][number] {
  const { index, leader, leaderEpoch, replicas, isr } = partition
  const hasLeader = leader >= 0 && image.cluster.isAlive(leader) && !broker.isLost(leader)
  return {
    errorCode: hasLeader ? 0 : errorCodes.LEADER_NOT_AVAILABLE,
    partitionIndex: index,
    leaderId: hasLeader ? leader : -1,
    leaderEpoch,
    replicaNodes: [...replicas],
    isrNodes: [...isr],
    offlineReplicas: offlineReplicas(image, partition),
  }
}

/** A request that names no topics asks for all. Filtering that list is not audited. */
export function describeGate(asking: AuthorizationContext, named: readonly unknown[]): TopicGate {
  if (named.length > 0) return topicGate(asking, 'DESCRIBE')
  return (name) =>
    asking.access.has('DESCRIBE', 'TOPIC', name) ? 0 : errorCodes.TOPIC_AUTHORIZATION_FAILED
}

export function withOperations<
  T extends NamedTopic & { errorCode: number; topicAuthorizedOperations?: number | undefined },
>(access: Access, topic: T): T {
  if (topic.topicAuthorizedOperations === undefined) return topic
  const { name, errorCode } = topic
  const isVisible = typeof name === 'string' && errorCode !== errorCodes.TOPIC_AUTHORIZATION_FAILED
  return {
    ...topic,
    topicAuthorizedOperations: isVisible ? operationsOn(access, 'TOPIC', name) : undefined,
  }
}
