/**
 * The assignor of streams groups. It spreads the tasks evenly over the members, and keeps each task
 * where its state is, if possible. The running time is proportional to the number of tasks and
 * of the state-store offsets that members report, times the logarithm of the number of members.
 *
 * Rules: org.apache.kafka.coordinator.group.streams.assignor.StickyTaskAssignor, KIP-1071. Clients
 * do not depend on the exact result.
 */
import { assert, MinHeap, present } from '#foundation/base'
import { isSame } from '../assignment/assignment.ts'
import type { Assignment } from '../assignment/assignment.ts'

/** Both hold partitions by subtopology id. */
export interface TaskRoles {
  readonly active: Assignment
  readonly standby: Assignment
}

/** A stream thread with its last target, which may hold tasks that no longer exist. */
export interface StickyMember extends TaskRoles {
  /** The threads of one process share a state directory. */
  readonly processId: string
  /** How far its local stores are. */
  readonly offsets?: ReadonlyArray<{
    readonly subtopologyId: string
    readonly partition: number
    readonly offset: number
  }>
}

type Subtopologies = ReadonlyMap<
  string,
  { readonly taskCount: number; readonly isStateful: boolean }
>

/**
 * Returns a target for each of `members`, in their order. A role whose tasks stay gets the
 * identical object back.
 *
 * - Each task is active at one member, and the members' numbers of them differ by at most one.
 * - No process has a task twice. A stateful task has `standbyReplicas` standbys, or one in every
 *   other process if those are fewer.
 */
export function assignSticky(
  members: readonly StickyMember[],
  subtopologies: Subtopologies,
  standbyReplicas: number,
): TaskRoles[] {
  if (members.length === 0) return []
  const processes = new Map<string, Process>()
  const threads = members.map((member) => {
    const process = processes.getOrInsertComputed(member.processId, () => new Process())
    return process.addThread(member)
  })
  const tasks = tasksOf(subtopologies, threads)
  assignActive(tasks, threads, [...processes.values()])
  const replicas = Math.min(standbyReplicas, processes.size - 1)
  if (replicas > 0) assignStandbys(tasks, threads, [...processes.values()], replicas)
  return targetsOf(tasks, threads)
}

interface Task {
  readonly subtopologyId: string
  readonly partition: number
  readonly isStateful: boolean
  formerActive: Thread | null
  /** The threads that have some of its state. A former standby counts as having all. */
  readonly copies: { readonly thread: Thread; readonly offset: number }[]
  /** The active one, then the standbys. */
  readonly owners: Thread[]
}

interface Thread {
  readonly member: StickyMember
  readonly process: Process
  /** Its tasks so far. */
  load: number
}

class Process {
  readonly threads = new ByLoad<Thread>()
  #threadCount = 0
  #taskCount = 0

  get load(): number {
    return this.#taskCount / this.#threadCount
  }

  addThread(member: StickyMember): Thread {
    const thread = { member, process: this, load: 0 }
    this.threads.add(thread)
    this.#threadCount += 1
    return thread
  }

  has(task: Task): boolean {
    return task.owners.some(({ process }) => process === this)
  }

  give(task: Task, thread: Thread): void {
    assert(!this.has(task), 'A process has a task only once, because a task locks its directory')
    task.owners.push(thread)
    thread.load += 1
    this.#taskCount += 1
  }
}

/** Finds the least loaded item, and of those the one that was added first. Loads may only grow. */
class ByLoad<T extends { readonly load: number }> {
  readonly #heap = new MinHeap<{ item: T; load: number; rank: number }>(
    (a, b) => a.load - b.load || a.rank - b.rank,
  )
  #added = 0

  constructor(items: readonly T[] = []) {
    for (const item of items) this.add(item)
  }

  add(item: T): void {
    this.#heap.push({ item, load: item.load, rank: this.#added++ })
  }

  least(): T {
    for (;;) {
      const entry = present(this.#heap.peek(), 'a member that can take a task')
      if (entry.load === entry.item.load) return entry.item
      this.#heap.pop()
      entry.load = entry.item.load
      this.#heap.push(entry)
    }
  }

  removeLeast(): T {
    const item = this.least()
    this.#heap.pop()
    return item
  }
}

/** Shares `total` tasks among the threads: each gets the same number, and some get one more. */
class Quota {
  readonly #each: number
  #extras: number

  constructor(total: number, threads: readonly Thread[]) {
    this.#each = Math.floor(total / threads.length)
    const above = threads.filter(({ load }) => load > this.#each)
    this.#extras = (total % threads.length) - above.length
  }

  hasRoom({ load }: Thread): boolean {
    return load < this.#each || (load === this.#each && this.#extras > 0)
  }

  give(task: Task, thread: Thread): void {
    if (thread.load === this.#each) this.#extras -= 1
    thread.process.give(task, thread)
  }
}

/** By subtopology, then by partition. */
function tasksOf(subtopologies: Subtopologies, threads: readonly Thread[]): Task[] {
  const byId = new Map<string, Task[]>()
  for (const [subtopologyId, { taskCount, isStateful }] of subtopologies) {
    const tasks = Array.from({ length: taskCount }, (_, partition) => {
      return { subtopologyId, partition, isStateful, formerActive: null, copies: [], owners: [] }
    })
    byId.set(subtopologyId, tasks)
  }
  const among = (tasks: Assignment): Task[] =>
    [...tasks].flatMap(([id, partitions]) => partitions.flatMap((at) => byId.get(id)?.[at] ?? []))
  for (const thread of threads) {
    const { active, standby, offsets = [] } = thread.member
    for (const task of among(active)) task.formerActive ??= thread
    for (const task of among(standby)) task.copies.push({ thread, offset: Number.MAX_VALUE })
    for (const { subtopologyId, partition, offset } of offsets) {
      byId.get(subtopologyId)?.[partition]?.copies.push({ thread, offset })
    }
  }
  return [...byId.values()].flat()
}

function assignActive(tasks: Task[], threads: Thread[], processes: Process[]): void {
  const quota = new Quota(tasks.length, threads)
  // A thread that has too many keeps some of each subtopology.
  const byPartition = tasks.toSorted((a, b) => a.partition - b.partition)
  for (const task of byPartition) {
    const thread = task.formerActive
    if (thread !== null && quota.hasRoom(thread)) quota.give(task, thread)
  }
  for (const task of byPartition) {
    const thread = task.owners.length === 0 ? nearestToState(task, quota) : null
    if (thread !== null) quota.give(task, thread)
  }
  const open = new ByLoad(processes)
  for (const task of tasks) {
    if (task.owners.length > 0) continue
    while (!quota.hasRoom(open.least().threads.least())) open.removeLeast()
    quota.give(task, open.least().threads.least())
  }
}

function assignStandbys(
  all: Task[],
  threads: Thread[],
  processes: Process[],
  replicas: number,
): void {
  const tasks = all.filter(({ isStateful }) => isStateful).toReversed()
  const quota = new Quota(all.length + tasks.length * replicas, threads)
  for (const task of tasks.toSorted((a, b) => b.partition - a.partition)) {
    const former = task.formerActive
    if (former !== null && quota.hasRoom(former) && !former.process.has(task)) {
      quota.give(task, former)
    }
    while (task.owners.length <= replicas) {
      const thread = nearestToState(task, quota)
      if (thread === null) break
      quota.give(task, thread)
    }
  }
  // The quota does not hold here: a standby is never left out while a process lacks the task
  // (KAFKA-20899).
  const open = new ByLoad(processes)
  for (const task of tasks) {
    const taken: Process[] = []
    while (task.owners.length <= replicas) {
      const process = open.removeLeast()
      if (!process.has(task)) process.give(task, process.threads.least())
      taken.push(process)
    }
    for (const process of taken) open.add(process)
  }
}

/**
 * A thread with room in the process that has the most of the task's state, and not yet the task.
 * Reported offsets are all that is left after a restart of the whole application (KAFKA-20719).
 */
function nearestToState(task: Task, quota: Quota): Thread | null {
  let best: Task['copies'][number] | null = null
  for (const { thread: holder, offset } of task.copies) {
    const { process } = holder
    const thread = quota.hasRoom(holder) ? holder : process.threads.least()
    if (!quota.hasRoom(thread) || process.has(task)) continue
    const lead =
      best === null
        ? 1
        : offset - best.offset ||
          best.thread.process.load - process.load ||
          best.thread.load - thread.load
    if (lead > 0) best = { thread, offset }
  }
  return best?.thread ?? null
}

function targetsOf(tasks: readonly Task[], threads: readonly Thread[]): TaskRoles[] {
  const none = (): Map<string, number[]> => new Map()
  const targets = new Map(threads.map((it) => [it, { active: none(), standby: none() }]))
  for (const { subtopologyId: id, partition, owners } of tasks) {
    assert(owners.length > 0, `Task ${id}_${partition} is active at a member`)
    owners.forEach((thread, index) => {
      const role = present(targets.get(thread), 'a target')[index === 0 ? 'active' : 'standby']
      if (role.get(id)?.push(partition) === undefined) role.set(id, [partition])
    })
  }
  return Array.from(targets, ([{ member }, { active, standby }]) => ({
    active: isSame(active, member.active) ? member.active : active,
    standby: isSame(standby, member.standby) ? member.standby : standby,
  }))
}
