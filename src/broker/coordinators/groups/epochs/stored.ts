/**
 * Builds the groups of one kind in one `__consumer_offsets` partition from the partition's records.
 * Compaction may have removed any record that a later record replaces, so applying a record creates
 * its group and its member if they are missing.
 *
 * Rules: org.apache.kafka.coordinator.group.GroupMetadataManager (`replay`).
 */
import { readGroupKey, readKey, readSubjectKey } from '#kafka/coordinator-records'
import type { LoggedRecord } from '../../runtime/index.ts'
import { applyTargetEpoch } from './target.ts'
import type { Epochs } from './target.ts'

interface StoredGroup<Member> {
  readonly epochs: Epochs
  readonly members: ReadonlyMap<string, Member>
  /** Returns the member, and adds it if this is the first of its records. */
  admit(memberId: string): Member
  remove(member: Member): void
}

/** What the records of one kind of group mean. A null value is a tombstone. */
export interface RecordRules<Group, Member> {
  readonly types: Readonly<
    Record<'groupEpoch' | 'targetEpoch' | 'profile' | 'target' | 'current', number>
  >
  create(groupId: string): Group
  setGroupEpoch(group: Group, value: Buffer): void
  setProfile(group: Group, member: Member, value: Buffer): void
  setTarget(member: Member, value: Buffer | null): void
  setCurrent(group: Group, member: Member, value: Buffer | null): void
  /** The records that only this kind has, by their types. Each key begins with the group's id. */
  readonly others: Readonly<Record<number, (group: Group, record: LoggedRecord) => void>>
}

export class StoredGroups<Group extends StoredGroup<Member>, Member> {
  readonly groups = new Map<string, Group>()
  /** Of all groups together. */
  memberCount = 0
  readonly #rules: RecordRules<Group, Member>

  constructor(rules: RecordRules<Group, Member>) {
    this.#rules = rules
  }

  apply(record: LoggedRecord): void {
    const { key, value } = record
    const { types, others } = this.#rules
    const type = key.readInt16BE(0)
    if (type === types.profile || type === types.target || type === types.current) {
      const { groupId, subject } = readSubjectKey(key)
      const group = this.#groupFor(groupId, value)
      if (group !== undefined) this.#applyToMember(group, subject, type, value)
    } else if (type === types.groupEpoch || type === types.targetEpoch || type in others) {
      const groupId = readGroupKey(key)
      const group = this.#groupFor(groupId, value)
      if (group === undefined) return
      if (type === types.targetEpoch) applyTargetEpoch(group.epochs, value)
      else if (type !== types.groupEpoch) others[type]?.(group, record)
      else if (value === null) this.#delete(groupId)
      else this.#rules.setGroupEpoch(group, value)
    } else if (this.groups.size > 0) {
      // A classic group's record or tombstone ends whatever had the id. See `../foreign/`.
      const other = readKey(key)
      if (other?.kind === 'group') this.#delete(other.group)
    }
  }

  #applyToMember(group: Group, memberId: string, type: number, value: Buffer | null): void {
    const rules = this.#rules
    const countBefore = group.members.size
    const member = value === null ? group.members.get(memberId) : group.admit(memberId)
    if (member === undefined) return
    if (type === rules.types.target) rules.setTarget(member, value)
    else if (type === rules.types.current) rules.setCurrent(group, member, value)
    else if (value === null) group.remove(member)
    else rules.setProfile(group, member, value)
    this.memberCount += group.members.size - countBefore
  }

  /** Any value begins a group. A tombstone does not. */
  #groupFor(groupId: string, value: Buffer | null): Group | undefined {
    if (value !== null && !this.groups.has(groupId)) {
      this.groups.set(groupId, this.#rules.create(groupId))
    }
    return this.groups.get(groupId)
  }

  #delete(groupId: string): void {
    this.memberCount -= this.groups.get(groupId)?.members.size ?? 0
    this.groups.delete(groupId)
  }
}
