/**
 * The streams groups of one partition, folded from its records. In a compacted log they come in any
 * order. Rules: org.apache.kafka.coordinator.group.GroupMetadataManager (`replay`).
 */
import type { LoggedRecord } from '../../runtime/index.ts'
import { readGroupKey, readSubjectKey } from '../epochs/records.ts'
import { applyTargetEpoch } from '../epochs/target.ts'
import type { GroupStep } from '../kind.ts'
import { readKey, readValue } from '../records.ts'
import { StreamsGroup } from './group.ts'
import {
  GroupEpochValue,
  NO_CURRENT_TASKS,
  ProfileValue,
  readCurrentTasks,
  readTarget,
  recordTypes,
  TopologyValue,
} from './records.ts'
import { StoredTopology } from './stored-topology.ts'

export class StreamsGroups {
  readonly groups = new Map<string, StreamsGroup>()
  /** Of all groups together. */
  memberCount = 0

  apply({ key, value }: LoggedRecord): void {
    const type = key.readInt16BE(0)
    switch (type) {
      case recordTypes.groupEpoch:
      case recordTypes.targetEpoch:
      case recordTypes.topology:
        return this.#applyToGroup(type, readGroupKey(key), value)
      case recordTypes.profile:
      case recordTypes.target:
      case recordTypes.current:
        return this.#applyToMember(type, readSubjectKey(key), value)
      default: {
        // A classic group's record or tombstone ends whatever had the id. See `foreign/`.
        const other = this.groups.size === 0 ? null : readKey(key)
        if (other?.kind === 'group') this.#delete(other.group)
      }
    }
  }

  #applyToGroup(type: number, groupId: string, value: Buffer | null): void {
    const group = this.#groupFor(groupId, value)
    if (group === undefined) return
    if (type === recordTypes.targetEpoch) applyTargetEpoch(group.epochs, value)
    else if (type === recordTypes.topology) {
      group.topology = value && new StoredTopology(readValue(TopologyValue, value))
    } else if (value === null) this.#delete(groupId)
    else {
      const { epoch, ...basis } = readValue(GroupEpochValue, value)
      group.epochs.groupEpoch = epoch
      group.basis = basis
    }
  }

  #applyToMember(
    type: number,
    { groupId, subject: memberId }: ReturnType<typeof readSubjectKey>,
    value: Buffer | null,
  ): void {
    const group = this.#groupFor(groupId, value)
    if (group === undefined) return
    const countBefore = group.members.size
    const member = value === null ? group.members.get(memberId) : group.admit(memberId)
    if (member === undefined) return
    if (type === recordTypes.target) member.target = value && readTarget(value)
    else if (type === recordTypes.current) {
      group.setCurrentTasks(member, value === null ? NO_CURRENT_TASKS : readCurrentTasks(value))
    } else if (value === null) group.remove(member)
    else group.setProfile(member, readValue(ProfileValue, value))
    this.memberCount += group.members.size - countBefore
  }

  /** Any value begins a group. A tombstone does not. */
  #groupFor(groupId: string, value: Buffer | null): StreamsGroup | undefined {
    if (value !== null && !this.groups.has(groupId)) {
      this.groups.set(groupId, new StreamsGroup(groupId))
    }
    return this.groups.get(groupId)
  }

  #delete(groupId: string): void {
    this.memberCount -= this.groups.get(groupId)?.members.size ?? 0
    this.groups.delete(groupId)
  }
}

export function streamsGroup({ state }: GroupStep, groupId: string): StreamsGroup | undefined {
  return state.of(StreamsGroups).groups.get(groupId)
}
