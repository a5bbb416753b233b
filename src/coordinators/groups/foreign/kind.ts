/**
 * What happens to a foreign group. It stays as Apache Kafka left it, until it is deleted, expires,
 * or a classic group takes its id. Then all its records get tombstones, because an id has one kind
 * of group at a time.
 *
 * Its members cannot reach this coordinator, so it counts as empty whatever its records say.
 *
 * Rules: org.apache.kafka.coordinator.group.GroupMetadataManager (`replay`, `classicGroupJoin`).
 */
import { assert } from '../../../base/index.ts'
import { simpleGroup } from '../kind.ts'
import type { GroupKind, GroupStep, GroupView } from '../kind.ts'
import { scheduleLeftoverRemoval } from './leftovers.ts'
import { SERVED } from './records.ts'
import type { Protocol } from './records.ts'
import {
  appendForeignTombstones,
  ForeignGroups,
  foreignProtocol,
  foreignRecords,
} from './stored.ts'

export const foreign = {
  requests: {},
  apply: (state, record) => state.of(ForeignGroups).apply(record),
  loaded: scheduleLeftoverRemoval,
  *ids(state) {
    for (const groupId of state.of(ForeignGroups).records.keys()) {
      const protocol = foreignProtocol(state, groupId)
      if (protocol !== null && !SERVED.has(protocol)) yield groupId
    }
  },
  find(step, groupId, earlier) {
    if (earlier !== null && SERVED.has(earlier.type)) return withLeftovers(step, groupId, earlier)
    const protocol = foreignProtocol(step.state, groupId)
    if (protocol === null || SERVED.has(protocol)) return earlier
    return viewOf(step, groupId, protocol, earlier ?? simpleGroup(step, groupId))
  },
  checkInvariants(state) {
    for (const [groupId, records] of state.of(ForeignGroups).records) {
      const inOrder = [...records.values()]
      const current = inOrder.findIndex(({ isLeftOver }) => !isLeftOver)
      const last = inOrder.findLastIndex(({ isLeftOver }) => isLeftOver)
      assert(records.size > 0, `The foreign group '${groupId}' is kept without records`)
      assert(current === -1 || last < current, `A leftover of '${groupId}' follows a newer record`)
    }
  },
} satisfies GroupKind

/** Leftovers that could not be removed while the group lived go together with it. */
function withLeftovers(step: GroupStep, groupId: string, group: GroupView): GroupView {
  const oldest = step.state.of(ForeignGroups).records.get(groupId)?.values().next().value
  if (oldest?.isLeftOver !== true) return group
  return {
    ...group,
    delete() {
      appendForeignTombstones(step, groupId)
      group.delete()
    },
    makeWayFor(type) {
      if (type !== group.type) appendForeignTombstones(step, groupId)
      group.makeWayFor(type)
    },
  }
}

/**
 * @param base what the id would be without the foreign records: a simple group, or a classic one
 *   that has members but no record yet
 */
function viewOf(step: GroupStep, groupId: string, protocol: Protocol, base: GroupView): GroupView {
  const deleteRecords = (outcome: string): void => {
    appendForeignTombstones(step, groupId)
    const message = `The ${protocol} group '${groupId}' of Apache Kafka ${outcome}`
    step.note('info', 'group.foreign.deleted', message, { group: groupId, protocol })
  }
  // A group with members may be in use again as soon as an Apache Kafka broker coordinates it.
  const isKept = foreignRecords(step.state, groupId).some(
    (one) => one.scope === 'member' && !one.isLeftOver,
  )
  return {
    ...base,
    ...(base.isEmpty && { type: protocol, protocolType: protocol }),
    retentionStart: isKept ? 'never' : base.retentionStart,
    mayExpire: !isKept && base.mayExpire,
    delete() {
      deleteRecords('is deleted')
      base.delete()
    },
    admits: (type) => type === 'classic' && base.admits(type),
    makeWayFor(type) {
      deleteRecords(`goes on as a ${type} group`)
      base.makeWayFor(type)
    },
  }
}
