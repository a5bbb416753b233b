/** The group machine with real metadata, and the requests of stream threads for the group 'g'. */
import { deepStrictEqual } from 'node:assert/strict'
import { assert, present } from '#foundation/base'
import { readSubjectKey } from '#kafka/coordinator-records'
import type { DraftRecord } from '#kafka/coordinator-records'
import { Cluster } from '../cluster.fixture.ts'
import { groupConfig } from '../config.ts'
import type { CallContext } from '../kind.ts'
import { CONTEXT, CoreHarness } from '../machine.fixture.ts'
import type { HeartbeatAnswer } from './answer.ts'
import { describeStreamsGroup } from './describe.ts'
import { onHeartbeat } from './heartbeat.ts'
import { targetEpochRecord, targetRecord } from './records.ts'
import { rolesOf } from './roles.ts'
import type { Roles, Tasks } from './roles.ts'
import { StreamsGroups } from './stored.ts'
import { raiseGroupEpoch } from './target.ts'
import type { Topology } from './topology.ts'
import { checkForm } from './validation.ts'
import type { Heartbeat } from './validation.ts'

const internal = (name: string) => ({ name, partitions: 0, replicationFactor: 0, topicConfigs: [] })
const blank = {
  sourceTopics: [],
  sourceTopicRegex: [],
  stateChangelogTopics: [],
  repartitionSinkTopics: [],
  repartitionSourceTopics: [],
  copartitionGroups: [],
}

/** Subtopology 0 reads `in` and writes `again`. Subtopology 1 reads that, and has a store. */
export const TOPOLOGY: Topology = {
  epoch: 0,
  subtopologies: [
    { ...blank, subtopologyId: '0', sourceTopics: ['in'], repartitionSinkTopics: ['again'] },
    {
      ...blank,
      subtopologyId: '1',
      repartitionSourceTopics: [internal('again')],
      stateChangelogTopics: [internal('store')],
    },
  ],
}

/** Without delays, and with all topics of {@link TOPOLOGY}, unless the arguments say otherwise. */
export function clusterOf(
  settings: Readonly<Record<string, string>> = {},
  topics: Readonly<Record<string, number>> = { in: 2, again: 2, store: 2 },
): Cluster {
  const prompt = {
    'group.streams.initial.rebalance.delay.ms': '0',
    'group.streams.assignment.interval.ms': '0',
  }
  return new Cluster({ ...prompt, ...settings }, topics)
}

/** Active tasks, and after a slash the standbys: `0_0 1_0/1_1`. */
export function wordsOf({ active, standby }: Roles): string {
  const words = (tasks: Tasks): string =>
    [...tasks]
      .flatMap(([id, partitions]) => partitions.map((index) => `${id}_${index}`))
      .sort()
      .join(' ')
  return `${words(active)}/${words(standby)}`
}

export function owning(words: string) {
  const [activeTasks = [], standbyTasks = []] = words.split('/').map((part) =>
    Array.from(part.matchAll(/(\w+)_(\d+)/g), ([, subtopologyId = '', index]) => ({
      subtopologyId,
      partitions: [Number(index)],
    })),
  )
  return { activeTasks, standbyTasks, warmupTasks: [] }
}

export function tasksIn({ activeTasks, standbyTasks, warmupTasks }: HeartbeatAnswer): Roles | null {
  if (!activeTasks || !standbyTasks || !warmupTasks) return null
  return rolesOf({ activeTasks, standbyTasks, warmupTasks })
}

/** A record as its type and member, such as `22:a`. A minus makes a tombstone. */
export function wordOf({ key, value }: DraftRecord): string {
  const type = key.readInt16BE(0)
  const subject = [19, 21, 22].includes(type) ? `:${readSubjectKey(key).subject}` : ''
  return `${value === null ? '-' : ''}${type}${subject}`
}

export class Harness extends CoreHarness {
  readonly cluster: Cluster
  context: CallContext = { ...CONTEXT, apiVersion: 1 }
  /** The answer to the last heartbeat. */
  last = {} as HeartbeatAnswer
  #seenCount: number

  constructor(cluster = clusterOf(), log: readonly DraftRecord[] = []) {
    super(groupConfig(cluster), () => cluster.image.topics)
    this.cluster = cluster
    for (const record of log) this.append(record)
    this.tell((step) => this.machine.loaded(step))
    this.#seenCount = log.length
  }

  /** Another coordinator takes over. It must find the same group in these records. */
  moved(log: readonly DraftRecord[] = this.log): Harness {
    const other = new Harness(this.cluster, log)
    deepStrictEqual(other.#stored(), this.#stored())
    for (const timer of other.timers.values()) timer.atMs += this.nowMs - other.nowMs
    other.nowMs = this.nowMs
    return other
  }

  /** A replay after each step would make long tests slow. They call {@link checkReplay}. */
  override check(): void {
    this.machine.checkInvariants(this.state)
  }

  /** Checks that the log gives the present state, also when compacted, and that Apache Kafka can load it. */
  checkReplay(): void {
    this.moved()
    this.moved(compacted(this.log))
    checkOrder(this.log)
  }

  #stored(): unknown {
    const group = this.state.of(StreamsGroups).groups.get('g')
    if (group === undefined) return null
    const members = new Map(
      Array.from(group.members, ([id, { profile, current, target }]) => [
        id,
        { profile, current, target },
      ]),
    )
    return [group.epochs, group.basis, group.topology?.value, members]
  }

  get streams() {
    return present(this.state.of(StreamsGroups).groups.get('g'), 'There is a streams group')
  }

  /** The records since the last call. */
  written(): string {
    const words = this.log.slice(this.#seenCount).map(wordOf)
    this.#seenCount = this.log.length
    return words.join(' ')
  }

  /**
   * Sends a heartbeat. Returns `error 25`, or the epoch, any tasks and any statuses: `3`,
   * `3 [0_0/1_1]`, `3 status 1`.
   */
  beat(
    memberId: string,
    memberEpoch: number,
    owned: string | null = null,
    fields: Partial<Heartbeat> = {},
  ): string {
    const call = { ...BARE, memberId, memberEpoch, ...(owned !== null && owning(owned)), ...fields }
    const { context } = this
    const answer = (checkForm(call) ??
      this.answer(
        this.ask<HeartbeatAnswer>((step, id) => onHeartbeat(step, { id, call, context })),
      )) as HeartbeatAnswer | { failedWith: number }
    if ('failedWith' in answer) return `error ${answer.failedWith}`
    this.last = answer
    if (answer.errorCode !== 0) return `error ${answer.errorCode}`
    const tasks = tasksIn(answer)
    const statuses = (answer.status ?? []).map(({ statusCode }) => ` status ${statusCode}`)
    return `${answer.memberEpoch}${tasks ? ` [${wordsOf(tasks)}]` : ''}${statuses.join('')}`
  }

  /** The member has a process of its own, unless `fields` names one. */
  enter(memberId: string, fields: Partial<Heartbeat> = {}): string {
    const first = { rebalanceTimeoutMs: 10_000, topology: TOPOLOGY, processId: `of ${memberId}` }
    return this.beat(memberId, 0, '', { ...first, ...fields })
  }

  /** Lets all members do as they are told, until they have their targets. Returns their tasks. */
  settle(): Record<string, string> {
    const { members } = this.streams
    for (let round = 0; round < 4; round++) {
      for (const { memberId, current } of members.values()) {
        if (current.epoch > 0) this.beat(memberId, current.epoch, wordsOf(current.assigned))
      }
    }
    return Object.fromEntries(Array.from(members, ([id, it]) => [id, wordsOf(it.current.assigned)]))
  }

  /** Writes a target that the assignor would not compute, with the next epoch. */
  setTargets(targets: Readonly<Record<string, string>>): void {
    this.tell((step) => {
      const epoch = raiseGroupEpoch(step, this.streams, this.streams.basis)
      for (const [memberId, words] of Object.entries(targets)) {
        step.append(targetRecord('g', memberId, rolesOf(owning(words))))
      }
      step.append(targetEpochRecord('g', epoch, step.nowMs))
    })
  }

  described() {
    const request = this.ask((step, id) => step.answer(id, describeStreamsGroup(step, 'g')))
    return this.answer(request) as ReturnType<typeof describeStreamsGroup>
  }
}

const BARE: Heartbeat = {
  groupId: 'g',
  memberId: 'a',
  memberEpoch: 0,
  endpointInformationEpoch: -1,
  instanceId: null,
  rackId: null,
  rebalanceTimeoutMs: -1,
  topology: null,
  activeTasks: null,
  standbyTasks: null,
  warmupTasks: null,
  processId: null,
  userEndpoint: null,
  clientTags: null,
  taskOffsets: null,
  taskEndOffsets: null,
  shutdownApplication: false,
}

/** What two rounds of compaction leave: the last record of each key, unless it is a tombstone. */
export function compacted(log: readonly DraftRecord[]): DraftRecord[] {
  const last = new Map(log.map(({ key }, index) => [key.toString('hex'), index]))
  return log.filter(({ key, value }, index) => value && last.get(key.toString('hex')) === index)
}

/** What makes Apache Kafka's replay fail (GroupMetadataManager, `replay`). */
function checkOrder(log: readonly DraftRecord[]): void {
  const live = new Set<string>()
  const has = (pattern: RegExp): boolean => [...live].some((word) => pattern.test(word))
  for (const word of log.map(wordOf)) {
    if (word.startsWith('-')) live.delete(word.slice(1))
    else if (word !== '1') live.add(word)
    assert(!live.has('2') || live.size === 1, `With ${word} the id has two kinds of group`)
    assert(word !== '-17' || !has(/^(19|20|21|22)/), 'A group goes before its parts')
    assert(word !== '-20' || !has(/^21/), 'A target goes before those of its members')
    const member = /^-19(.*)/.exec(word)?.[1]
    assert(!live.has(`21${member}`) && !live.has(`22${member}`), `${word} comes too early`)
  }
}
