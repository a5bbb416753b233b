/** The APIs of groups with `group.protocol=consumer` (KIP-848). Rights: kafka.server.KafkaApis. */
import { groupRequests } from '../../coordinators/groups/index.ts'
import {
  ConsumerGroupDescribeApi,
  ConsumerGroupHeartbeatApi,
  errorCodes,
} from '../../protocol/index.ts'
import { describedGroups, noReservation } from '../response-sizes.ts'
import { operationsOn } from '../authorized-operations.ts'
import { defineHandler } from '../handler.ts'
import type { Handler } from '../handler.ts'
import { readGroup, serveAllowed, topicGate } from '../rights.ts'

export const consumerGroupHandlers: readonly Handler[] = [
  // A member joins, stays, learns its partitions, or leaves.
  defineHandler(ConsumerGroupHeartbeatApi, {
    responseElements: noReservation,
    rights(request, { access, serve, refuse }) {
      let errorCode = readGroup(access, request)
      for (const name of request.subscribedTopicNames ?? []) {
        errorCode ||= access.check('DESCRIBE', 'TOPIC', name)
      }
      if (errorCode !== 0) return refuse(request, errorCode)
      // A regex subscription skips unauthorized topics. The audit log does not record that as a
      // denial.
      const useGate = (name: string): number =>
        access.has('DESCRIBE', 'TOPIC', name) ? 0 : errorCodes.TOPIC_AUTHORIZATION_FAILED
      return serve(request, { useGate })
    },
    async handle(broker, request, context) {
      const response = await broker.groups.ask(
        groupRequests.consumerGroupHeartbeat,
        request,
        context,
      )
      if (response.errorCode === errorCodes.UNSUPPORTED_VERSION) {
        // Clients replace the message with one of their own.
        const { session, apiVersion, clientId } = context
        const header = { apiKey: ConsumerGroupHeartbeatApi.key, apiVersion, clientId }
        context.unsupported.note(session, header, response.errorMessage ?? '')
      }
      return response
    },
  }),

  // Describes epochs and members, with their current and target assignments.
  defineHandler(ConsumerGroupDescribeApi, {
    sharesResponses: true,
    responseElements: (broker, { groupIds }) => describedGroups(broker, groupIds),
    async rights(request, guard) {
      const { access, refuse } = guard
      const { groups } = await serveAllowed(request, guard, ['groupIds', 'groups'], (groupId) =>
        access.check('DESCRIBE', 'GROUP', groupId),
      )
      const gate = topicGate(guard, 'DESCRIBE')
      return {
        groups: groups.flatMap((group) => {
          const { groupId, members, errorCode } = group
          const showsHiddenTopic = members.some(({ assignment, targetAssignment }) =>
            [...assignment.topicPartitions, ...targetAssignment.topicPartitions].some(
              ({ topicName }) => gate(topicName) !== 0,
            ),
          )
          if (showsHiddenTopic) {
            const only = { ...request, groupIds: [groupId] }
            return refuse(only, errorCodes.TOPIC_AUTHORIZATION_FAILED).groups
          }
          if (errorCode !== 0 || !request.includeAuthorizedOperations) return [group]
          return [{ ...group, authorizedOperations: operationsOn(access, 'GROUP', groupId) }]
        }),
      }
    },
    handle(broker, request, context) {
      // Deduplicate the groups: the response may be a thousand times as large as the request.
      const groupIds = [...new Set(request.groupIds)]
      return broker.groups.ask(
        groupRequests.consumerGroupDescribe,
        { ...request, groupIds },
        context,
      )
    },
  }),
]
