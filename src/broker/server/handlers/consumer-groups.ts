/**
 * Handlers for ConsumerGroupHeartbeat and ConsumerGroupDescribe, the APIs of groups with
 * `group.protocol=consumer` (KIP-848). The required ACLs follow KafkaApis in Apache Kafka.
 */
import { ConsumerGroupDescribeApi, ConsumerGroupHeartbeatApi, errorCodes } from '#kafka/protocol'
import { groupRequests } from '#broker/coordinators/groups'
import { authorizeGroupRead, serveAuthorizedItems, topicAuthorizerFor } from '../authorization.ts'
import { authorizedOperationsOn } from '../authorized-operations.ts'
import { defineHandler } from '../handler.ts'
import type { Handler } from '../handler.ts'
import { estimateDescribedGroups, skipMemoryReservation } from '../response-sizes.ts'

export const consumerGroupHandlers: readonly Handler[] = [
  // A member joins the group, keeps its session alive, receives its assignment, or leaves.
  defineHandler(ConsumerGroupHeartbeatApi, {
    estimateResponseElements: skipMemoryReservation,
    authorize(request, { access, runHandler, refuse }) {
      let errorCode = authorizeGroupRead(access, request)
      for (const name of request.subscribedTopicNames ?? []) {
        errorCode ||= access.check('DESCRIBE', 'TOPIC', name)
      }
      if (errorCode !== 0) return refuse(request, errorCode)
      // A regex subscription skips unauthorized topics. The audit log does not record that as a
      // denial.
      const authorizeTopic = (name: string): number =>
        access.isAuthorizedUnaudited('DESCRIBE', 'TOPIC', name)
          ? 0
          : errorCodes.TOPIC_AUTHORIZATION_FAILED
      return runHandler(request, { authorizeTopic })
    },
    async handle(broker, request, context) {
      const response = await broker.groups.submit(
        groupRequests.consumerGroupHeartbeat,
        request,
        context,
      )
      if (response.errorCode === errorCodes.UNSUPPORTED_VERSION) {
        // Log the reason on the broker, because clients replace the error message with their own.
        const { session, apiVersion, clientId } = context
        const header = { apiKey: ConsumerGroupHeartbeatApi.key, apiVersion, clientId }
        context.unsupportedRequestLog.warn(session, header, response.errorMessage ?? '')
      }
      return response
    },
  }),

  // Describes epochs and members, with their current and target assignments.
  defineHandler(ConsumerGroupDescribeApi, {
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
          const { groupId, members, errorCode } = group
          const hasUnauthorizedTopic = members.some(({ assignment, targetAssignment }) =>
            [...assignment.topicPartitions, ...targetAssignment.topicPartitions].some(
              ({ topicName }) => authorizeTopic(topicName) !== 0,
            ),
          )
          if (hasUnauthorizedTopic) {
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
      const groupIds = [...new Set(request.groupIds)]
      return broker.groups.submit(
        groupRequests.consumerGroupDescribe,
        { ...request, groupIds },
        context,
      )
    },
  }),
]
