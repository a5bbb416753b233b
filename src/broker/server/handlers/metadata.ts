/**
 * Metadata (3): the brokers, topics and partition leaders, with the endpoints of the listener on
 * which the request arrived. Creates missing topics where the client allows it and
 * `auto.create.topics.enable` is set.
 */
import { ZERO_UUID } from '#foundation/base'
import type { Decoded, Draft } from '#kafka/codec'
import { endpointOf, isRestoring } from '#kafka/metadata'
import type { MetadataImage, PartitionImage, TopicImage } from '#kafka/metadata'
import { errorCodes, MetadataApi } from '#kafka/protocol'
import type { MetadataRequest, MetadataResponse } from '#kafka/protocol'
import type { Access } from '#kafka/security/acls'
import { topicNameProblem } from '#broker/controller'
import type { TopicAuthorizer } from '#broker/partition-leader'
import { authorizeTopicCreation, topicAuthorizerFor } from '../authorization.ts'
import type { AuthorizationContext, TopicNameOrId } from '../authorization.ts'
import {
  ALL_CLUSTER_OPERATIONS,
  authorizedOperationsOn,
  ALL_TOPIC_OPERATIONS,
  withClusterOperations,
} from '../authorized-operations.ts'
import { waitForTopicMetadata } from '../created-topics.ts'
import { defineHandler } from '../handler.ts'
import type { RequestContext } from '../handler.ts'
import { offlineReplicas } from '../offline-replicas.ts'
import { ensureTopicWithinQuota } from '../quotas/mutations.ts'
import { sumOf } from '../response-sizes.ts'
import type { Broker } from '../services.ts'
import { isInternalTopic } from '../topic-names.ts'

type Request = Decoded<typeof MetadataRequest>
type TopicResponse = Draft<typeof MetadataResponse>['topics'][number]

/** Versions 10 and 11 have a field for topic ids, but clients may not use it yet. */
const TOPIC_IDS_SINCE = 12

export const metadata = defineHandler(MetadataApi, {
  coalescesIdenticalRequests: true,
  estimateResponseElements,
  async authorize(request, authContext) {
    const { access, runHandler } = authContext
    const response = await runHandler(request, {
      authorizeTopic: topicDescribeAuthorizerFor(authContext, request.topics ?? []),
      authorizeAutoCreate: (name) => authorizeTopicCreation(access, name),
    })
    const topics = response.topics.map((topic) => withAuthorizedOperations(access, topic))
    return withClusterOperations(access, { ...response, topics })
  },
  async handle(broker, request, context) {
    const { apiVersion, session, authorizeTopic, authorizeAutoCreate } = context
    const hasUnsupportedTopicIds = apiVersion < TOPIC_IDS_SINCE && namesTopicsById(request)
    const creationResults = new Map<string, number>()
    for (const name of hasUnsupportedTopicIds ? [] : topicsToAutoCreate(broker, request)) {
      const authorizationError = authorizeTopic?.(name) || authorizeAutoCreate?.(name)
      creationResults.set(
        name,
        authorizationError || (await ensureTopicWithinQuota(broker, name, context)),
      )
    }
    if (creationResults.size > 0) {
      const created = [...creationResults.keys()].filter((name) => creationResults.get(name) === 0)
      await waitForTopicMetadata(broker, created)
    }
    const image = broker.image()
    const advertisedBrokers = [...image.cluster.brokers.values()]
      .filter(({ id, fenced }) => !fenced || broker.wasRecentlyFenced(id))
      .toSorted((a, b) => a.id - b.id)
    const brokers = advertisedBrokers.flatMap((node) => {
      const endpoint = endpointOf(node, session.listenerName)
      if (endpoint === undefined) return []
      return [{ nodeId: node.id, host: endpoint.host, port: endpoint.port, rack: node.rack }]
    })
    return {
      brokers,
      clusterId: broker.clusterId,
      // Every broker forwards requests to the controller, so any live broker can be reported as the
      // controller.
      controllerId: brokers.some(({ nodeId }) => nodeId === broker.nodeId) ? broker.nodeId : -1,
      topics: withTopicOperations(
        request,
        hasUnsupportedTopicIds
          ? MetadataApi.refuse(request, errorCodes.INVALID_REQUEST).topics
          : topicResponsesOf(broker, request, context, creationResults),
      ),
      ...(request.includeClusterAuthorizedOperations
        ? { clusterAuthorizedOperations: ALL_CLUSTER_OPERATIONS }
        : {}),
    }
  },
})

function estimateResponseElements(
  broker: Broker,
  { topics: requested }: Request,
  apiVersion: number,
): number {
  const { topics } = broker.image()
  const allElements = topics.size + topics.partitionCount
  if (requested === null || (apiVersion === 0 && requested.length === 0)) return allElements
  const requestedPartitionCount = sumOf(requested, ({ name, topicId }) => {
    const topic = topicId === ZERO_UUID ? topics.byName(name ?? '') : topics.byId(topicId)
    return topic?.partitions.length ?? 0
  })
  return requested.length + Math.min(requestedPartitionCount, allElements)
}

/**
 * If the client asked for authorized operations, reports all operations for each topic. With an
 * authorizer, {@link withAuthorizedOperations} then narrows them.
 */
function withTopicOperations(
  request: Request,
  topics: readonly TopicResponse[],
): readonly TopicResponse[] {
  if (!request.includeTopicAuthorizedOperations) return topics
  return topics.map((topic) => ({ ...topic, topicAuthorizedOperations: ALL_TOPIC_OPERATIONS }))
}

function namesTopicsById({ topics }: Request): boolean {
  return topics?.some(({ name, topicId }) => name === null || topicId !== ZERO_UUID) === true
}

/** The topics to create automatically. A request for all topics creates none. */
function topicsToAutoCreate(broker: Broker, request: Request): Set<string> {
  const missing = new Set<string>()
  if (!request.allowAutoTopicCreation || !broker.settings.autoCreateTopics) return missing
  const { topics } = broker.image()
  for (const { name, topicId } of request.topics ?? []) {
    if (name !== null && topicId === ZERO_UUID && topics.byName(name) === undefined)
      missing.add(name)
  }
  return missing
}

function topicResponsesOf(
  broker: Broker,
  { topics: requested }: Request,
  { apiVersion, authorizeTopic = () => 0 }: RequestContext,
  creationResults: ReadonlyMap<string, number>,
): TopicResponse[] {
  const image = broker.image()
  const isAllTopics = requested === null || (apiVersion === 0 && requested.length === 0)
  if (isAllTopics) {
    const visible = [...image.topics].filter(
      ({ name }) => !isRestoring(image.configs.ofTopic(name)) && authorizeTopic(name) === 0,
    )
    return visible.map((topic) => topicResponse(broker, image, topic))
  }
  // Deduplicate the requested topics, as Kafka does.
  const responses = new Map<string, TopicResponse>()
  for (const { name, topicId } of requested) {
    const byId = topicId !== ZERO_UUID
    const key = byId ? topicId : `/${name}`
    if (responses.has(key)) continue
    const topic = byId ? image.topics.byId(topicId) : image.topics.byName(name ?? '')
    const resolvedName = byId ? topic?.name : (name ?? '')
    const authorizationError = resolvedName === undefined ? 0 : authorizeTopic(resolvedName)
    if (authorizationError !== 0)
      responses.set(key, topicError(authorizationError, byId ? null : name, topicId))
    else if (topic !== undefined) responses.set(key, topicResponse(broker, image, topic))
    else if (byId) responses.set(key, topicError(errorCodes.UNKNOWN_TOPIC_ID, null, topicId))
    else {
      const errorCode = missingTopicError(name ?? '', creationResults)
      responses.set(key, topicError(errorCode, name ?? '', ZERO_UUID))
    }
  }
  return [...responses.values()]
}

function missingTopicError(name: string, creationResults: ReadonlyMap<string, number>): number {
  const creationResult = creationResults.get(name)
  // Error code 0 means that the topic was created, but this node's metadata lags. Clients retry
  // after LEADER_NOT_AVAILABLE.
  if (creationResult !== undefined) return creationResult || errorCodes.LEADER_NOT_AVAILABLE
  return topicNameProblem(name) === null
    ? errorCodes.UNKNOWN_TOPIC_OR_PARTITION
    : errorCodes.INVALID_TOPIC_EXCEPTION
}

function topicError(errorCode: number, name: string | null, topicId: string): TopicResponse {
  return { errorCode, name, topicId, isInternal: false, partitions: [] }
}

function topicResponse(broker: Broker, image: MetadataImage, topic: TopicImage): TopicResponse {
  // Hide the partitions of a topic that is being restored from a backup: a group would assign them
  // before their committed offsets are restored. DescribeTopicPartitions shows them to admin tools.
  if (isRestoring(image.configs.ofTopic(topic.name))) {
    return topicError(errorCodes.LEADER_NOT_AVAILABLE, topic.name, topic.id)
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
  const hasLeader = leader >= 0 && image.cluster.isAlive(leader) && !broker.isUnreachable(leader)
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

/**
 * Authorizes DESCRIBE on each topic. If the request names no topics, it lists all, and the topics
 * that are filtered out are not written to the audit log.
 */
export function topicDescribeAuthorizerFor(
  authContext: AuthorizationContext,
  requestedTopics: readonly unknown[],
): TopicAuthorizer {
  if (requestedTopics.length > 0) return topicAuthorizerFor(authContext, 'DESCRIBE')
  return (name) =>
    authContext.access.isAuthorizedUnaudited('DESCRIBE', 'TOPIC', name)
      ? 0
      : errorCodes.TOPIC_AUTHORIZATION_FAILED
}

/** Replaces `topicAuthorizedOperations`, if the topic has that field, with what the ACLs allow. */
export function withAuthorizedOperations<
  T extends TopicNameOrId & { errorCode: number; topicAuthorizedOperations?: number | undefined },
>(access: Access, topic: T): T {
  if (topic.topicAuthorizedOperations === undefined) return topic
  const { name, errorCode } = topic
  const isVisible = typeof name === 'string' && errorCode !== errorCodes.TOPIC_AUTHORIZATION_FAILED
  return {
    ...topic,
    topicAuthorizedOperations: isVisible
      ? authorizedOperationsOn(access, 'TOPIC', name)
      : undefined,
  }
}
