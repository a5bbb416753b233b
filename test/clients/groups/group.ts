/** One group under test: its members come and go on order, and its history is judged all along. */
import { setTimeout as sleep } from 'node:timers/promises'

import { ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse } from '#kafka/protocol'
import { checkError } from '#client'
import {
  alterConfigs,
  askCoordinator,
  committedOffsets,
  listGroups,
  type GroupSummary,
} from '#client/admin'
import type { Settings } from '../../harness/broker.ts'
import type { TestClient } from '../../harness/client.ts'
import { isLong } from '../../harness/depth.ts'
import { eventually } from '../../harness/eventually.ts'
import { nameMaker } from '../context.ts'
import { expect, expectEqual } from '../records.ts'
import { History } from './history.ts'
import type { Load } from './load.ts'
import type { Kind, MemberProgram } from './program.ts'

/** More than a session's 45 s, which the group waits for a member whose goodbye was lost. */
const PATIENCE_MS = 180_000
const name = nameMaker('groups')

/** Each step of a rebalance waits for a heartbeat. Only a long run takes the default of five seconds. */
export const heartbeatSettings: Settings = isLong
  ? {}
  : {
      'group.consumer.heartbeat.interval.ms': '1000',
      'group.consumer.min.heartbeat.interval.ms': '1000',
      'group.share.heartbeat.interval.ms': '1000',
      'group.share.min.heartbeat.interval.ms': '1000',
    }

/** A broker or a cluster. */
export interface Stage {
  readonly bootstrap: string
  readonly client: TestClient
}

export class Group {
  readonly id: string
  readonly kind: Kind
  readonly history = new History()
  /** Those that have joined and were not told to leave, the oldest first. */
  readonly members: string[] = []
  readonly #program: MemberProgram
  readonly #stage: Stage
  #joins = 0

  constructor(program: MemberProgram, stage: Stage, kind: Kind) {
    this.id = name(kind)
    this.kind = kind
    this.#program = program
    this.#stage = stage
  }

  async configure(settings: Settings): Promise<void> {
    const changes = Object.entries(settings).map(([key, value]) => ({ name: key, value }))
    await alterConfigs(this.#stage.client, { kind: 'group', name: this.id }, changes, false)
  }

  /** Returns the new member's name at once. */
  join(topic: string, settings: Settings = {}): string {
    this.#joins += 1
    const member = `${this.id}.${this.#joins}`
    const pairs = Object.entries(settings).map(([key, value]) => `${key}=${value}`)
    const words = [this.kind, this.#stage.bootstrap, this.id, topic, ...pairs]
    this.#program.join(member, words, (report) => this.history.add(report))
    this.members.push(member)
    return member
  }

  /** Closes a member, by default the oldest. */
  async leave(member = this.members[0] ?? ''): Promise<void> {
    this.members.splice(this.members.indexOf(member), 1)
    this.#program.leave(member)
    await this.until(`${member} has left`, () =>
      this.history.changes.some((it) => it.member === member && it.event === 'left'),
    )
  }

  async leaveAll(): Promise<void> {
    await Promise.all([...this.members].map((member) => this.leave(member)))
  }

  /** Waits until the members have equal parts of the partitions, and each reads new records. */
  async settle(load: Load): Promise<void> {
    const { history, members } = this
    if (this.kind === 'consumer') {
      const part = load.partitions.length / members.length
      await this.until(`each member has ${part} partitions`, () =>
        members.every((member) => history.partitionsOf(member).length === part),
      )
    }
    const before = new Map(history.readCounts)
    await this.until('each member reads', () =>
      members.every((it) => (history.readCounts.get(it) ?? 0) > (before.get(it) ?? 0)),
    )
    await this.catchUp(load)
  }

  /** Waits until every record that is acknowledged by now was read. */
  async catchUp(load: Load): Promise<void> {
    let unread = [...load.records]
    await this.until(
      () => `${unread.length} more records are read, such as ${unread[0]}`,
      () => (unread = this.history.unread(unread)).length === 0,
    )
  }

  /** Ends the group after its load has stopped. It must have read everything, and stored that. */
  async finish(load: Load): Promise<void> {
    await this.catchUp(load)
    await this.leaveAll()
    if (this.kind === 'share') {
      // An acceptance whose answer died with its node may have counted all the same.
      const { size } = this.history.done
      return expect('most acceptances are confirmed', size > load.records.length / 2, size)
    }
    const committed = await committedOffsets(this.#stage.client, this.id, null, {
      requireStable: true,
    })
    const offsets = committed.map(({ offset }) => offset)
    expectEqual('the committed offsets', offsets, load.ends)
  }

  /** Clients may fall back to the classic protocol without a word. */
  async expectType(type: Kind | 'classic'): Promise<void> {
    await eventually(`the type of ${this.id}`, async () => {
      expectEqual('the type', (await this.listed()).type.toLowerCase(), type)
      return true
    })
  }

  /** Of a consumer group. It rises with every rebalance. */
  epoch(): Promise<number | undefined> {
    return askCoordinator(this.#stage.client, this.id, async (node) => {
      const request = { groupIds: [this.id], includeAuthorizedOperations: false }
      const answer = await node.send(
        ConsumerGroupDescribeRequest,
        ConsumerGroupDescribeResponse,
        request,
      )
      for (const { errorCode } of answer.groups) checkError(errorCode, `describe ${this.id}`)
      return answer.groups[0]?.groupEpoch
    })
  }

  listed(): Promise<GroupSummary> {
    return eventually(`${this.id} in the list of groups`, async () =>
      (await listGroups(this.#stage.client)).find(({ group }) => group === this.id),
    )
  }

  /** Throws at the first violation, or when `holds` stays false. */
  async until(what: string | (() => string), holds: () => boolean): Promise<void> {
    const endMs = performance.now() + PATIENCE_MS
    const { violations } = this.history
    while (violations.length === 0 && !holds()) {
      if (performance.now() > endMs || !this.#program.child.running) {
        throw this.#failure(`gave up waiting until ${typeof what === 'string' ? what : what()}`)
      }
      await sleep(50)
    }
    if (violations.length > 0) throw this.#failure(violations.slice(0, 5).join('; '))
  }

  #failure(reason: string): Error {
    const changes = this.history.changes
      .slice(-20)
      .map(({ member, event, items }) => [member, event, ...items].join(' '))
    return new Error([reason, ...changes, this.#program.child.stderr.slice(-2500)].join('\n'))
  }
}
