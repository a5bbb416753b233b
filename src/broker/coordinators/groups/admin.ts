/**
 * DescribeGroups, ListGroups and DeleteGroups (KIP-229, KIP-1043). Rules:
 * org.apache.kafka.coordinator.group.GroupMetadataManager (`describeGroups`, `listGroups`),
 * GroupCoordinatorShard (`deleteGroups`).
 */
import type { Decoded } from '#kafka/codec'
import { offsetTombstone } from '#kafka/coordinator-records'
import { DeleteGroupsApi, DescribeGroupsApi, errorCodes, ListGroupsApi } from '#kafka/protocol'
import type { ListGroupsRequest } from '#kafka/protocol'
import { describeMissing, findGroup } from './kind.ts'
import type { Deletion, DescribedGroup, GroupsState, GroupStep, GroupView } from './kind.ts'
import { routed } from './request.ts'

/**
 * The operations allowed on a group when there is no authorizer, as bits: READ, DELETE, DESCRIBE,
 * DESCRIBE_CONFIGS, ALTER_CONFIGS (KIP-430).
 */
export const ALL_GROUP_OPERATIONS = (1 << 3) | (1 << 6) | (1 << 8) | (1 << 10) | (1 << 11)

export const describeGroups = routed(DescribeGroupsApi, async (groups, call, { apiVersion }) => {
  const described = await groups.handleEach<DescribedGroup>(
    call.groups,
    (step, id) => describeGroup(step, id, apiVersion),
    (ids, errorCode) => DescribeGroupsApi.refuse({ ...call, groups: ids }, errorCode).groups,
  )
  if (!call.includeAuthorizedOperations) return { groups: described }
  const authorizedOperations = ALL_GROUP_OPERATIONS
  return {
    groups: described.map((group) =>
      group.errorCode === 0 ? { ...group, authorizedOperations } : group,
    ),
  }
})

export function describeGroup(
  step: GroupStep,
  groupId: string,
  apiVersion: number,
): DescribedGroup {
  const group = findGroup(step, groupId)
  return group?.describe(apiVersion) ?? describeMissing(groupId, apiVersion, 'not found')
}

/** Lists only this node's groups; clients ask every broker. */
export const listGroups = routed(ListGroupsApi, async (groups, call) => {
  const outcome = await groups.list(listedGroups(call), hasNoGroups)
  if (!outcome.ok) return ListGroupsApi.refuse(call, outcome.errorCode)
  return { errorCode: 0, groups: outcome.response }
})

/** Returns a function that lists one shard's groups. */
export function listedGroups(call: Decoded<typeof ListGroupsRequest>) {
  const [hasState, hasType] = [filterOf(call.statesFilter), filterOf(call.typesFilter)]
  return (step: GroupStep) =>
    [...new Set(step.state.ids())].flatMap((groupId) => {
      const group = findGroup(step, groupId)
      if (group === null || !hasState(group.state) || !hasType(group.type)) return []
      const { protocolType, state: groupState, type: groupType } = group
      return [{ groupId, protocolType, groupState, groupType }]
    })
}

/** Ignores letter case. An empty list accepts everything. */
function filterOf(names: readonly string[]): (name: string) => boolean {
  const wanted = new Set(names.map((name) => name.trim().toLowerCase()))
  return (name) => wanted.size === 0 || wanted.has(name.toLowerCase())
}

function hasNoGroups(state: GroupsState): boolean {
  return state.ids().next().done === true
}

export const deleteGroups = routed(DeleteGroupsApi, async (groups, call) => {
  const groupIds = [...new Set(call.groupsNames)]
  const decided = await groups.handleEach<NonNullable<GroupView['deleteWithState']> | number>(
    groupIds,
    (step, groupId) => findGroup(step, groupId)?.deleteWithState ?? deleteGroup(step, groupId),
    (ids, errorCode) => ids.map(() => errorCode),
  )
  const results = decided.map(async (one, index) => {
    const { errorCode, errorMessage = null }: Deletion =
      typeof one === 'number' ? { errorCode: one } : await one(groups)
    return { groupId: groupIds[index] ?? '', errorCode, errorMessage }
  })
  return { results: await Promise.all(results) }
})

export function deleteGroup(step: GroupStep, groupId: string): number {
  const group = findGroup(step, groupId)
  if (group === null) return errorCodes.GROUP_ID_NOT_FOUND
  if (!group.isEmpty) return errorCodes.NON_EMPTY_GROUP
  // The group's tombstones follow those of its offsets, so a partial write leaves a valid group.
  step.isDivisible = true
  const { committed, pending } = step.state.offsets
  const partitions = new Map<string, Set<number>>()
  for (const stored of [committed, ...pending.values()]) {
    for (const [topic, byPartition] of stored.get(groupId) ?? []) {
      const seen = partitions.get(topic) ?? new Set()
      for (const partition of byPartition.keys()) seen.add(partition)
      partitions.set(topic, seen)
    }
  }
  for (const [topic, indexes] of partitions) {
    for (const partition of indexes) step.append(offsetTombstone(groupId, topic, partition))
  }
  group.delete()
  return 0
}
