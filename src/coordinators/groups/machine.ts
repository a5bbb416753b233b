/** The group coordinator, and its state machine for one `__consumer_offsets` partition. */
import { coordinatorTopics } from '../../metadata/index.ts'
import { Coordinator } from '../runtime/index.ts'
import type { Machine } from '../runtime/index.ts'
import { readGroupKey, readSubjectKey } from './epochs/records.ts'
import { findGroup, GroupsState, GroupStep } from './kind.ts'
import type { GroupCoordinator, GroupKind, GroupOptions } from './kind.ts'
import { groupKinds } from './kinds.ts'
import { addMissingTopicIds, deleteOrphanedOffsets, onTopicsDeleted } from './offsets/delete.ts'
import { scheduleExpiry } from './offsets/expiry.ts'
import { readValue } from './records.ts'

export function groupCoordinator(options: GroupOptions): GroupCoordinator {
  return new Coordinator(
    { topic: coordinatorTopics.group, machine: groupMachine(options) },
    options,
  )
}

export function groupMachine(options: Pick<GroupOptions, 'config' | 'topics'>): Machine<GroupStep> {
  return {
    blank: () => new GroupsState(groupKinds),
    apply(state, record) {
      if (state.offsets.apply(record)) return
      for (const kind of state.kinds) kind.apply(state, record)
    },
    applyMarker: ({ offsets }, marker) => offsets.applyMarker(marker),
    step: (state, nowMs) => new GroupStep(state, nowMs, options.config, options.topics()),
    loaded(step, mayHaveLostRecords = false) {
      for (const kind of step.state.kinds) kind.loaded(step, mayHaveLostRecords)
      scheduleExpiry(step)
      // Topics may have been deleted while this partition had no leader.
      deleteOrphanedOffsets(step)
      addMissingTopicIds(step)
    },
    topicsDeleted(step, topics) {
      onTopicsDeleted(step, topics)
      for (const kind of step.state.kinds) kind.topicsDeleted?.(step)
    },
    checkInvariants(state) {
      for (const kind of state.kinds) kind.checkInvariants(state)
    },
  }
}

/**
 * Starts a member's session anew and changes nothing else, which no heartbeat of a consumer or
 * share group can do. `highwater/testing` needs it while it skips time. Does nothing if this node
 * does not know the member.
 */
export async function renewSession(
  groups: GroupCoordinator,
  groupId: string,
  memberId: string,
): Promise<void> {
  await groups.handle<null>(groupId, (step, request) => {
    findGroup(step, groupId)?.renewSession?.(memberId)
    step.answer(request, null)
  })
}

// Decodes the records of consumer groups and share groups for people, as they are stored.

const LAYOUTS = new Map(groupKinds.flatMap((kind: GroupKind) => [...(kind.layouts ?? [])]))

interface InspectedRecord {
  readonly type: string
  readonly group: string
  readonly member?: string
  readonly regex?: string
  /** Null for a tombstone. */
  readonly value: unknown
}

/** Returns null for a record of another kind of group. Throws WireError. */
export function inspectGroupRecord(key: Buffer, stored: Buffer | null): InspectedRecord | null {
  const layout = LAYOUTS.get(key.readInt16BE(0))
  if (layout === undefined) return null
  const [type, schema, about] = layout
  const value = stored && readValue(schema, stored)
  if (about === undefined) return { type, group: readGroupKey(key), value }
  const { groupId, subject } = readSubjectKey(key)
  return { type, group: groupId, [about]: subject, value }
}
