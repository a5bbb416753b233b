/**
 * The assignor `simple`, for share groups. It keeps the rules of Apache Kafka's `SimpleAssignor`:
 * every member gets a partition, all partitions get equally many members, and members get equally
 * many partitions, give or take one. If subscriptions differ, the rules hold for each topic
 * separately. Within the rules, members keep as many partitions as they can.
 */
import { present } from '#foundation/base'
import type { Assignor } from './assignment.ts'
import { IndexedGroup } from './indexed-group.ts'
import type { IndexedMember } from './indexed-group.ts'

type Taker = Pick<IndexedMember, 'held' | 'slots'>

export const assignSimple: Assignor = (subscribers, topicOf) => {
  const indexed = new IndexedGroup(subscribers, topicOf)
  const { members, topics } = indexed
  if (members.every((member) => member.topics.length === topics.length)) {
    const slots: number[] = []
    for (const topic of topics) for (const slot of topic.slots) slots.push(slot)
    share(slots, members)
    return indexed.targets()
  }
  const takers = topics.map((): Array<{ held: number[]; slots: number[] }> => [])
  for (const member of members) {
    for (const { index } of member.topics) takers[index]?.push({ held: [], slots: member.slots })
    for (const slot of member.held) takers[indexed.topicAt(slot).index]?.at(-1)?.held.push(slot)
  }
  for (const { index, slots } of topics) share(slots, takers[index] ?? [])
  return indexed.targets()
}

/** A partition, and the members that it is assigned to. */
interface Partition {
  readonly slot: number
  readonly assignees: Assignee[]
  /** How many more it takes. */
  vacancies: number
}

interface Assignee {
  readonly slots: number[]
  readonly held: readonly Partition[]
  /** No partition of `held` before this index has a vacancy for it. */
  cursor: number
  /** How many partitions it has. */
  load: number
}

function share(slots: readonly number[], takers: readonly Taker[]): void {
  const [first] = slots
  if (first === undefined) return
  const vacancies = Math.ceil(takers.length / slots.length)
  const partitions = slots.map((slot): Partition => ({ slot, assignees: [], vacancies }))
  const bySlot: Partition[] = []
  for (const partition of partitions) bySlot[partition.slot - first] = partition
  const assignees = takers.map((taker): Assignee => {
    const held = taker.held.map((slot) => bySlot[slot - first] as Partition)
    return { slots: taker.slots, held, cursor: 0, load: 0 }
  })
  const quota = Math.floor((vacancies * slots.length) / assignees.length)
  keepMost(assignees, quota, (vacancies * slots.length) % assignees.length)
  fill(partitions, assignees, quota)
  for (const partition of partitions)
    for (const assignee of partition.assignees) assignee.slots.push(partition.slot)
}

/** Lets each member keep up to `quota` partitions, and `extras` members one more. */
function keepMost(assignees: readonly Assignee[], quota: number, extras: number): void {
  const searched = new Set<Partition>()
  const keepsOne = (assignee: Assignee): boolean => {
    if (!keep(assignee, searched)) return false
    if (searched.size > 0) searched.clear()
    return true
  }
  for (const assignee of assignees) while (assignee.load < quota) if (!keepsOne(assignee)) break
  let left = extras
  for (const assignee of assignees)
    if (left > 0 && assignee.load === quota && keepsOne(assignee)) left -= 1
}

/**
 * Gives `assignee` one more of the partitions that it held. Others make room if they can move to
 * another partition that they held (an augmenting path).
 */
function keep(assignee: Assignee, searched: Set<Partition>): boolean {
  while (assignee.cursor < assignee.held.length) {
    const partition = assignee.held[assignee.cursor++] as Partition
    if (partition.vacancies > 0) return assign(assignee, partition)
  }
  for (const partition of assignee.held) {
    if (searched.has(partition) || partition.assignees.includes(assignee)) continue
    searched.add(partition)
    const mover = partition.assignees.find((other) => keep(other, searched))
    if (mover === undefined) continue
    partition.assignees.splice(partition.assignees.indexOf(mover), 1)
    partition.vacancies += 1
    mover.load -= 1
    return assign(assignee, partition)
  }
  return false
}

/** Gives the vacancies to the members below `quota`, and those that remain to one member each. */
function fill(
  partitions: readonly Partition[],
  assignees: readonly Assignee[],
  quota: number,
): void {
  const open = partitions.filter(({ vacancies }) => vacancies > 0).toReversed()
  const next = (): Partition => {
    if (open.at(-1)?.vacancies === 0) open.pop()
    return present(open.at(-1), 'Cannot find a partition for a member')
  }
  for (const assignee of assignees) while (assignee.load < quota) assign(assignee, next())
  // More members stay at the quota than a partition has members, so one is always found.
  const atQuota = assignees.filter(({ load }) => load === quota)
  for (const partition of open) {
    while (partition.vacancies > 0) {
      const index = atQuota.findLastIndex((assignee) => !partition.assignees.includes(assignee))
      assign(present(atQuota[index], 'Cannot find a member for a partition'), partition)
      atQuota.splice(index, 1)
    }
  }
}

function assign(assignee: Assignee, partition: Partition): true {
  partition.assignees.push(assignee)
  partition.vacancies -= 1
  assignee.load += 1
  return true
}
