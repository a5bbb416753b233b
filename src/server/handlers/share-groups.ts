/** The APIs with which clients join and administer share groups (KIP-932). Rights: KafkaApis. */
import { ZERO_UUID } from '../../base/index.ts'
import { groupRequests } from '../../coordinators/groups/index.ts'
import {
  AlterShareGroupOffsetsApi,
  DeleteShareGroupOffsetsApi,
  DescribeShareGroupOffsetsApi,
  errorCodes,
  errorMessage,
  ShareGroupDescribeApi,
  ShareGroupHeartbeatApi,
} from '../../protocol/index.ts'
import { describedGroups, noReservation, shareOffsets, sumOf } from '../response-sizes.ts'
import { operationsOn } from '../authorized-operations.ts'
import { defineHandler } from '../handler.ts'
import type { Handler } from '../handler.ts'
import { needs, readGroup, serveAllowed, split } from '../rights.ts'

/** Each offset takes calls to the share coordinator and to the partition's leader. */
const SHARE_OFFSET_ELEMENTS = 5

const { TOPIC_AUTHORIZATION_FAILED } = errorCodes
const DENIED = {
  errorCode: TOPIC_AUTHORIZATION_FAILED,
  errorMessage: errorMessage(TOPIC_AUTHORIZATION_FAILED),
}

export const shareGroupHandlers: readonly Handler[] = [
  defineHandler(ShareGroupHeartbeatApi, {
    responseElements: noReservation,
    rights: needs((access, request) => {
      const names = request.subscribedTopicNames ?? []
      const isDenied = (name: string): boolean => access.check('DESCRIBE', 'TOPIC', name) !== 0
      return readGroup(access, request) || (names.some(isDenied) ? TOPIC_AUTHORIZATION_FAILED : 0)
    }),
    handle: (broker, request, context) =>
      broker.groups.ask(groupRequests.shareGroupHeartbeat, request, context),
  }),

  // A group that is assigned a topic which the caller may not see is refused as a whole.
  defineHandler(ShareGroupDescribeApi, {
    sharesResponses: true,
    responseElements: (broker, { groupIds }) => describedGroups(broker, groupIds),
    async rights(request, guard) {
      const { access, refuse } = guard
      const response = await serveAllowed(request, guard, ['groupIds', 'groups'], (groupId) =>
        access.check('DESCRIBE', 'GROUP', groupId),
      )
      const groups = response.groups.flatMap((group) => {
        const { groupId, errorCode, members } = group
        const topics = members.flatMap(({ assignment }) => assignment?.topicPartitions ?? [])
        if (topics.some(({ topicName }) => access.check('DESCRIBE', 'TOPIC', topicName) !== 0)) {
          return refuse({ ...request, groupIds: [groupId] }, TOPIC_AUTHORIZATION_FAILED).groups
        }
        if (errorCode !== 0 || !request.includeAuthorizedOperations) return [group]
        return [{ ...group, authorizedOperations: operationsOn(access, 'GROUP', groupId) }]
      })
      return { groups }
    },
    handle: (broker, request, context) =>
      broker.groups.ask(groupRequests.shareGroupDescribe, request, context),
  }),

  // Topics that the caller may not see are refused if it names them, and else left out.
  defineHandler(DescribeShareGroupOffsetsApi, {
    sharesResponses: true,
    responseElements(broker, { groups }) {
      const whole = groups.filter(({ topics }) => topics === null).map(({ groupId }) => groupId)
      const named = sumOf(groups, ({ topics }) =>
        sumOf(topics ?? [], ({ partitions }) => partitions.length),
      )
      return groups.length + (named + shareOffsets(broker, whole)) * SHARE_OFFSET_ELEMENTS
    },
    async rights(request, guard) {
      const { access } = guard
      const response = await serveAllowed(request, guard, ['groups', 'groups'], ({ groupId }) =>
        access.check('DESCRIBE', 'GROUP', groupId),
      )
      const askedFor = new Map(request.groups.map(({ groupId, topics }) => [groupId, topics]))
      const groups = response.groups.map((group) => {
        const [allowed, denied] = split(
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
        return { ...group, topics: askedFor.get(group.groupId) ? [...allowed, ...denied] : allowed }
      })
      return { groups }
    },
    handle: (broker, request, context) =>
      broker.groups.ask(groupRequests.describeShareGroupOffsets, request, context),
  }),

  defineHandler(AlterShareGroupOffsetsApi, {
    async rights(request, { access, image, serve, refuse }) {
      const errorCode = readGroup(access, request)
      if (errorCode !== 0) return refuse(request, errorCode)
      // Apache Kafka tells everybody the id of a refused topic. Here that takes DESCRIBE.
      const idOf = (name: string) =>
        access.has('DESCRIBE', 'TOPIC', name) ? image().topics.byName(name)?.id : undefined
      const [topics, denied] = split(
        request.topics,
        ({ topicName }) => access.check('READ', 'TOPIC', topicName),
        ({ topicName, partitions }) => ({
          topicName,
          topicId: idOf(topicName) ?? ZERO_UUID,
          partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, ...DENIED })),
        }),
      )
      const response = await serve({ ...request, topics })
      return { ...response, responses: [...response.responses, ...denied] }
    },
    handle: (broker, request, context) =>
      broker.groups.ask(groupRequests.alterShareGroupOffsets, request, context),
  }),

  defineHandler(DeleteShareGroupOffsetsApi, {
    async rights(request, { access, serve, refuse }) {
      const errorCode = access.check('DELETE', 'GROUP', request.groupId)
      if (errorCode !== 0) return refuse(request, errorCode)
      const [topics, denied] = split(
        request.topics,
        ({ topicName }) => access.check('READ', 'TOPIC', topicName),
        ({ topicName }) => ({ topicName, topicId: ZERO_UUID, ...DENIED }),
      )
      const response = await serve({ ...request, topics })
      return { ...response, responses: [...response.responses, ...denied] }
    },
    handle: (broker, request, context) =>
      broker.groups.ask(groupRequests.deleteShareGroupOffsets, request, context),
  }),
]
