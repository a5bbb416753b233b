/**
 * Handlers for JoinGroup, SyncGroup, Heartbeat and LeaveGroup of the classic protocol, and for
 * DescribeGroups, ListGroups and DeleteGroups.
 */
import {
  DeleteGroupsApi,
  DescribeGroupsApi,
  HeartbeatApi,
  JoinGroupApi,
  LeaveGroupApi,
  ListGroupsApi,
  SyncGroupApi,
} from '#kafka/protocol'
import { groupRequests } from '#broker/coordinators/groups'
import { requireAcl, authorizeGroupRead, serveAuthorizedItems } from '../authorization.ts'
import { authorizedOperationsOn } from '../authorized-operations.ts'
import { defineHandler } from '../handler.ts'
import type { Handler } from '../handler.ts'
import {
  estimateAllGroups,
  estimateDescribedGroups,
  skipMemoryReservation,
} from '../response-sizes.ts'

export const groupHandlers: readonly Handler[] = [
  // Adds a member. The response is delayed until the join phase of the rebalance completes.
  defineHandler(JoinGroupApi, {
    longPollMaxWaitMs: () => Infinity,
    estimateResponseElements: skipMemoryReservation,
    authorize: requireAcl(authorizeGroupRead),
    handle: (broker, request, context) =>
      broker.groups.submit(groupRequests.joinGroup, request, context),
  }),

  // The group leader sends the assignment, and each member receives its part.
  defineHandler(SyncGroupApi, {
    longPollMaxWaitMs: () => Infinity,
    estimateResponseElements: skipMemoryReservation,
    authorize: requireAcl(authorizeGroupRead),
    handle: (broker, request, context) =>
      broker.groups.submit(groupRequests.syncGroup, request, context),
  }),

  // A member keeps its session alive, and learns whether the group is rebalancing.
  defineHandler(HeartbeatApi, {
    authorize: requireAcl(authorizeGroupRead),
    handle: (broker, request, context) =>
      broker.groups.submit(groupRequests.heartbeat, request, context),
  }),

  // Removes members from a group.
  defineHandler(LeaveGroupApi, {
    authorize: requireAcl(authorizeGroupRead),
    handle: (broker, request, context) =>
      broker.groups.submit(groupRequests.leaveGroup, request, context),
  }),

  // State and members of groups.
  defineHandler(DescribeGroupsApi, {
    coalescesIdenticalRequests: true,
    estimateResponseElements: (broker, { groups }) => estimateDescribedGroups(broker, groups),
    async authorize(request, authContext) {
      const { access } = authContext
      const response = await serveAuthorizedItems(
        request,
        authContext,
        ['groups', 'groups'],
        (groupId) => access.check('DESCRIBE', 'GROUP', groupId),
      )
      if (!request.includeAuthorizedOperations) return response
      const groups = response.groups.map((group) =>
        group.errorCode === 0
          ? {
              ...group,
              authorizedOperations: authorizedOperationsOn(access, 'GROUP', group.groupId),
            }
          : group,
      )
      return { groups }
    },
    handle(broker, request, context) {
      // Deduplicate the groups: the response may be a thousand times as large as the request.
      const groups = [...new Set(request.groups)]
      return broker.groups.submit(groupRequests.describeGroups, { ...request, groups }, context)
    },
  }),

  // The groups that this broker coordinates.
  defineHandler(ListGroupsApi, {
    coalescesIdenticalRequests: true,
    estimateResponseElements: estimateAllGroups,
    async authorize(request, { access, runHandler }) {
      const response = await runHandler(request)
      if (access.isAuthorizedUnaudited('DESCRIBE', 'CLUSTER')) return response
      const groups = response.groups.filter(({ groupId }) =>
        access.isAuthorizedUnaudited('DESCRIBE', 'GROUP', groupId),
      )
      return { ...response, groups }
    },
    handle: (broker, request, context) =>
      broker.groups.submit(groupRequests.listGroups, request, context),
  }),

  // Deletes empty groups.
  defineHandler(DeleteGroupsApi, {
    authorize: (request, authContext) =>
      serveAuthorizedItems(request, authContext, ['groupsNames', 'results'], (groupId) =>
        authContext.access.check('DELETE', 'GROUP', groupId),
      ),
    handle: (broker, request, context) =>
      broker.groups.submit(groupRequests.deleteGroups, request, context),
  }),
]
