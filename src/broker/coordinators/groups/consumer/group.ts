/**
 * The in-memory state of one consumer group: the contents of its records, and indexes that let a
 * heartbeat avoid a scan of the other members. Only `stored.ts` calls the methods that change the
 * group.
 *
 * While a partly compacted log is replayed, records come in any order, and two members may seem to
 * own the same partition or instance id. The later record wins (KAFKA-19862).
 */
import type { Re2Pattern, Uuid } from '#foundation/base'
import type { AclsImage } from '#kafka/metadata'
import { NO_PARTITIONS } from '../assignment/assignment.ts'
import type { Assignment } from '../assignment/assignment.ts'
import type { Connection } from '../epochs/disconnects.ts'
import { changeOwned } from '../epochs/members.ts'
import { count, newEpochs, SubscribedTopics } from '../epochs/target.ts'
import { NO_CURRENT_ASSIGNMENT, NO_PROFILE, STABLE } from './records.ts'
import type { CurrentAssignment, Profile } from './records.ts'

export interface ConsumerGroupMember {
  readonly memberId: string
  profile: Profile
  /** The names of its profile; null until that is loaded. */
  names: NameList | null
  current: CurrentAssignment
  target: Assignment
  /** Not in the log: the request that a classic member must send next. */
  awaited: 'join' | 'sync' | null
  /** Not in the log: when it was last told of partitions that it has not confirmed since. */
  toldAtMs: number | null
  /** Not in the log: the connection of its last heartbeat. */
  connection?: Connection | undefined
}

/** Members that subscribe to the same names share one. */
interface NameList {
  readonly key: string
  readonly sorted: readonly string[]
  readonly set: ReadonlySet<string>
  memberCount: number
}

/** The newest search for the topics of a regular expression. Not in the log. */
export interface Search {
  readonly pattern: Re2Pattern
  /** The names of all topics, and the ACLs, when it began. */
  readonly names: readonly string[]
  readonly acls: AclsImage
  readonly beganAtMs: number
  isRunning: boolean
  /** Set if it has found more than a group can subscribe to. */
  excess: string | null
}

/** Kafka's names, which ConsumerGroupDescribe and ListGroups show. */
type GroupState = 'Empty' | 'Assigning' | 'Reconciling' | 'Stable'

export class ConsumerGroup {
  readonly groupId: string
  readonly epochs = newEpochs()
  readonly members = new Map<string, ConsumerGroupMember>()
  /** The topics that each regular expression has matched. */
  readonly matches = new Map<string, ReadonlySet<string>>()
  readonly searches = new Map<string, Search>()
  /** Not in the log: a target is being computed or written, so those of the members may clash. */
  isAssigning = false
  /** Not in the log: no member has joined since the group was loaded. */
  isFreshlyLoaded = false
  /** True while the log has a record of the type `topics`. */
  hasTopicsRecord = false

  /** By instance id. */
  readonly staticMembers = new Map<string, ConsumerGroupMember>()
  /** Who has each partition, also while giving it up. */
  readonly owners = new Map<Uuid, Map<number, ConsumerGroupMember>>()
  readonly topics = new SubscribedTopics()
  /** How many members have each regular expression, want each assignor, know each protocol. */
  readonly regexCounts = new Map<string, number>()
  readonly assignorCounts = new Map<string, number>()
  readonly protocolCounts = new Map<string, number>()
  classicCount = 0
  readonly #nameLists = new Map<string, NameList>()

  constructor(groupId: string) {
    this.groupId = groupId
  }

  get state(): GroupState {
    const { groupEpoch, assignmentEpoch } = this.epochs
    if (this.members.size === 0) return 'Empty'
    if (groupEpoch > assignmentEpoch) return 'Assigning'
    for (const member of this.members.values()) if (!this.isReconciled(member)) return 'Reconciling'
    return 'Stable'
  }

  isReconciled({ current }: ConsumerGroupMember): boolean {
    return current.state === STABLE && current.epoch === this.epochs.assignmentEpoch
  }

  subscribes(member: ConsumerGroupMember, topic: string): boolean {
    return (
      member.names?.set.has(topic) === true ||
      this.matches.get(member.profile.regex)?.has(topic) === true
    )
  }

  /** Returns the member, and adds it if this is the first of its records. */
  admit(memberId: string): ConsumerGroupMember {
    let member = this.members.get(memberId)
    if (member === undefined) {
      const blank = { profile: NO_PROFILE, current: NO_CURRENT_ASSIGNMENT, target: NO_PARTITIONS }
      member = { memberId, ...blank, names: null, awaited: null, toldAtMs: null }
      this.members.set(memberId, member)
    }
    return member
  }

  remove(member: ConsumerGroupMember): void {
    this.setCurrentAssignment(member, NO_CURRENT_ASSIGNMENT)
    this.#count(member, -1)
    this.members.delete(member.memberId)
  }

  setProfile(member: ConsumerGroupMember, profile: Profile): void {
    this.#count(member, -1)
    const key = JSON.stringify(profile.topicNames)
    const sorted = profile.topicNames
    member.names = this.#nameLists.get(key) ?? { key, sorted, set: new Set(sorted), memberCount: 0 }
    member.profile = { ...profile, topicNames: member.names.sorted }
    this.#count(member, 1)
  }

  #count(member: ConsumerGroupMember, by: 1 | -1): void {
    const { names, profile } = member
    if (names === null) return
    names.memberCount += by
    if (names.memberCount === (by === 1 ? 1 : 0)) this.topics.count(names.set, by)
    if (names.memberCount === 0) this.#nameLists.delete(names.key)
    else this.#nameLists.set(names.key, names)
    const { instanceId, regex, assignor, classic } = profile
    if (instanceId !== null) {
      if (by === 1) this.staticMembers.set(instanceId, member)
      else if (this.staticMembers.get(instanceId) === member) this.staticMembers.delete(instanceId)
    }
    if (regex !== '') count(this.regexCounts, regex, by)
    if (assignor !== null) count(this.assignorCounts, assignor, by)
    if (classic === null) return
    this.classicCount += by
    for (const name of new Set(classic.protocols.map((protocol) => protocol.name))) {
      count(this.protocolCounts, name, by)
    }
  }

  setCurrentAssignment(member: ConsumerGroupMember, current: CurrentAssignment): void {
    changeOwned(this.owners, member, member.current.since, current.since)
    member.current = current
  }

  /** Null forgets the regular expression. */
  setMatches(regex: string, topics: readonly string[] | null): void {
    this.topics.count(this.matches.get(regex) ?? [], -1)
    if (topics === null) {
      this.matches.delete(regex)
      this.searches.delete(regex)
      return
    }
    const set = new Set(topics)
    this.matches.set(regex, set)
    this.topics.count(set, 1)
  }
}
