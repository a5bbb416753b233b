/**
 * Expires unused share groups, and limits their number. Apache Kafka keeps all share groups for
 * ever (KAFKA-19016).
 *
 * A group that has offsets is a queue, and deleting it is unsafe at any age. If the group were
 * created again, it would begin at the end and skip the waiting jobs, or begin at the start and
 * repeat the finished jobs. So only a group without offsets expires, and a broker limits how many
 * share groups it coordinates.
 */
import { TYPES } from '#kafka/coordinator-records/share-groups'
import { errorCodes } from '#kafka/protocol'
import { appendTarget } from '../epochs/target.ts'
import type { GroupCoordinator, GroupStep } from '../kind.ts'
import { groupTombstones } from './records.ts'
import { refusal } from './refusals.ts'
import type { ShareGroupRefusal } from './refusals.ts'
import { ShareGroups, shareGroupsOf } from './stored.ts'

/**
 * Deletes the groups that have had neither members nor offsets for `offsets.retention.minutes`.
 * With empty state partition metadata, they have no state at the share coordinator.
 *
 * That time must outlast restarts. So the first check that finds a group like this stores its empty
 * target, whose record has a timestamp. Any use of the group raises its epoch, which outdates that.
 */
export function expireUnused(step: GroupStep): void {
  for (const { id, members, statePartitions, epochs } of shareGroupsOf(step.state)) {
    if (members.size > 0 || statePartitions.size > 0) continue
    const { groupEpoch, assignmentEpoch, assignedAtMs } = epochs
    if (assignmentEpoch < groupEpoch || assignedAtMs === 0) {
      appendTarget(step, TYPES, id, groupEpoch, [], [])
    } else if (step.nowMs - assignedAtMs >= step.config.offsetsRetentionMs) {
      for (const tombstone of groupTombstones(id)) step.append(tombstone)
      const message = `Deleted the share group '${id}', which has had neither members nor offsets for offsets.retention.minutes`
      step.note('info', 'group.share.expired', message, { group: id })
    }
  }
}

/** Call it in the step that would create a group. Counts over all shards of this broker. */
export function checkRoom(
  groups: GroupCoordinator,
  step: GroupStep,
  id: string,
): ShareGroupRefusal | null {
  const countMax = step.config.settings().get('max.broker.share.groups')
  const count = groups.states().reduce((sum, state) => sum + state.of(ShareGroups).groups.size, 0)
  if (count < countMax) return null
  const message = `Cannot create another share group: its coordinator has ${count}, and max.broker.share.groups allows ${countMax}. Delete the groups that are no longer needed, or raise that setting`
  step.note('warn', 'group.share.too_many', message, { group: id })
  return refusal(errorCodes.GROUP_MAX_SIZE_REACHED, `${message}.`)
}
