/**
 * The streams group: processes with one or two threads that come and go, and commits in their names.
 *
 * At all times, no task is active twice or twice in one process. Members and commits obey the rules
 * of the consumer group. After the faults the internal topics exist, every task is active and has its
 * standbys, and every member knows where they all are.
 */
import * as kafka from '#kafka/protocol'
import { groupShard } from '../../cluster/transactions/router.ts'
import { addTopic } from '../admin.ts'
import { Commits } from '../consumer/commits.ts'
import { Committer } from '../consumer/committer.ts'
import type { Seat } from '../consumer/member.ts'
import { Owners } from '../consumer/owners.ts'
import type { StreamsPlan } from '../profile.ts'
import { STREAMS_GROUP, WORDS } from '../scene.ts'
import type { Caller, Scene } from '../scene.ts'
import { isSame } from '../sets.ts'
import { Thread } from './thread.ts'
import type { Process } from './thread.ts'
import { changeTopics, whatTopicsMiss } from './topics.ts'
import { asStandby, hasStore, namesOf, tasksOf } from './topology.ts'

export class StreamsWorkload {
  readonly #scene: Scene
  readonly #plan: StreamsPlan
  readonly #owners = new Owners()
  readonly #caller: Caller
  readonly #committer: Committer
  readonly #threads = new Set<Thread>()
  #threadCount = 0

  constructor(scene: Scene, plan: StreamsPlan) {
    this.#scene = scene
    this.#plan = plan
    this.#caller = scene.caller('streams committer')
    this.#committer = new Committer(this.#caller, {
      groupId: STREAMS_GROUP,
      owners: this.#owners,
      commits: new Commits(),
      keys: () => this.#tasks(),
    })
  }

  /** Resolves when the faults have ended and the last commit has its answer. The threads go on. */
  async run(): Promise<void> {
    const [scene, plan] = [this.#scene, this.#plan]
    const admin = scene.caller('streams admin')
    if (!plan.isSourceLate) await addTopic(admin, WORDS, plan.partitions)
    for (const [index, count] of plan.threads.entries())
      scene.spawn(this.#runInstance(index, count))
    const isTransactional = scene.profile.transactionVersion !== null && admin.prng.chance(0.6)
    await Promise.all([
      changeTopics(admin, plan),
      isTransactional ? this.#committer.runTransactional('streams') : this.#committer.runPlain(),
    ])
  }

  /** Null if the group has been at rest at some time after `sinceMs`. Throws Violation. */
  async whatIsMissing(sinceMs: number): Promise<string | null> {
    return (
      this.#whatThreadsMiss(sinceMs) ??
      (await this.#whatTheCoordinatorMisses()) ??
      (await whatTopicsMiss(this.#caller, this.#plan)) ??
      ((await this.#committer.readOffsets()) ? null : 'the offsets cannot be read')
    )
  }

  #tasks(): string[] {
    return tasksOf(this.#plan, this.#scene.partitionsOf(WORDS).length)
  }

  /** Runs one process after another. Some have lost the state directory, and with it the process id. */
  async #runInstance(index: number, threadCount: number): Promise<void> {
    const seats = Array.from({ length: threadCount }, (_, thread): Seat => {
      const instanceId = index < this.#plan.staticInstances ? `instance-${index}-${thread}` : null
      const caller = this.#scene.caller(`thread ${index}.${thread}`)
      const group = { groupId: STREAMS_GROUP, owners: this.#owners }
      return { ...group, caller, instanceId, classicTopics: [], mayBeTaken: false }
    })
    const prng = this.#scene.world.prng(`streams instance ${index}`)
    const shared = { host: `host-${index}`, plan: this.#plan, group: this.#threads }
    for (let life = 0; ; life++) {
      const process = { ...shared, id: `process-${index}.${life}`, stores: new Set<string>() }
      do {
        const state = { isEnding: false }
        await Promise.all(seats.map((seat) => this.#occupy(seat, process, state)))
      } while (prng.chance(0.6))
    }
  }

  /** Replaces each thread that ends, until one takes its process with it. */
  async #occupy(seat: Seat, process: Process, state: { isEnding: boolean }): Promise<void> {
    const { caller } = seat
    for (;;) {
      await caller.pause(0, caller.prng.pick([200, 1_000]))
      if (state.isEnding) return
      const thread = new Thread(seat, `streams member ${this.#threadCount++}`, process)
      caller.note(`${thread.name} starts in ${process.id}`)
      this.#threads.add(thread)
      await thread.live()
      this.#threads.delete(thread)
      if (state.isEnding || !caller.dares(0.4)) continue
      state.isEnding = true
      const fate = caller.prng.pick(['crash', 'leave'] as const)
      for (const other of this.#threads) if (other.process === process) other.fate = fate
    }
  }

  #whatThreadsMiss(sinceMs: number): string | null {
    const plan = this.#plan
    const threads = [...this.#threads]
    if (threads.length < plan.threads.reduce((sum, one) => sum + one)) return 'a thread is missing'
    for (const { name, restedMs, isSure, statuses, fate } of threads) {
      if (restedMs < sinceMs || !isSure || fate !== null) return `${name} is not at rest`
      if (statuses.length > 0) return `${name} is told: ${statuses.join(' ')}`
    }
    const copies = Math.min(plan.standbyReplicas, plan.threads.length - 1)
    const wanted = this.#tasks().flatMap((task) => [
      task,
      ...Array.from({ length: hasStore(plan, task) ? copies : 0 }, () => asStandby(task)),
    ])
    const held = textOf(threads.flatMap((one) => one.held))
    if (held !== textOf(wanted)) return `the threads have [${held}], and not [${textOf(wanted)}]`
    const places = textOf(
      threads.flatMap((one) => one.held.map((task) => `${one.process.host}/${task}`)),
    )
    const misled = threads.find(({ endpoints }) => textOf(endpoints) !== places)
    if (misled === undefined) return null
    return `${misled.name} has the endpoints [${textOf(misled.endpoints)}], and not [${places}]`
  }

  async #whatTheCoordinatorMisses(): Promise<string | null> {
    const caller = this.#caller
    const api = [kafka.StreamsGroupDescribeRequest, kafka.StreamsGroupDescribeResponse] as const
    const request = { groupIds: [STREAMS_GROUP], includeAuthorizedOperations: false }
    const reply = await caller.ask(groupShard(STREAMS_GROUP), api, request)
    const group = reply.kind === 'answer' ? reply.answer.groups[0] : undefined
    if (group?.errorCode !== 0) {
      await caller.refresh()
      return `the streams group cannot be described (${group?.errorCode})`
    }
    if (group.groupState !== 'Stable') return `the streams group is ${group.groupState}`
    const { length } = group.members
    if (length !== this.#threads.size) return `${length} threads are listed`
    for (const { name, memberId, processId, held } of this.#threads) {
      const listed = group.members.find((one) => one.memberId === memberId)
      if (listed?.processId !== processId) return `${name} is not listed with its process`
      const { activeTasks, standbyTasks } = listed.targetAssignment
      const target = namesOf(activeTasks, standbyTasks)
      if (isSame(target, held)) continue
      return `${name} has [${textOf(held)}], and its target is [${textOf(target)}]`
    }
    return null
  }
}

function textOf(names: Iterable<string>): string {
  return [...names].toSorted().join(' ')
}
