/** The consumer groups of one `__consumer_offsets` partition, and how each record changes them. */
import { present } from '#foundation/base'
import { readSubjectKey, readValue } from '#kafka/coordinator-records'
import {
  GroupEpochValue,
  recordTypes,
  RegexValue,
} from '#kafka/coordinator-records/consumer-groups'
import { NO_PARTITIONS } from '../assignment/assignment.ts'
import { StoredGroups } from '../epochs/stored.ts'
import type { RecordRules } from '../epochs/stored.ts'
import { readTarget } from '../epochs/target.ts'
import type { GroupStep } from '../kind.ts'
import { ConsumerGroup } from './group.ts'
import type { ConsumerGroupMember } from './group.ts'
import { NO_CURRENT_ASSIGNMENT, readCurrentAssignment, readProfile } from './records.ts'

const RULES: RecordRules<ConsumerGroup, ConsumerGroupMember> = {
  types: recordTypes,
  create: (groupId) => new ConsumerGroup(groupId),
  setGroupEpoch({ epochs }, value) {
    const { epoch, hash } = readValue(GroupEpochValue, value)
    epochs.groupEpoch = epoch
    epochs.hash = hash
  },
  setProfile: (group, member, value) => group.setProfile(member, readProfile(value)),
  setTarget(member, value) {
    member.target = value === null ? NO_PARTITIONS : readTarget(value)
  },
  setCurrent(group, member, value) {
    const current = value === null ? NO_CURRENT_ASSIGNMENT : readCurrentAssignment(value)
    group.setCurrentAssignment(member, current)
  },
  others: {
    [recordTypes.topics](group, { value }) {
      group.hasTopicsRecord = value !== null
    },
    [recordTypes.regex](group, { key, value }) {
      group.setMatches(readSubjectKey(key).subject, value && readValue(RegexValue, value).topics)
    },
  },
}

export class ConsumerGroups extends StoredGroups<ConsumerGroup, ConsumerGroupMember> {
  constructor() {
    super(RULES)
  }
}

export function consumerGroup({ state }: GroupStep, groupId: string): ConsumerGroup | undefined {
  return state.of(ConsumerGroups).groups.get(groupId)
}

/** For a later stage of a decision that has found the member, or has written it. */
export function writtenMember(
  step: GroupStep,
  groupId: string,
  memberId: string,
): [ConsumerGroup, ConsumerGroupMember] {
  const group = present(consumerGroup(step, groupId), 'A written group is in the state')
  return [group, present(group.members.get(memberId), 'A written member is in its group')]
}
