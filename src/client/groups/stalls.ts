/**
 * Tracks each partition in which a group has unread records, for as long as the group's offset in
 * that partition stays the same. Pure.
 */
import { partitionName } from '#foundation/base'
import { isRebalancing, mayHaveRecords } from './observe.ts'
import type { Backlog, Observation } from './observe.ts'
import { misassignedPartitions } from './subscriptions.ts'

export interface Stall {
  readonly backlog: Backlog
  /** False: the group has no offset here, and only its consumers know where they start. */
  readonly isCommitted: boolean
  readonly unmovedMs: number
  /** Null while no member has taken the partition, or after that member has left. */
  readonly reader: Reader | null
  /**
   * How often a member has left the group without moving the offset. A deployment replaces each
   * member once, so after the first only those count that have joined during the stall.
   */
  readonly restarts: number
  /** Those that were there when the stall began. */
  readonly firstMembers: ReadonlySet<string>
}

interface Reader {
  readonly memberId: string
  /** For how long it has been able to read. A rebalance does not count. */
  readonly readMs: number
  /** The lag of all its partitions when it began: the most that its current fetch can hold. */
  readonly waiting: number
}

/** Stands for all members of a queue, which share partitions. */
const ANY_MEMBER = ''

/** The stalls after one more look, by the names of their partitions. */
export function stallsAfter(
  before: ReadonlyMap<string, Stall>,
  look: Observation,
  stepMs: number,
): Map<string, Stall> {
  const members = new Set(look.group.members.map(({ memberId }) => memberId))
  const uncommitted = new Set(
    look.partitions.filter((it) => it.committed === null).map(partitionName),
  )
  const backlogs = look.backlogs.filter(mayHaveRecords)
  const readerOf = readersIn(look)
  const waiting = new Map<string | undefined, number>()
  for (const it of backlogs) {
    waiting.set(readerOf(it), (waiting.get(readerOf(it)) ?? 0) + it.end - it.position)
  }
  const stalls = new Map<string, Stall>()
  for (const backlog of backlogs) {
    const name = partitionName(backlog)
    const isCommitted = !uncommitted.has(name)
    const old = before.get(name)
    const stall =
      old?.backlog.position === backlog.position && old.isCommitted === isCommitted
        ? { ...withoutLeaver(old, members), backlog, unmovedMs: old.unmovedMs + stepMs }
        : { backlog, isCommitted, unmovedMs: 0, reader: null, restarts: 0, firstMembers: members }
    const memberId = readerOf(backlog)
    let { reader } = stall
    if (reader !== null && reader.memberId === memberId)
      reader = { ...reader, readMs: reader.readMs + stepMs }
    else if (memberId !== undefined)
      reader = { memberId, readMs: 0, waiting: waiting.get(memberId) ?? 0 }
    stalls.set(name, { ...stall, reader })
  }
  return stalls
}

/** Drops the reader if it is no longer among the members, and counts that. */
function withoutLeaver(stall: Stall, members: ReadonlySet<string>): Stall {
  const { reader, restarts, firstMembers } = stall
  if (reader === null || members.has(reader.memberId)) return stall
  if (reader.memberId === ANY_MEMBER) return members.size > 0 ? stall : { ...stall, reader: null }
  const counts = restarts === 0 || !firstMembers.has(reader.memberId)
  // A member may come back under its old id.
  const stayed = new Set([...firstMembers].filter((id) => members.has(id)))
  return { ...stall, reader: null, restarts: restarts + Number(counts), firstMembers: stayed }
}

/** Returns a function that tells which member can read a partition at this moment. */
export function readersIn(look: Observation): (backlog: Backlog) => string | undefined {
  const { group } = look
  // All members of a classic group may stop for a rebalance.
  if (group.members.length === 0 || (group.kind === 'classic' && isRebalancing(group)))
    return () => undefined
  const readers = new Map<string, string>()
  for (const { memberId, partitions } of group.members) {
    for (const it of partitions)
      readers.set(partitionName(it), group.kind === 'share' ? ANY_MEMBER : memberId)
  }
  for (const it of [...group.waits, ...misassignedPartitions(look)])
    readers.delete(partitionName(it))
  return (backlog) => readers.get(partitionName(backlog))
}
