/** Rows of the APIs that find, join, describe and delete groups. */
import * as m from '../../protocol/index.ts'
import type { Access } from '../../security/acls/index.ts'
import { operationsOn } from '../authorized-operations.ts'
import { BATCHED_SINCE, GROUP, TRANSACTION } from '../handlers/10-find-coordinator.ts'
import { allOrNothing, atTop, row, split } from './row.ts'
import type { Row } from './row.ts'

const NO_GROUP = { groupState: '', protocolType: '', protocolData: '', members: [] }

export const groupRows: readonly Row[] = [
  allOrNothing(m.JoinGroupRequest, m.JoinGroupResponse, readGroup, (refusal) => ({
    ...refusal,
    protocolName: '',
    leader: '',
    memberId: '',
    members: [],
  })),
  allOrNothing(m.SyncGroupRequest, m.SyncGroupResponse, readGroup, (refusal) => ({
    ...refusal,
    assignment: Buffer.alloc(0),
  })),
  allOrNothing(m.HeartbeatRequest, m.HeartbeatResponse, readGroup, atTop),
  allOrNothing(m.LeaveGroupRequest, m.LeaveGroupResponse, readGroup, atTop),
  allOrNothing(
    m.ConsumerGroupHeartbeatRequest,
    m.ConsumerGroupHeartbeatResponse,
    readGroup,
    (refusal) => ({ ...refusal, memberEpoch: 0, heartbeatIntervalMs: 0 }),
  ),

  row(
    m.FindCoordinatorRequest,
    m.FindCoordinatorResponse,
    async (request, { access, apiVersion }, serve) => {
      const isBatched = apiVersion >= BATCHED_SINCE
      const [coordinatorKeys, refused] = split(
        isBatched ? request.coordinatorKeys : [request.key],
        (key) => checkCoordinatorKey(access, request.keyType, key),
        (key, refusal) => ({ key, nodeId: -1, host: '', port: -1, ...refusal }),
      )
      if (!isBatched) return refused[0] ?? serve(request)
      const { coordinators = [] } = await serve({ ...request, coordinatorKeys })
      return { coordinators: [...coordinators, ...refused] }
    },
  ),

  row(m.DescribeGroupsRequest, m.DescribeGroupsResponse, async (request, { access }, serve) => {
    const [groups, refused] = split(
      request.groups,
      (groupId) => access.check('DESCRIBE', 'GROUP', groupId),
      (groupId, refusal) => ({ groupId, ...refusal, ...NO_GROUP }),
    )
    const described = (await serve({ ...request, groups })).groups.map((group) =>
      request.includeAuthorizedOperations && group.errorCode === 0
        ? { ...group, authorizedOperations: operationsOn(access, 'GROUP', group.groupId) }
        : group,
    )
    return { groups: [...described, ...refused] }
  }),

  row(m.ListGroupsRequest, m.ListGroupsResponse, async (request, { access }, serve) => {
    const response = await serve(request)
    if (access.has('DESCRIBE', 'CLUSTER')) return response
    const groups = response.groups.filter(({ groupId }) => access.has('DESCRIBE', 'GROUP', groupId))
    return { ...response, groups }
  }),

  row(m.DeleteGroupsRequest, m.DeleteGroupsResponse, async (request, { access }, serve) => {
    const [groupsNames, refused] = split(
      request.groupsNames,
      (groupId) => access.check('DELETE', 'GROUP', groupId),
      (groupId, refusal) => ({ groupId, ...refusal }),
    )
    const { results } = await serve({ groupsNames })
    return { results: [...results, ...refused] }
  }),
]

export function readGroup(access: Access, { groupId }: { readonly groupId: string }): number {
  return access.check('READ', 'GROUP', groupId)
}

function checkCoordinatorKey(access: Access, keyType: number, key: string): number {
  if (keyType === GROUP) return access.check('DESCRIBE', 'GROUP', key)
  if (keyType === TRANSACTION) return access.check('DESCRIBE', 'TRANSACTIONAL_ID', key)
  return access.check('CLUSTER_ACTION', 'CLUSTER')
}
