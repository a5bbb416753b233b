/** The input and output types of the assignors, and set operations on assignments. */
import type { Uuid } from '#foundation/base'

/** Partitions by topic id. Each list ascends and is not empty. Nobody changes an assignment. */
export type Assignment = ReadonlyMap<Uuid, readonly number[]>

export const NO_PARTITIONS: Assignment = new Map()

export interface Subscriber {
  readonly memberId: string
  readonly instanceId?: string | null
  /**
   * Topic names in any order. They may repeat, and need not exist. Members with equal subscriptions
   * cost least if they share one list.
   */
  readonly topics: readonly string[]
  /** Its last target, which may hold partitions that it can no longer have. */
  readonly target: Assignment
}

export interface AssignableTopic {
  readonly id: Uuid
  readonly partitionCount: number
  /** For share groups: the partitions that are initialized. Default: all. */
  readonly assignable?: ReadonlySet<number>
}

/** Returns undefined if there is no such topic. */
export type TopicLookup = (name: string) => AssignableTopic | undefined

/**
 * Returns a target for each of `members`, in their order. A member whose target stays gets the
 * identical object back.
 */
export type Assignor = (members: readonly Subscriber[], topicOf: TopicLookup) => Assignment[]

/** An assignment's entry in a request, a response or a record. */
interface TopicPartitions {
  readonly topicId: Uuid
  readonly partitions: readonly number[]
}

/** Topics and partitions may come in any order, and more than once. */
export function assignmentOf(topics: Iterable<TopicPartitions>): Assignment {
  const lists = new Map<Uuid, number[]>()
  for (const { topicId, partitions } of topics) {
    if (partitions.length === 0) continue
    const list = lists.get(topicId)
    if (list === undefined) lists.set(topicId, partitions.slice())
    else for (const partition of partitions) list.push(partition)
  }
  for (const [topicId, list] of lists) {
    // Most lists are in order already, and looking is much cheaper than sorting.
    if (ascends(list)) continue
    const sorted = [...new Set(list)].sort((a, b) => a - b)
    lists.set(topicId, sorted)
  }
  return lists.size === 0 ? NO_PARTITIONS : lists
}

/** True if each number is greater than the one before. */
export function ascends(numbers: readonly number[]): boolean {
  for (let index = 1; index < numbers.length; index++) {
    if ((numbers[index - 1] as number) >= (numbers[index] as number)) return false
  }
  return true
}

export function topicsOf(assignment: Assignment): TopicPartitions[] {
  return Array.from(assignment, ([topicId, partitions]) => ({ topicId, partitions }))
}

export function includes(assignment: Assignment, topicId: Uuid, partition: number): boolean {
  const partitions = assignment.get(topicId)
  if (partitions === undefined) return false
  let [from, end] = [0, partitions.length]
  while (from < end) {
    const middle = (from + end) >> 1
    if ((partitions[middle] as number) < partition) from = middle + 1
    else end = middle
  }
  return partitions[from] === partition
}

export function isSame(a: Assignment, b: Assignment): boolean {
  return a === b || (a.size === b.size && isSubset(a, b) && isSubset(b, a))
}

/** True if `b` has all partitions of `a`. */
export function isSubset(a: Assignment, b: Assignment): boolean {
  return !some(a, (topicId, partition) => !includes(b, topicId, partition))
}

export function overlaps(a: Assignment, b: Assignment): boolean {
  return some(a, (topicId, partition) => includes(b, topicId, partition))
}

/** Like the three functions after it, returns `a` itself if the result equals it. */
export function union(a: Assignment, b: Assignment): Assignment {
  if (isSubset(b, a)) return a
  return a.size === 0 ? b : assignmentOf([...topicsOf(a), ...topicsOf(b)])
}

export function intersection(a: Assignment, b: Assignment): Assignment {
  return filtered(a, (topicId, partition) => includes(b, topicId, partition))
}

export function difference(a: Assignment, b: Assignment): Assignment {
  return filtered(a, (topicId, partition) => !includes(b, topicId, partition))
}

export function filtered(a: Assignment, keeps: Predicate): Assignment {
  const result = new Map<Uuid, readonly number[]>()
  let isWhole = true
  for (const [topicId, partitions] of a) {
    const kept = partitions.filter((partition) => keeps(topicId, partition))
    if (kept.length < partitions.length) isWhole = false
    if (kept.length > 0) result.set(topicId, kept)
  }
  if (isWhole) return a
  return result.size === 0 ? NO_PARTITIONS : result
}

type Predicate = (topicId: Uuid, partition: number) => boolean

function some(assignment: Assignment, holds: Predicate): boolean {
  for (const [topicId, partitions] of assignment) {
    for (const partition of partitions) if (holds(topicId, partition)) return true
  }
  return false
}
