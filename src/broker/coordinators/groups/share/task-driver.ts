/**
 * Runs the tasks of a share group. A task is an operation on one group that takes several steps,
 * with calls to other brokers in between. A group's tasks run one after the other, so that no task
 * undoes the calls of another task.
 */
import { TimeSlice } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import type { GroupCoordinator, GroupsState, GroupStep } from '../kind.ts'
import { refusal } from './refusals.ts'
import type { ShareGroupRefusal } from './refusals.ts'

interface Queue {
  last: Promise<unknown>
  adminCount: number
}

/** By group id, for the groups that have a task. They outlast a reload of the shard. */
const queues = new WeakMap<GroupCoordinator, Map<string, Queue>>()

export class GroupTask {
  readonly groups: GroupCoordinator
  readonly groupId: string
  #state: GroupsState | null = null

  constructor(groups: GroupCoordinator, groupId: string) {
    this.groups = groups
    this.groupId = groupId
  }

  /**
   * Takes a step, and resolves when it is committed. Refuses if the shard was loaded anew since the
   * first step, because another node may have coordinated the group meanwhile.
   */
  async decide<T extends object>(
    decide: (step: GroupStep) => T | ShareGroupRefusal,
  ): Promise<T | ShareGroupRefusal> {
    const outcome = await this.groups.handle<T | ShareGroupRefusal>(
      this.groupId,
      (step, request) => {
        this.#state ??= step.state
        const isSameState = this.#state === step.state
        step.answerWhenCommitted(
          request,
          isSameState ? decide(step) : refusal(errorCodes.NOT_COORDINATOR),
        )
      },
    )
    return outcome.ok ? outcome.response : refusal(outcome.errorCode)
  }

  /** False once another node may have coordinated the group since the first step. */
  readonly isCurrent = (): boolean =>
    this.groups.states().some((state) => state === this.#state) &&
    !this.groups.isLeadershipUnconfirmed(this.groupId)

  /** Starts a call for each item, over several turns of the event loop if there are many. */
  async callEach<Item, Result>(
    items: readonly Item[],
    call: (item: Item) => Promise<Result>,
  ): Promise<Result[]> {
    const budget = new TimeSlice(this.groups.options.clock, 'urgent')
    const calls: Array<Promise<Result>> = []
    for (const item of items) {
      if (budget.isSpent()) await budget.yield()
      const called = call(item)
      // It may reject during a rest, before `Promise.all` is there to report that.
      called.catch(() => {})
      calls.push(called)
    }
    return Promise.all(calls)
  }
}

/** @param purpose no member can join while an `admin` task waits or runs */
export async function runGroupTask<T>(
  groups: GroupCoordinator,
  groupId: string,
  purpose: 'admin' | 'sync',
  work: (task: GroupTask) => Promise<T>,
): Promise<T> {
  const byGroup = queues.get(groups) ?? new Map<string, Queue>()
  const queue = byGroup.get(groupId) ?? { last: Promise.resolve(), adminCount: 0 }
  queues.set(groups, byGroup.set(groupId, queue))
  const start = (): Promise<T> => work(new GroupTask(groups, groupId))
  const result = queue.last.then(start, start)
  queue.last = result
  if (purpose === 'admin') queue.adminCount += 1
  try {
    return await result
  } finally {
    if (purpose === 'admin') queue.adminCount -= 1
    if (queue.last === result) byGroup.delete(groupId)
  }
}

export function hasGroupTask(groups: GroupCoordinator, groupId: string): boolean {
  return queues.get(groups)?.has(groupId) ?? false
}

export function isAdministered(groups: GroupCoordinator, groupId: string): boolean {
  return (queues.get(groups)?.get(groupId)?.adminCount ?? 0) > 0
}
