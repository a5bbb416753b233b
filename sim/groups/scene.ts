/** What all clients of a run of the groups profile share. */
import type { Prng, TopicPartition, Uuid } from '#foundation/base'
import type { Message } from '#kafka/codec'
import type { SendOptions } from '#kafka/rpc'
import { timingOf } from '#broker/liveness'
import type { Reply, SimClient } from '../client.ts'
import { ClusterScene } from '../cluster/scene.ts'
import { Router } from '../cluster/transactions/router.ts'
import { clientOf } from '../cluster/workload.ts'
import type { GroupsProfile } from './profile.ts'

export const CONSUMER_GROUP = 'billing'
export const SHARE_GROUP = 'workers'
export const STREAMS_GROUP = 'counter'
/** The consumer group's topics. The last one is created while the members run. */
export const ORDERS = ['orders', 'orders-2', 'orders-3'] as const
/** The streams group's source topic. */
export const WORDS = 'words'
export const JOBS = 'jobs'
export const DEAD_LETTERS = 'dlq.jobs'
export const REQUEST_MS = 5_000

export type Api<Request, Answer> = readonly [Message<unknown, Request>, Message<Answer, unknown>]

/** A partition as one string, for sets and maps. */
export function keyOf({ topic, partition }: TopicPartition): string {
  return `${topic}:${partition}`
}

export function partitionOf(key: string): TopicPartition {
  const [topic = '', index] = key.split(':')
  return { topic, partition: Number(index) }
}

/** Groups keys by topic, as requests list them. */
export function byTopic(keys: Iterable<string>): { topic: string; partitions: number[] }[] {
  const topics = Map.groupBy([...keys].map(partitionOf), ({ topic }) => topic)
  return [...topics].map(([topic, all]) => ({ topic, partitions: all.map((one) => one.partition) }))
}

export class Scene extends ClusterScene<GroupsProfile> {
  /** The topics, as far as their creation and growth were acknowledged. */
  readonly topics = new Map<string, { readonly id: Uuid; partitionCount: number }>()
  /** The faults have ended, and all clients behave well. */
  isCalm = false
  /** Called whenever a client gets an answer. */
  onAnswered: (nodeId: number) => void = () => {}
  readonly #machine = this.world.machine('groups')

  /** A new client, with connections of its own. */
  caller(name: string): Caller {
    const client = clientOf(this.#machine.process(name), REQUEST_MS)
    client.onAnswered = (nodeId) => this.onAnswered(nodeId)
    return new Caller(this, client, this.world.prng(name))
  }

  idOf(topic: string): Uuid {
    const id = this.topics.get(topic)?.id
    if (id === undefined) throw new Error(`Cannot name ${topic} by id: it does not exist yet`)
    return id
  }

  nameOf(topicId: Uuid): string | undefined {
    return [...this.topics].find(([, { id }]) => id === topicId)?.[0]
  }

  partitionsOf(topic: string): TopicPartition[] {
    const length = this.topics.get(topic)?.partitionCount ?? 0
    return Array.from({ length }, (_, partition) => ({ topic, partition }))
  }

  /**
   * The state of the shard that coordinates the group, to be compared by identity: each loading
   * makes a new one. Null if no node has it, or any node is loading it.
   */
  loadedShardOf(groupId: string): object | null {
    const all = this.cluster.nodes.flatMap(({ running }) => running?.parts.membership.groups ?? [])
    if (all.some((groups) => groups.isLoading(groupId))) return null
    return all.flatMap((groups) => groups.shardStateIfConfirmedLeader(groupId) ?? [])[0] ?? null
  }

  /**
   * From when a member may count its session, if a request of `askedMs` is accepted now. A node that
   * an operator's election has replaced answers until its lease ends, while its successor's timers run.
   */
  sessionStartMs(groupId: string, askedMs: number): number {
    const leasesMs = this.cluster.nodes.flatMap(({ running }) =>
      running?.parts.membership.groups?.shardStateIfConfirmedLeader(groupId)
        ? timingOf(running.metadata.settings).leaseMs
        : [],
    )
    return leasesMs.length > 1 ? askedMs - Math.max(...leasesMs) : askedMs
  }
}

/** A client that can also send a request just once, and that misbehaves until the faults end. */
export class Caller extends Router {
  readonly scene: Scene
  readonly prng: Prng

  constructor(scene: Scene, client: SimClient, prng: Prng) {
    super(
      client,
      scene.profile.nodes.map(({ id }) => id),
    )
    this.scene = scene
    this.prng = prng
  }

  get nowMs(): number {
    return this.scene.world.nowMs
  }

  /** True with this chance, and never after the faults have ended. */
  dares(chance: number): boolean {
    return !this.scene.isCalm && this.prng.chance(chance)
  }

  /** Sends one request to the leader of a partition. */
  async ask<Q, A>(
    to: TopicPartition,
    api: Api<Q, A>,
    request: NoInfer<Q>,
    options?: SendOptions,
  ): Promise<Reply<A>> {
    if (this.leaderOf(to).leaderId < 0) await this.refresh(to)
    const { leaderId } = this.leaderOf(to)
    if (leaderId < 0) return { kind: 'notSent' }
    return this.client.send(leaderId, ...api, request, options)
  }

  /** After a request has failed: waits, and looks for the leaders again. */
  async backOff(): Promise<void> {
    await this.pause(100, 400)
    await this.refresh()
  }

  pause(fromMs: number, toMs = fromMs): Promise<void> {
    return this.client.sleep(this.prng.int(fromMs, toMs))
  }

  /** Names the partitions of an answer. Waits if one is of a topic whose creation is under way. */
  async keysOf(topics: readonly { topicId: Uuid; partitions: readonly number[] }[]) {
    const { scene } = this
    while (topics.some(({ topicId }) => scene.nameOf(topicId) === undefined)) await this.pause(100)
    return new Set(
      topics.flatMap(({ topicId, partitions }) =>
        partitions.map((partition) => keyOf({ topic: scene.nameOf(topicId) ?? '', partition })),
      ),
    )
  }

  note(text: string): void {
    this.scene.world.note(`${this.client.process.name}: ${text}`)
  }
}
