/** The APIs with which clients join, leave, describe and delete groups. */
import { groupRequests } from '../../coordinators/groups/index.ts'
import {
  DeleteGroupsApi,
  DescribeGroupsApi,
  HeartbeatApi,
  JoinGroupApi,
  LeaveGroupApi,
  ListGroupsApi,
  SyncGroupApi,
} from '../../protocol/index.ts'
import { allGroups, describedGroups, noReservation } from '../response-sizes.ts'
import { operationsOn } from '../authorized-operations.ts'
import { defineHandler } from '../handler.ts'
import type { Handler } from '../handler.ts'
import { needs, readGroup, serveAllowed } from '../rights.ts'

export const groupHandlers: readonly Handler[] = [
  // A member joins; answered when the rebalance has gathered the members.
  defineHandler(JoinGroupApi, {
    pollMs: () => Infinity,
    responseElements: noReservation,
    rights: needs(readGroup),
    handle: (broker, request, context) =>
      broker.groups.ask(groupRequests.joinGroup, request, context),
  }),

  // The group leader sends the assignment, and each member receives its part.
  defineHandler(SyncGroupApi, {
    pollMs: () => Infinity,
    responseElements: noReservation,
    rights: needs(readGroup),
    handle: (broker, request, context) =>
      broker.groups.ask(groupRequests.syncGroup, request, context),
  }),

  // A member keeps its session alive, and learns whether the group is rebalancing.
  defineHandler(HeartbeatApi, {
    rights: needs(readGroup),
    handle: (broker, request, context) =>
      broker.groups.ask(groupRequests.heartbeat, request, context),
  }),

  // Members leave.
  defineHandler(LeaveGroupApi, {
    rights: needs(readGroup),
    handle: (broker, request, context) =>
      broker.groups.ask(groupRequests.leaveGroup, request, context),
  }),

  // State and members of groups.
  defineHandler(DescribeGroupsApi, {
    sharesResponses: true,
    responseElements: (broker, { groups }) => describedGroups(broker, groups),
    async rights(request, guard) {
      const { access } = guard
      const response = await serveAllowed(request, guard, ['groups', 'groups'], (groupId) =>
        access.check('DESCRIBE', 'GROUP', groupId),
      )
      if (!request.includeAuthorizedOperations) return response
      const groups = response.groups.map((group) =>
        group.errorCode === 0
          ? { ...group, authorizedOperations: operationsOn(access, 'GROUP', group.groupId) }
          : group,
      )
      return { groups }
    },
    handle(broker, request, context) {
      // Deduplicate the groups: the response may be a thousand times as large as the request.
      const groups = [...new Set(request.groups)]
      return broker.groups.ask(groupRequests.describeGroups, { ...request, groups }, context)
    },
  }),

  // The groups that this broker coordinates.
  defineHandler(ListGroupsApi, {
    sharesResponses: true,
    responseElements: allGroups,
    async rights(request, { access, serve }) {
      const response = await serve(request)
      if (access.has('DESCRIBE', 'CLUSTER')) return response
      const groups = response.groups.filter(({ groupId }) =>
        access.has('DESCRIBE', 'GROUP', groupId),
      )
      return { ...response, groups }
    },
    handle: (broker, request, context) =>
      broker.groups.ask(groupRequests.listGroups, request, context),
  }),

  // Deletes empty groups.
  defineHandler(DeleteGroupsApi, {
    rights: (request, guard) =>
      serveAllowed(request, guard, ['groupsNames', 'results'], (groupId) =>
        guard.access.check('DELETE', 'GROUP', groupId),
      ),
    handle: (broker, request, context) =>
      broker.groups.ask(groupRequests.deleteGroups, request, context),
  }),
]
