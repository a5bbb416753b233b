/**
 * The APIs with which clients join and administer share groups (KIP-932). The required ACLs follow
 * KafkaApis in Apache Kafka.
 */
import { ZERO_UUID } from '#foundation/base'
import {
  AlterShareGroupOffsetsApi,
  DeleteShareGroupOffsetsApi,
  DescribeShareGroupOffsetsApi,
  errorCodes,
  errorMessage,
  ShareGroupDescribeApi,
  ShareGroupHeartbeatApi,
} from '#kafka/protocol'
import { groupRequests } from '#broker/coordinators/groups'
import {
  requireAcl,
  authorizeGroupRead,
  serveAuthorizedItems,
  splitByAuthorization,
} from '../authorization.ts'
import { authorizedOperationsOn } from '../authorized-operations.ts'
import { defineHandler } from '../handler.ts'
import type { Handler } from '../handler.ts'
import {
  estimateDescribedGroups,
  skipMemoryReservation,
  estimateShareOffsets,
  sumOf,
} from '../response-sizes.ts'

/**
 * For the memory estimate of a response, one offset counts as this many array elements, because
 * each offset requires calls to the share coordinator and to the partition's leader.
 */
const SHARE_OFFSET_ELEMENTS = 5

const { TOPIC_AUTHORIZATION_FAILED } = errorCodes
const DENIED = {
  errorCode: TOPIC_AUTHORIZATION_FAILED,
  errorMessage: errorMessage(TOPIC_AUTHORIZATION_FAILED),
}

export const shareGroupHandlers: readonly Handler[] = [
  defineHandler(ShareGroupHeartbeatApi, {
    estimateResponseElements: skipMemoryReservation,
    authorize: requireAcl((access, request) => {
      const names = request.subscribedTopicNames ?? []
      const isDenied = (name: string): boolean => access.check('DESCRIBE', 'TOPIC', name) !== 0
      return (
        authorizeGroupRead(access, request) ||
        (names.some(isDenied) ? TOPIC_AUTHORIZATION_FAILED : 0)
      )
    }),
    handle: (broker, request, context) =>
      broker.groups.submit(groupRequests.shareGroupHeartbeat, request, context),
  }),

  // If the caller lacks DESCRIBE on any assigned topic, the whole group gets
  // TOPIC_AUTHORIZATION_FAILED.
  defineHandler(ShareGroupDescribeApi, {
    coalescesIdenticalRequests: true,
    estimateResponseElements: (broker, { groupIds }) => estimateDescribedGroups(broker, groupIds),
    async authorize(request, authContext) {
      const { access, refuse } = authContext
      const response = await serveAuthorizedItems(
        request,
        authContext,
        ['groupIds', 'groups'],
        (groupId) => access.check('DESCRIBE', 'GROUP', groupId),
      )
      const groups = response.groups.flatMap((group) => {
        const { groupId, errorCode, members } = group
        const topics = members.flatMap(({ assignment }) => assignment?.topicPartitions ?? [])
        if (topics.some(({ topicName }) => access.check('DESCRIBE', 'TOPIC', topicName) !== 0)) {
          return refuse({ ...request, groupIds: [groupId] }, TOPIC_AUTHORIZATION_FAILED).groups
        }
        if (errorCode !== 0 || !request.includeAuthorizedOperations) return [group]
        return [
          { ...group, authorizedOperations: authorizedOperationsOn(access, 'GROUP', groupId) },
        ]
      })
      return { groups }
    },
    handle: (broker, request, context) =>
      broker.groups.submit(groupRequests.shareGroupDescribe, request, context),
  }),

  // If the caller lacks DESCRIBE on a topic, the topic gets an error if the request names it, and
  // is otherwise omitted.
  defineHandler(DescribeShareGroupOffsetsApi, {
    coalescesIdenticalRequests: true,
    estimateResponseElements(broker, { groups }) {
      const allTopicsGroupIds = groups
        .filter(({ topics }) => topics === null)
        .map(({ groupId }) => groupId)
      const requestedPartitionCount = sumOf(groups, ({ topics }) =>
        sumOf(topics ?? [], ({ partitions }) => partitions.length),
      )
      return (
        groups.length +
        (requestedPartitionCount + estimateShareOffsets(broker, allTopicsGroupIds)) *
          SHARE_OFFSET_ELEMENTS
      )
    },
    async authorize(request, authContext) {
      const { access } = authContext
      const response = await serveAuthorizedItems(
        request,
        authContext,
        ['groups', 'groups'],
        ({ groupId }) => access.check('DESCRIBE', 'GROUP', groupId),
      )
      const requestedTopicsByGroup = new Map(
        request.groups.map(({ groupId, topics }) => [groupId, topics]),
      )
      const groups = response.groups.map((group) => {
        const [allowed, denied] = splitByAuthorization(
          group.topics,
          ({ topicName }) => access.check('DESCRIBE', 'TOPIC', topicName),
          ({ topicName, partitions }) => ({
            topicName,
            topicId: ZERO_UUID,
            partitions: partitions.map(({ partitionIndex }) => {
              return { partitionIndex, startOffset: -1, leaderEpoch: 0, ...DENIED }
            }),
          }),
        )
        return {
          ...group,
          topics: requestedTopicsByGroup.get(group.groupId) ? [...allowed, ...denied] : allowed,
        }
      })
      return { groups }
    },
    handle: (broker, request, context) =>
      broker.groups.submit(groupRequests.describeShareGroupOffsets, request, context),
  }),

  defineHandler(AlterShareGroupOffsetsApi, {
    async authorize(request, { access, image, runHandler, refuse }) {
      const errorCode = authorizeGroupRead(access, request)
      if (errorCode !== 0) return refuse(request, errorCode)
      // Apache Kafka returns the id of an unauthorized topic to any caller. Highwater returns it
      // only to a caller with DESCRIBE on the topic.
      const visibleTopicIdOf = (name: string) =>
        access.isAuthorizedUnaudited('DESCRIBE', 'TOPIC', name)
          ? image().topics.byName(name)?.id
          : undefined
      const [topics, denied] = splitByAuthorization(
        request.topics,
        ({ topicName }) => access.check('READ', 'TOPIC', topicName),
        ({ topicName, partitions }) => ({
          topicName,
          topicId: visibleTopicIdOf(topicName) ?? ZERO_UUID,
          partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, ...DENIED })),
        }),
      )
      const response = await runHandler({ ...request, topics })
      return { ...response, responses: [...response.responses, ...denied] }
    },
    handle: (broker, request, context) =>
      broker.groups.submit(groupRequests.alterShareGroupOffsets, request, context),
  }),

  defineHandler(DeleteShareGroupOffsetsApi, {
    async authorize(request, { access, runHandler, refuse }) {
      const errorCode = access.check('DELETE', 'GROUP', request.groupId)
      if (errorCode !== 0) return refuse(request, errorCode)
      const [topics, denied] = splitByAuthorization(
        request.topics,
        ({ topicName }) => access.check('READ', 'TOPIC', topicName),
        ({ topicName }) => ({ topicName, topicId: ZERO_UUID, ...DENIED }),
      )
      const response = await runHandler({ ...request, topics })
      return { ...response, responses: [...response.responses, ...denied] }
    },
    handle: (broker, request, context) =>
      broker.groups.submit(groupRequests.deleteShareGroupOffsets, request, context),
  }),
]
