/**
 * Accumulates successive observations of a group into one state. Pure. The size of that state does
 * not grow with the number of observations.
 */
import { partitionName } from '#foundation/base'
import type { GroupDescription, GroupMember } from '../admin/group-description.ts'
import { isHeld, isRebalancing, mayHaveRecords } from './observe.ts'
import type { Backlog, Observation } from './observe.ts'
import { readersIn, stallsAfter } from './stalls.ts'
import type { Stall } from './stalls.ts'
import { misassignedPartitions } from './subscriptions.ts'

/** The offsets that were appended, and those that the group has finished, since the first look. */
export interface Flow {
  readonly atMs: number
  readonly arrived: number
  readonly done: number
  /** A member has come or gone since the look before. */
  readonly hasNewMembers: boolean
}

export interface Watch {
  readonly last: Observation
  /** For how long each of the {@link conditions} has held without a break. */
  readonly lastedMs: ReadonlyMap<string, number>
  /** By the names of their partitions. */
  readonly stalls: ReadonlyMap<string, Stall>
  /** One entry for each recent look. */
  readonly flows: readonly Flow[]
}

const FLOWS_MAX = 120

/** The names of what can last. Each includes what must stay the same. */
export const conditions = {
  rebalance: 'rebalance',
  late: (member: GroupMember) => `late ${member.memberId}`,
  held: (it: Backlog) => `held ${partitionName(it)} ${it.stableEnd}`,
  pending: (it: Backlog) => `pending ${partitionName(it)} ${it.position}`,
  unassigned: (it: Backlog) => `unassigned ${partitionName(it)}`,
  misassigned: 'misassigned',
  notReady: 'not ready',
} as const

/** Adds a look. One that began before the last is ignored. */
export function see(watch: Watch | null, look: Observation): Watch {
  if (watch !== null && look.atMs <= watch.last.atMs) return watch
  const stepMs = look.atMs - (watch?.last.atMs ?? look.atMs)
  const lasted = conditionsOf(look).map((it): [string, number] => {
    const beforeMs = watch?.lastedMs.get(it)
    return [it, beforeMs === undefined ? 0 : beforeMs + stepMs]
  })
  const stalls = stallsAfter(watch?.stalls ?? new Map(), look, stepMs)
  const flow = watch && flowOf(watch, look)
  const first = { atMs: look.atMs, arrived: 0, done: 0, hasNewMembers: false }
  const flows = watch && flow ? [...watch.flows.slice(1 - FLOWS_MAX), flow] : [first]
  return { last: look, lastedMs: new Map(lasted), stalls, flows }
}

/** Adds a look after a time without any. Only an offset that is still the same is known to have lasted. */
export function seeAgain(old: Watch, look: Observation): Watch {
  return { ...see(null, look), stalls: stallsAfter(old.stalls, look, 0) }
}

export function watchedMs({ last, flows }: Watch): number {
  return last.atMs - (flows[0]?.atMs ?? last.atMs)
}

/** True if the members have stayed, and nothing that held the group up at the first look still does. */
export function hasMoved(watch: Watch): boolean {
  if (watch.flows.some(({ hasNewMembers }) => hasNewMembers)) return false
  const stalledMs = Array.from(watch.stalls.values(), ({ unmovedMs }) => unmovedMs)
  // The sum of the steps may differ from the whole by a rounding error.
  return [...stalledMs, ...watch.lastedMs.values()].every((ms) => ms < watchedMs(watch) - 1)
}

/** For how long a condition has held; null if it does not hold now. */
export function lastedMs(watch: Watch, condition: string): number | null {
  return watch.lastedMs.get(condition) ?? null
}

function conditionsOf(look: Observation): string[] {
  const { group, backlogs } = look
  const found = isRebalancing(group)
    ? [conditions.rebalance, ...lateOf(group).map(conditions.late)]
    : []
  const isReady = group.state !== 'NotReady'
  if (!isReady) found.push(conditions.notReady)
  const isAssigned = group.members.length > 0 && isReady && !isRebalancing(group)
  const misassigned = misassignedPartitions(look)
  if (misassigned.length > 0) found.push(conditions.misassigned)
  const explained = new Set([...group.waits, ...misassigned].map(partitionName))
  const readerOf = readersIn(look)
  for (const backlog of backlogs) {
    if (isHeld(backlog)) found.push(conditions.held(backlog))
    if (backlog.isPending) found.push(conditions.pending(backlog))
    const isLeft = readerOf(backlog) === undefined && !explained.has(partitionName(backlog))
    if (isAssigned && isLeft && mayHaveRecords(backlog)) found.push(conditions.unassigned(backlog))
  }
  return found
}

/** The members that keep a partition which another waits for, or else those in an old epoch. */
function lateOf({ members, waits, assignmentEpoch }: GroupDescription): GroupMember[] {
  const holders = new Set(waits.map(({ heldBy }) => heldBy))
  const holding = members.filter(({ memberId }) => holders.has(memberId))
  if (holding.length > 0) return holding
  return members.filter(({ epoch }) => epoch !== null && epoch < (assignmentEpoch ?? 0))
}

/** Null if an offset has gone back, as after a reset: rates must not span that. */
function flowOf({ last, flows }: Watch, look: Observation): Flow | null {
  const before = new Map(last.partitions.map((it) => [partitionName(it), it]))
  let { arrived = 0, done = 0 } = flows.at(-1) ?? {}
  for (const now of look.partitions) {
    const old = before.get(partitionName(now))
    if (old === undefined || old.lag === null || old.end === null) continue
    if (now.lag === null || now.end === null) continue
    if (now.end < old.end || (now.committed ?? 0) < (old.committed ?? 0)) return null
    arrived += now.end - old.end
    done += now.end - now.lag - (old.end - old.lag)
  }
  return { atMs: look.atMs, arrived, done, hasNewMembers: membersOf(last) !== membersOf(look) }
}

function membersOf({ group }: Observation): string {
  return JSON.stringify(group.members.map(({ memberId }) => memberId).sort())
}
