/**
 * Types and conversions for the tasks of a streams group's member, by role: active, standby and
 * warm-up.
 */
import { assignmentOf, isSame, NO_PARTITIONS } from '../assignment/assignment.ts'
import type { Assignment } from '../assignment/assignment.ts'

/** Partitions by subtopology id. The functions for assignments work on them. */
export type Tasks = Assignment

export interface Roles {
  readonly active: Tasks
  readonly standby: Tasks
  /** Nobody assigns these yet, but requests and records have room for them. */
  readonly warmup: Tasks
}

export const ROLES = ['active', 'standby', 'warmup'] as const

export const NO_TASKS: Roles = {
  active: NO_PARTITIONS,
  standby: NO_PARTITIONS,
  warmup: NO_PARTITIONS,
}

/** An entry of a request, a response or a record. */
export interface TaskIds {
  readonly subtopologyId: string
  readonly partitions: readonly number[]
}

type TaskLists = Readonly<Record<`${keyof Roles}Tasks`, readonly TaskIds[]>>

export function tasksOf(list: readonly TaskIds[]): Tasks {
  return assignmentOf(
    list.map(({ subtopologyId, partitions }) => ({ topicId: subtopologyId, partitions })),
  )
}

/** Sorted, as Apache Kafka writes them. */
export function listOf(tasks: Tasks): TaskIds[] {
  return [...tasks.keys()]
    .sort()
    .map((subtopologyId) => ({ subtopologyId, partitions: tasks.get(subtopologyId) ?? [] }))
}

export function rolesOf({ activeTasks, standbyTasks, warmupTasks }: TaskLists): Roles {
  return {
    active: tasksOf(activeTasks),
    standby: tasksOf(standbyTasks),
    warmup: tasksOf(warmupTasks),
  }
}

export function listsOf({ active, standby, warmup }: Roles): TaskLists {
  return { activeTasks: listOf(active), standbyTasks: listOf(standby), warmupTasks: listOf(warmup) }
}

export function isSameRoles(a: Roles, b: Roles): boolean {
  return ROLES.every((role) => isSame(a[role], b[role]))
}

export function hasTasks(roles: Roles): boolean {
  return ROLES.some((role) => roles[role].size > 0)
}
