/** The streams groups of one `__consumer_offsets` partition, and how each record changes them. */
import { readValue } from '#kafka/coordinator-records'
import {
  GroupEpochValue,
  ProfileValue,
  recordTypes,
  TopologyValue,
} from '#kafka/coordinator-records/streams-groups'
import { StoredGroups } from '../epochs/stored.ts'
import type { RecordRules } from '../epochs/stored.ts'
import type { GroupStep } from '../kind.ts'
import { StreamsGroup } from './group.ts'
import type { StreamsGroupMember } from './group.ts'
import { NO_CURRENT_TASKS, readCurrentTasks, readTarget } from './records.ts'
import { StoredTopology } from './stored-topology.ts'

const RULES: RecordRules<StreamsGroup, StreamsGroupMember> = {
  types: recordTypes,
  create: (groupId) => new StreamsGroup(groupId),
  setGroupEpoch(group, value) {
    const { epoch, ...basis } = readValue(GroupEpochValue, value)
    group.epochs.groupEpoch = epoch
    group.basis = basis
  },
  setProfile: (group, member, value) => group.setProfile(member, readValue(ProfileValue, value)),
  setTarget(member, value) {
    member.target = value && readTarget(value)
  },
  setCurrent(group, member, value) {
    group.setCurrentTasks(member, value === null ? NO_CURRENT_TASKS : readCurrentTasks(value))
  },
  others: {
    [recordTypes.topology](group, { value }) {
      group.topology = value && new StoredTopology(readValue(TopologyValue, value))
    },
  },
}

export class StreamsGroups extends StoredGroups<StreamsGroup, StreamsGroupMember> {
  constructor() {
    super(RULES)
  }
}

export function streamsGroup({ state }: GroupStep, groupId: string): StreamsGroup | undefined {
  return state.of(StreamsGroups).groups.get(groupId)
}
