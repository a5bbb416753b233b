/**
 * The in-memory state of one streams group: the contents of its records, and indexes that let a
 * heartbeat avoid a scan of the members of other processes. Only `stored.ts` calls the methods that
 * change the group.
 */
import { includes } from '../assignment/assignment.ts'
import type { Connection } from '../epochs/disconnects.ts'
import { changeOwned } from '../epochs/members.ts'
import { newEpochs } from '../epochs/target.ts'
import { NO_BASIS, NO_CURRENT_TASKS, NO_PROFILE, STABLE } from './records.ts'
import type { CurrentTasks, Profile } from './records.ts'
import { isSameRoles, ROLES } from './roles.ts'
import type { Roles } from './roles.ts'
import type { StoredTopology } from './stored-topology.ts'

export interface TaskOffset {
  readonly subtopologyId: string
  readonly partition: number
  readonly offset: number
}

/** A stream thread. */
export interface StreamsGroupMember {
  readonly memberId: string
  profile: Profile
  current: CurrentTasks
  /** Null until a target has been computed with this member. */
  target: Roles | null
  /** Not in the log: how far its stores are, and how far their changelogs. */
  taskOffsets: readonly TaskOffset[]
  taskEndOffsets: readonly TaskOffset[]
  /** Not in the log: the connection of its last heartbeat. */
  connection?: Connection | undefined
}

export function newMember(memberId: string): StreamsGroupMember {
  const stored = { profile: NO_PROFILE, current: NO_CURRENT_TASKS, target: null }
  return { memberId, ...stored, taskOffsets: [], taskEndOffsets: [] }
}

/** Kafka's names, which StreamsGroupDescribe and ListGroups show. */
type GroupState = 'Empty' | 'NotReady' | 'Assigning' | 'Reconciling' | 'Stable'

export class StreamsGroup {
  readonly groupId: string
  readonly epochs = newEpochs()
  basis = NO_BASIS
  /** Null only if compaction or a crash has left a part of the group's records. */
  topology: StoredTopology | null = null
  readonly members = new Map<string, StreamsGroupMember>()
  /** By instance id. */
  readonly staticMembers = new Map<string, StreamsGroupMember>()
  /** Who has each task as an active one, also while giving it up. */
  readonly owners = new Map<string, Map<number, StreamsGroupMember>>()
  /** The members of each process id. */
  readonly processes = new Map<string, Set<StreamsGroupMember>>()

  /** Not in the log: rises whenever the answer about the members' endpoints may have changed. */
  endpointChanges = 0
  /** Not in the log: the member that has asked all to shut down. */
  shutdownBy: string | null = null
  /** Not in the log: when the initial rebalance delay ends, while it runs. */
  delayEndMs: number | null = null
  /** Not in the log: when this coordinator last raised the group epoch. */
  raisedAtMs = 0
  /** Not in the log: no member has joined since the group was loaded. */
  isFreshlyLoaded = false

  constructor(groupId: string) {
    this.groupId = groupId
  }

  get state(): GroupState {
    const { groupEpoch, assignmentEpoch } = this.epochs
    if (this.members.size === 0) return 'Empty'
    if (this.topology?.value.epoch !== this.basis.validatedTopologyEpoch) return 'NotReady'
    if (groupEpoch > assignmentEpoch) return 'Assigning'
    for (const member of this.members.values()) if (!this.isReconciled(member)) return 'Reconciling'
    return 'Stable'
  }

  isReconciled({ current }: StreamsGroupMember): boolean {
    return current.state === STABLE && current.epoch === this.epochs.assignmentEpoch
  }

  /** Returns the member, and adds it if this is the first of its records. */
  admit(memberId: string): StreamsGroupMember {
    let member = this.members.get(memberId)
    if (member === undefined) {
      member = newMember(memberId)
      this.members.set(memberId, member)
      this.#index(member)
    }
    return member
  }

  remove(member: StreamsGroupMember): void {
    this.setCurrentTasks(member, NO_CURRENT_TASKS)
    this.#unindex(member)
    this.members.delete(member.memberId)
    if (member.profile.userEndpoint !== null) this.endpointChanges += 1
    if (this.members.size === 0) this.shutdownBy = null
  }

  setProfile(member: StreamsGroupMember, profile: Profile): void {
    const [before, after] = [member.profile.userEndpoint, profile.userEndpoint]
    if (before?.host !== after?.host || before?.port !== after?.port) this.endpointChanges += 1
    this.#unindex(member)
    member.profile = profile
    this.#index(member)
  }

  setCurrentTasks(member: StreamsGroupMember, current: CurrentTasks): void {
    const isServing = member.profile.userEndpoint !== null
    if (isServing && !isSameRoles(member.current.assigned, current.assigned))
      this.endpointChanges += 1
    changeOwned(this.owners, member, member.current.since, current.since)
    member.current = current
  }

  #index(member: StreamsGroupMember): void {
    const { instanceId, processId } = member.profile
    if (instanceId !== null) this.staticMembers.set(instanceId, member)
    this.processes.set(
      processId,
      (this.processes.get(processId) ?? new Set<StreamsGroupMember>()).add(member),
    )
  }

  #unindex(member: StreamsGroupMember): void {
    const { instanceId, processId } = member.profile
    if (instanceId !== null && this.staticMembers.get(instanceId) === member) {
      this.staticMembers.delete(instanceId)
    }
    const siblings = this.processes.get(processId)
    siblings?.delete(member)
    if (siblings?.size === 0) this.processes.delete(processId)
  }
}

/** True if the member has the task in any role, or is still giving it up. */
export function holds(
  { current }: StreamsGroupMember,
  subtopologyId: string,
  partition: number,
): boolean {
  return ROLES.some(
    (role) =>
      includes(current.assigned[role], subtopologyId, partition) ||
      includes(current.revoking[role], subtopologyId, partition),
  )
}
