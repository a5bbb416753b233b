/** The group machine with real metadata, and the requests of members of both protocols. */
import { deepStrictEqual } from 'node:assert/strict'
import { assert, present } from '#foundation/base'
import { readSubjectKey } from '#kafka/coordinator-records'
import type { DraftRecord } from '#kafka/coordinator-records'
import {
  ConsumerProtocolAssignment,
  ConsumerProtocolSubscription,
  readConsumerProtocol,
  writeConsumerProtocol,
} from '#kafka/protocol'
import type { Assignment } from '../assignment/assignment.ts'
import { Cluster } from '../cluster.fixture.ts'
import { groupConfig } from '../config.ts'
import type { CallContext } from '../kind.ts'
import { CONTEXT, CoreHarness } from '../machine.fixture.ts'
import type { JoinOptions } from '../machine.fixture.ts'
import { describeConsumerGroup } from './describe.ts'
import { onHeartbeat } from './heartbeat.ts'
import type { HeartbeatAnswer } from './heartbeat.ts'
import { ConsumerGroups } from './stored.ts'
import { checkForm } from './validation.ts'
import type { Heartbeat } from './validation.ts'

/** Partitions as sorted words: `t0 t1 u0`. Topic names must not end with a digit. */
export type Words = string

export function named(words: Words): Array<{ topic: string; partitions: number[] }> {
  return (words.match(/\S+/g) ?? []).map((word) => ({
    topic: word.replace(/\d+$/, ''),
    partitions: [Number(/\d+$/.exec(word)?.[0])],
  }))
}

export function classicAssignment(words: Words, userData: Buffer | null = null): Buffer {
  return writeConsumerProtocol(ConsumerProtocolAssignment, 3, {
    assignedPartitions: named(words),
    userData,
  })
}

export function wordsOfClassic(assignment: Uint8Array): Words {
  return (
    readConsumerProtocol(ConsumerProtocolAssignment, Buffer.from(assignment))?.assignedPartitions ??
    []
  )
    .flatMap(({ topic, partitions }) => partitions.map((index) => `${topic}${index}`))
    .sort()
    .join(' ')
}

/** The options of a classic consumer's JoinGroup. */
export function subscribing(
  topics: readonly string[],
  owned: Words = '',
  protocol = 'range',
): JoinOptions {
  const subscription = { topics, ownedPartitions: named(owned) }
  return {
    protocols: { [protocol]: writeConsumerProtocol(ConsumerProtocolSubscription, 3, subscription) },
  }
}

/** A record as its type and subject, such as `8:a`. A minus makes a tombstone. */
export function wordOf({ key, value }: DraftRecord): string {
  const type = key.readInt16BE(0)
  const subject = [5, 7, 8, 16].includes(type) ? `:${readSubjectKey(key).subject}` : ''
  return `${value === null ? '-' : ''}${type}${subject}`
}

/** All requests are for the group 'g'. */
export class Harness extends CoreHarness {
  readonly cluster: Cluster
  context: CallContext = { ...CONTEXT, apiVersion: 1 }
  readonly #loadedCount: number
  #seenCount: number

  constructor(cluster = new Cluster(), log: readonly DraftRecord[] = []) {
    super(groupConfig(cluster), () => cluster.image.topics)
    this.cluster = cluster
    for (const record of log) this.append(record)
    this.tell((step) => this.machine.loaded(step))
    this.#loadedCount = this.#seenCount = log.length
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

  /** Checks that the log gives the present state, and that Apache Kafka can load what this one wrote. */
  checkReplay(): void {
    this.moved()
    checkOrder(this.log, this.#loadedCount)
  }

  #stored(): unknown {
    const group = this.state.of(ConsumerGroups).groups.get('g')
    if (group === undefined) return null
    const members = new Map(
      [...group.members].map(([id, { profile, current, target }]) => [
        id,
        { profile, current, target },
      ]),
    )
    return [group.epochs, group.matches, members]
  }

  get consumers() {
    return present(this.state.of(ConsumerGroups).groups.get('g'), 'There is a consumer group')
  }

  /** The records since the last call. */
  written(): string {
    const words = this.log.slice(this.#seenCount).map(wordOf)
    this.#seenCount = this.log.length
    return words.join(' ')
  }

  send(memberId: string, memberEpoch: number, fields: Partial<Heartbeat> = {}): HeartbeatAnswer {
    const call = heartbeatOf({ memberId, memberEpoch, ...fields })
    const { context } = this
    const refused = checkForm(call, context.apiVersion, groupConfig(this.cluster))
    if (refused !== null) return { ...refused, memberEpoch: 0, heartbeatIntervalMs: 0 }
    const request = this.ask<HeartbeatAnswer>((step, id) =>
      onHeartbeat(step, { id, call, context }),
    )
    const answer = this.answer(request) as HeartbeatAnswer | { failedWith: number }
    return 'failedWith' in answer
      ? { errorCode: answer.failedWith, memberEpoch: 0, heartbeatIntervalMs: 0 }
      : answer
  }

  /** Sends a heartbeat. Returns `error 25`, or the epoch and then any assignment: `3`, `3 [t0 t1]`. */
  beat(
    memberId: string,
    memberEpoch: number,
    owned: Words | null = null,
    fields: Partial<Heartbeat> = {},
  ): string {
    const topicPartitions =
      owned === null
        ? null
        : named(owned).map(({ topic, partitions }) => ({
            topicId: this.cluster.idOf(topic),
            partitions,
          }))
    const {
      errorCode,
      memberEpoch: epoch,
      assignment,
    } = this.send(memberId, memberEpoch, { topicPartitions, ...fields })
    if (errorCode !== 0) return `error ${errorCode}`
    return assignment
      ? `${epoch} [${this.cluster.wordsOf(assignment.topicPartitions)}]`
      : String(epoch)
  }

  enter(memberId: string, fields: Partial<Heartbeat> = {}): string {
    return this.beat(memberId, 0, '', {
      rebalanceTimeoutMs: 10_000,
      subscribedTopicNames: ['t'],
      ...fields,
    })
  }

  /** Lets all members of the new protocol do as they are told, until they have their targets. */
  settle(): void {
    this.advance(1_000)
    for (let round = 0; round < 4; round++) {
      for (const { memberId, current, profile } of this.consumers.members.values()) {
        if (profile.classic === null && current.epoch > 0)
          this.beat(memberId, current.epoch, this.words(current.assigned))
      }
    }
  }

  words(assignment: Assignment): Words {
    return this.cluster.wordsOf(
      Array.from(assignment, ([topicId, partitions]) => ({ topicId, partitions })),
    )
  }

  described() {
    const request = this.ask((step, id) => step.answer(id, describeConsumerGroup(step, 'g')))
    return this.answer(request) as ReturnType<typeof describeConsumerGroup>
  }
}

export function heartbeatOf(fields: Partial<Heartbeat>): Heartbeat {
  return {
    groupId: 'g',
    memberId: 'a',
    memberEpoch: 0,
    instanceId: null,
    rackId: null,
    rebalanceTimeoutMs: -1,
    subscribedTopicNames: null,
    subscribedTopicRegex: null,
    serverAssignor: null,
    topicPartitions: null,
    ...fields,
  }
}

/** What makes Apache Kafka's replay fail (GroupMetadataManager, `replay`). */
function checkOrder(log: readonly DraftRecord[], from: number): void {
  const live = new Set<string>()
  const has = (pattern: RegExp): boolean => [...live].some((word) => pattern.test(word))
  for (const [index, word] of log.map(wordOf).entries()) {
    if (word.startsWith('-')) live.delete(word.slice(1))
    else if (word !== '1') live.add(word)
    if (index < from) continue
    assert(!live.has('2') || live.size === 1, `With ${word} the id has two kinds of group`)
    assert(word !== '-3' || live.size === 0, 'A group goes before its parts')
    assert(word !== '-6' || !has(/^7/), 'A target goes before those of its members')
    const member = /^-5(.*)/.exec(word)?.[1]
    assert(!live.has(`7${member}`) && !live.has(`8${member}`), `${word} comes too early`)
  }
}
