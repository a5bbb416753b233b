/** The share groups of one `__consumer_offsets` partition, and how each record changes them. */
import { TYPES } from '#kafka/coordinator-records/share-groups'
import { NO_PARTITIONS } from '../assignment/assignment.ts'
import type { Assignment } from '../assignment/assignment.ts'
import type { Connection } from '../epochs/disconnects.ts'
import { StoredGroups } from '../epochs/stored.ts'
import type { RecordRules } from '../epochs/stored.ts'
import { newEpochs, readTarget, SubscribedTopics } from '../epochs/target.ts'
import type { GroupsState } from '../kind.ts'
import { readCurrent, readGroupEpoch, readStatePartitions, readSubscription } from './records.ts'
import type { Current, StatePartitions, Subscription } from './records.ts'

const NO_SUBSCRIPTION: Subscription = { rackId: null, clientId: '', clientHost: '', topics: [] }
const NOTHING_YET: Current = { memberEpoch: 0, previousEpoch: -1, assigned: NO_PARTITIONS }

export interface ShareGroupMember {
  readonly memberId: string
  subscription: Subscription
  target: Assignment
  current: Current
  /** Not stored: since when it has been waiting for partitions, by the wall clock. */
  waitingSinceMs: number | null
  /** Not stored: the connection of its last heartbeat. */
  connection?: Connection | undefined
}

export class ShareGroup {
  readonly id: string
  readonly epochs = newEpochs()
  readonly members = new Map<string, ShareGroupMember>()
  readonly subscribed = new SubscribedTopics()
  statePartitions: StatePartitions = new Map()

  // The rest is not stored.
  /**
   * False from a change of the state partition metadata until a heartbeat finds all its partitions
   * in the target.
   */
  isTargetWhole = false
  /** The starts that the share coordinator had when it was last asked, by `nameOf`. */
  storedStarts = new Map<string, number>()
  /** When the last member whose connection has closed will be removed, by the wall clock. */
  removalDueMs = 0
  /** No member has joined since the group was loaded. */
  isFreshlyLoaded = false
  /** While this is set, heartbeats start no state sync. */
  isResting = false
  /** How often in a row partitions could not be initialized. */
  failureCount = 0

  constructor(id: string) {
    this.id = id
  }

  /** Returns the member, and adds it if this is the first of its records. */
  admit(memberId: string): ShareGroupMember {
    let member = this.members.get(memberId)
    if (member === undefined) {
      const blank = { subscription: NO_SUBSCRIPTION, target: NO_PARTITIONS, current: NOTHING_YET }
      member = { memberId, ...blank, waitingSinceMs: null }
      this.members.set(memberId, member)
    }
    return member
  }

  remove(member: ShareGroupMember): void {
    this.setSubscription(member, NO_SUBSCRIPTION)
    this.members.delete(member.memberId)
  }

  setSubscription(member: ShareGroupMember, subscription: Subscription): void {
    this.subscribed.count(member.subscription.topics, -1)
    member.subscription = subscription
    this.subscribed.count(subscription.topics, 1)
  }
}

const RULES: RecordRules<ShareGroup, ShareGroupMember> = {
  types: { ...TYPES, profile: TYPES.subscription },
  create: (groupId) => new ShareGroup(groupId),
  setGroupEpoch({ epochs }, value) {
    Object.assign(epochs, readGroupEpoch(value))
  },
  setProfile: (group, member, value) => group.setSubscription(member, readSubscription(value)),
  setTarget(member, value) {
    member.target = value === null ? NO_PARTITIONS : readTarget(value)
  },
  setCurrent(_, member, value) {
    member.current = value === null ? NOTHING_YET : readCurrent(value)
  },
  others: {
    [TYPES.statePartitions](group, { value }) {
      group.statePartitions = value === null ? new Map() : readStatePartitions(value)
      group.isTargetWhole = false
    },
  },
}

export class ShareGroups extends StoredGroups<ShareGroup, ShareGroupMember> {
  constructor() {
    super(RULES)
  }
}

/**
 * A share group has no committed offsets. If its id has some, an earlier version of Highwater gave
 * the id to consumers, and the group's records are leftovers: see `../foreign/`.
 */
export function findShareGroup(state: GroupsState, groupId: string): ShareGroup | undefined {
  const group = state.of(ShareGroups).groups.get(groupId)
  return group === undefined || state.offsets.committed.has(groupId) ? undefined : group
}

export function* shareGroupsOf(state: GroupsState): Generator<ShareGroup, void, undefined> {
  for (const [groupId, group] of state.of(ShareGroups).groups) {
    if (!state.offsets.committed.has(groupId)) yield group
  }
}
