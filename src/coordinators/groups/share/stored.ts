/**
 * The share groups of one partition, as its records give them. Compaction may have removed any record
 * that a later one replaces, so each record creates the group and the member that it needs.
 */
import type { LoggedRecord } from '../../runtime/index.ts'
import { NO_PARTITIONS } from '../assignment/assignment.ts'
import type { Assignment } from '../assignment/assignment.ts'
import type { Connection } from '../epochs/disconnects.ts'
import { readGroupKey, readSubjectKey } from '../epochs/records.ts'
import { applyTargetEpoch, newEpochs, readTarget, SubscribedTopics } from '../epochs/target.ts'
import type { GroupsState } from '../kind.ts'
import { readKey } from '../records.ts'
import {
  readCurrent,
  readGroupEpoch,
  readStatePartitions,
  readSubscription,
  TYPES,
} from './records.ts'
import type { Current, StatePartitions, Subscription } from './records.ts'

const NO_SUBSCRIPTION: Subscription = { rackId: null, clientId: '', clientHost: '', topics: [] }
const NOTHING_YET: Current = { memberEpoch: 0, previousEpoch: -1, assigned: NO_PARTITIONS }

export interface Member {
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
  readonly members = new Map<string, Member>()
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
}

export class ShareGroups {
  readonly byId = new Map<string, ShareGroup>()

  apply({ key, value }: LoggedRecord): void {
    const type = key.readInt16BE(0)
    switch (type) {
      case TYPES.subscription:
      case TYPES.target:
      case TYPES.current: {
        const { groupId, subject } = readSubjectKey(key)
        const group = this.#groupFor(groupId, value)
        return group && applyToMember(group, subject, type, value)
      }
      case TYPES.groupEpoch:
      case TYPES.targetEpoch:
      case TYPES.statePartitions: {
        const group = this.#groupFor(readGroupKey(key), value)
        return group && this.#applyToGroup(group, type, value)
      }
      default: {
        // As in Apache Kafka, a classic group's record or tombstone ends whatever had its id.
        const other = this.byId.size === 0 ? null : readKey(key)
        if (other?.kind === 'group') this.byId.delete(other.group)
      }
    }
  }

  /** A tombstone creates no group. */
  #groupFor(groupId: string, value: Buffer | null): ShareGroup | undefined {
    if (value !== null && !this.byId.has(groupId)) this.byId.set(groupId, new ShareGroup(groupId))
    return this.byId.get(groupId)
  }

  #applyToGroup(group: ShareGroup, type: number, value: Buffer | null): void {
    if (type === TYPES.targetEpoch) {
      applyTargetEpoch(group.epochs, value)
    } else if (type === TYPES.statePartitions) {
      group.statePartitions = value === null ? new Map() : readStatePartitions(value)
      group.isTargetWhole = false
    } else if (value === null) {
      this.byId.delete(group.id)
    } else {
      Object.assign(group.epochs, readGroupEpoch(value))
    }
  }
}

function applyToMember(
  group: ShareGroup,
  memberId: string,
  type: number,
  value: Buffer | null,
): void {
  if (value !== null && !group.members.has(memberId)) {
    const blank = { subscription: NO_SUBSCRIPTION, target: NO_PARTITIONS, current: NOTHING_YET }
    group.members.set(memberId, { memberId, ...blank, waitingSinceMs: null })
  }
  const member = group.members.get(memberId)
  if (member === undefined) return
  if (type === TYPES.target) {
    member.target = value === null ? NO_PARTITIONS : readTarget(value)
  } else if (type === TYPES.current) {
    member.current = value === null ? NOTHING_YET : readCurrent(value)
  } else {
    group.subscribed.count(member.subscription.topics, -1)
    member.subscription = value === null ? NO_SUBSCRIPTION : readSubscription(value)
    group.subscribed.count(member.subscription.topics, 1)
    if (value === null) group.members.delete(memberId)
  }
}

/**
 * A share group has no committed offsets. If its id has some, an earlier version of Highwater gave
 * the id to consumers, and the group's records are leftovers: see `../foreign/`.
 */
export function findShareGroup(state: GroupsState, groupId: string): ShareGroup | undefined {
  const group = state.of(ShareGroups).byId.get(groupId)
  return group === undefined || state.offsets.committed.has(groupId) ? undefined : group
}

export function* shareGroupsOf(state: GroupsState): Generator<ShareGroup, void, undefined> {
  for (const [groupId, group] of state.of(ShareGroups).byId) {
    if (!state.offsets.committed.has(groupId)) yield group
  }
}
