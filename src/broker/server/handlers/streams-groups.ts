/**
 * The APIs of Kafka Streams with `group.protocol=streams` (KIP-1071). The required ACLs follow
 * KafkaApis in Apache Kafka.
 */
import { STREAMS_VERSION } from '#kafka/metadata'
import {
  errorCodes,
  StreamsGroupDescribeApi,
  StreamsGroupHeartbeatApi,
  StreamsGroupTopologyDescriptionUpdateApi,
} from '#kafka/protocol'
import { topicNameProblem } from '#broker/controller'
import { groupRequests } from '#broker/coordinators/groups'
import {
  authorizeGroupRead,
  requireAcl,
  serveAuthorizedItems,
  topicAuthorizerFor,
} from '../authorization.ts'
import { authorizedOperationsOn } from '../authorized-operations.ts'
import { defineHandler } from '../handler.ts'
import type { Handler } from '../handler.ts'
import { estimateDescribedGroups, skipMemoryReservation } from '../response-sizes.ts'
import type { Broker } from '../services.ts'
import { isInternalTopic } from '../topic-names.ts'
import { createInternalTopics } from './streams-topics.ts'

const { UNSUPPORTED_VERSION } = errorCodes
/** The status that says which internal topics are missing. */
const MISSING_INTERNAL_TOPICS = 3

export const streamsGroupHandlers: readonly Handler[] = [
  // A stream thread joins the group, keeps its session alive, receives its tasks, or leaves.
  defineHandler(StreamsGroupHeartbeatApi, {
    estimateResponseElements: skipMemoryReservation,
    authorize: requireAcl((access, request) => {
      let errorCode = authorizeGroupRead(access, request)
      const topics = topicsOf(request.topology)
      // The handler refuses such a topology.
      if (whyNotUsable(topics) !== null) return errorCode
      for (const name of topics) errorCode ||= access.check('DESCRIBE', 'TOPIC', name)
      return errorCode
    }),
    async handle(broker, request, context) {
      const api = StreamsGroupHeartbeatApi
      const off = whyNotServed(broker)
      if (off !== null) {
        // Log the reason on the broker, because clients replace the error message with their own.
        const { session, apiVersion, clientId } = context
        context.unsupportedRequestLog.warn(session, { apiKey: api.key, apiVersion, clientId }, off)
        return api.refuse(request, UNSUPPORTED_VERSION, off)
      }
      const unusable = whyNotUsable(topicsOf(request.topology))
      if (unusable !== null)
        return api.refuse(request, errorCodes.STREAMS_INVALID_TOPOLOGY, unusable)
      const { missingTopics = [], ...response } = await broker.groups.submit(
        groupRequests.streamsGroupHeartbeat,
        request,
        context,
      )
      if (missingTopics.length === 0) return response
      const failure = createInternalTopics(broker, request.groupId, missingTopics, context)
      if (failure === null) return response
      const status = (response.status ?? []).map((it) =>
        it.statusCode === MISSING_INTERNAL_TOPICS
          ? { ...it, statusDetail: `${it.statusDetail}; ${failure}` }
          : it,
      )
      return { ...response, status }
    },
  }),

  // Describes epochs, the topology, and the members with their current and target tasks.
  defineHandler(StreamsGroupDescribeApi, {
    coalescesIdenticalRequests: true,
    estimateResponseElements: (broker, { groupIds }) => estimateDescribedGroups(broker, groupIds),
    async authorize(request, authContext) {
      const { access, refuse } = authContext
      const { groups } = await serveAuthorizedItems(
        request,
        authContext,
        ['groupIds', 'groups'],
        (groupId) => access.check('DESCRIBE', 'GROUP', groupId),
      )
      const authorizeTopic = topicAuthorizerFor(authContext, 'DESCRIBE')
      return {
        groups: groups.flatMap((group) => {
          const { groupId, topology, errorCode } = group
          if (topicsOf(topology).some((name) => authorizeTopic(name) !== 0)) {
            const singleGroupRequest = { ...request, groupIds: [groupId] }
            return refuse(singleGroupRequest, errorCodes.TOPIC_AUTHORIZATION_FAILED).groups
          }
          if (errorCode !== 0 || !request.includeAuthorizedOperations) return [group]
          return [
            { ...group, authorizedOperations: authorizedOperationsOn(access, 'GROUP', groupId) },
          ]
        }),
      }
    },
    handle(broker, request, context) {
      // Deduplicate the groups: the response may be a thousand times as large as the request.
      const distinct = { ...request, groupIds: [...new Set(request.groupIds)] }
      const off = whyNotServed(broker)
      if (off !== null) return StreamsGroupDescribeApi.refuse(distinct, UNSUPPORTED_VERSION, off)
      return broker.groups.submit(groupRequests.streamsGroupDescribe, distinct, context)
    },
  }),

  // Apache Kafka answers the same unless a Java plug-in stores the descriptions (KIP-1331). Members
  // send one only if a heartbeat asks for it.
  defineHandler(StreamsGroupTopologyDescriptionUpdateApi, {
    authorize: requireAcl(authorizeGroupRead),
    handle: (_broker, request) =>
      StreamsGroupTopologyDescriptionUpdateApi.refuse(
        request,
        UNSUPPORTED_VERSION,
        'Cannot store the description of a topology: that needs a Java plug-in, which Highwater cannot load',
      ),
  }),
]

/** Returns null if streams groups are served, otherwise the reason and the way out. */
function whyNotServed(broker: Broker): string | null {
  const protocols = broker.brokerSettings().get('group.coordinator.rebalance.protocols')
  if (!protocols.some((name) => name.toLowerCase() === 'streams')) {
    return 'Cannot serve group.protocol=streams: group.coordinator.rebalance.protocols of this broker does not list "streams"'
  }
  if (broker.image().features.level(STREAMS_VERSION) >= 1) return null
  return `Cannot serve group.protocol=streams: the cluster has ${STREAMS_VERSION} 0. Run "highwater feature upgrade ${STREAMS_VERSION}=1", or use group.protocol=classic`
}

interface SubtopologyTopics {
  readonly sourceTopics: readonly string[]
  readonly repartitionSinkTopics: readonly string[]
  readonly repartitionSourceTopics: ReadonlyArray<{ readonly name: string }>
  readonly stateChangelogTopics: ReadonlyArray<{ readonly name: string }>
}

/** All topics that a topology names, in a heartbeat or in a description. */
function topicsOf(
  topology:
    | { readonly subtopologies?: readonly SubtopologyTopics[] | null | undefined }
    | null
    | undefined,
): string[] {
  return (topology?.subtopologies ?? []).flatMap((it) => [
    ...it.sourceTopics,
    ...it.repartitionSinkTopics,
    ...it.repartitionSourceTopics.map(({ name }) => name),
    ...it.stateChangelogTopics.map(({ name }) => name),
  ])
}

function whyNotUsable(topics: readonly string[]): string | null {
  for (const name of topics) {
    const why = isInternalTopic(name) ? `${name} belongs to the cluster` : topicNameProblem(name)
    if (why !== null) return `Cannot use a topic of the topology: ${why}`
  }
  return null
}
