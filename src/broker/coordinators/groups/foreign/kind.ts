/**
 * The kind that tracks and removes leftovers: records of a consumer, share or streams group whose
 * group id now belongs to another group, or to no group. This kind has no groups of its own.
 */
import { assert } from '#foundation/base'
import type { GroupKind, GroupStep, GroupView } from '../kind.ts'
import { scheduleLeftoverRemoval } from './leftovers.ts'
import { appendForeignTombstones, ForeignGroups } from './stored.ts'

export const foreign = {
  requests: {},
  apply: (state, record) => state.of(ForeignGroups).apply(record),
  loaded: scheduleLeftoverRemoval,
  ids: () => [],
  find: (step, groupId, earlier) =>
    earlier === null || earlier.type === 'classic'
      ? earlier
      : withLeftovers(step, groupId, earlier),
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
