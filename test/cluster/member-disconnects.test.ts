/** What a group does when the process of a member is killed, which only closes its connection. */
import { describe, expect, it } from 'vitest'
import {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
  errorName,
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { Queue } from '../protocol/queue.fixture.ts'

type Kind = 'consumer' | 'share'
interface Profile {
  readonly rebalanceTimeoutMs?: number
  readonly instanceId?: string
}

const PARTITION_COUNT = 4
const LAYOUT = {
  jobs: Array.from({ length: PARTITION_COUNT }, () => [1]),
  coordinatesAll: true,
  settings: { 'offsets.topic.num.partitions': '1' },
}

class Member {
  connection: NodeConnection | null = null
  readonly #queue: Queue
  readonly #kind: Kind
  readonly #id: string
  readonly #profile: Profile
  #epoch = 0
  #intervalMs = 0
  #owned: Array<{ topicId: string; partitions: readonly number[] }> = []

  constructor(queue: Queue, kind: Kind, id: string, profile: Profile = {}) {
    this.#queue = queue
    this.#kind = kind
    this.#id = id
    this.#profile = profile
  }

  /** Resolves with the name of the error. Connects if it has to. */
  async beat(): Promise<string> {
    if (this.connection?.isClosed !== false) this.connection = await this.#queue.admin()
    const call = {
      groupId: 'g',
      memberId: this.#id,
      memberEpoch: this.#epoch,
      subscribedTopicNames: ['jobs'],
    }
    const answer = await (this.#kind === 'share'
      ? this.connection.send(ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse, call)
      : this.connection.send(ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, {
          ...call,
          rebalanceTimeoutMs: 2_500,
          topicPartitions: this.#owned,
          ...this.#profile,
        }))
    this.#epoch = answer.memberEpoch
    this.#intervalMs = answer.heartbeatIntervalMs
    this.#owned = [...(answer.assignment?.topicPartitions ?? this.#owned)]
    return errorName(answer.errorCode)
  }

  /** Sends heartbeats when it is told to. Resolves with the time until it had all partitions. */
  async takeAll(): Promise<number> {
    const { clock } = this.#queue.io
    const beganMs = clock.monotonicMs()
    for (;;) {
      expect(await this.beat()).toBe('NONE')
      if (this.#owned[0]?.partitions.length === PARTITION_COUNT)
        return clock.monotonicMs() - beganMs
      await this.#queue.sleep(this.#intervalMs)
    }
  }
}

describe.each(['consumer', 'share'] as const)('a %s group', (kind) => {
  it("gives a killed member's partitions to its successor within four seconds", () =>
    Queue.play(async (queue) => {
      const killed = new Member(queue, kind, 'killed')
      await killed.takeAll()
      killed.connection?.close()
      expect(await new Member(queue, kind, 'successor').takeAll()).toBeLessThan(4_000)
    }, LAYOUT))

  it('does so too if the coordinator was killed with the member', () =>
    Queue.play(async (queue) => {
      await new Member(queue, kind, 'killed').takeAll()
      queue.node(1).kill()
      await queue.restart(1)
      expect(await new Member(queue, kind, 'successor').takeAll()).toBeLessThan(4_000)
    }, LAYOUT))

  it('keeps a member that goes on with a new connection, whenever the old one closes', () =>
    Queue.play(async (queue) => {
      const member = new Member(queue, kind, 'member')
      await member.takeAll()
      member.connection?.close()
      await queue.sleep(1_500)
      expect(await member.beat()).toBe('NONE')
      const old = member.connection
      member.connection = null
      expect(await member.beat()).toBe('NONE')
      old?.close()
      await queue.sleep(30_000)
      expect(await member.beat()).toBe('NONE')
    }, LAYOUT))
})

it.each<[string, Profile]>([
  ['the usual rebalance timeout', { rebalanceTimeoutMs: 300_000 }],
  ['an instance id', { instanceId: 'static' }],
])('a disconnected consumer with %s keeps its whole session', (_, profile) =>
  Queue.play(async (queue) => {
    const member = new Member(queue, 'consumer', 'member', profile)
    await member.takeAll()
    member.connection?.close()
    await queue.sleep(44_000)
    expect(await member.beat()).toBe('NONE')
  }, LAYOUT),
)
