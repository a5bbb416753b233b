/** A simulated cluster without random faults, for tests that script their own. */
import { present } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { Trace, World } from '#foundation/simulated'
import type { Machine, VolumeOptions } from '#foundation/simulated'
import type { Message } from '#kafka/codec'
import { Cluster } from '../cluster.ts'
import type { ClusterNode } from '../cluster.ts'
import { calmCluster, withDefaultTimeouts } from '../profile.ts'
import { clientOf } from '../workload.ts'
import { PARTITIONS, TOPIC } from './plan.ts'
import { TransactionalProducer } from './producer.ts'
import type { Protocol } from './producer.ts'
import { createTopic, endOffset, expectOneOf, readCommitted } from './requests.ts'
import { Router } from './router.ts'

export interface SceneOptions {
  /** Default 1. */
  readonly nodes?: number
  /** Default 1. */
  readonly seed?: number
  readonly trace?: Trace
  readonly properties?: Readonly<Record<string, string>>
  /** No timeout is set, not even by `properties`. Default: false. */
  readonly hasDefaultTimeouts?: boolean
  readonly disk?: VolumeOptions
  readonly topicConfigs?: Readonly<Record<string, string>>
}

/** Starts the cluster, creates {@link TOPIC}, and runs the script in virtual time. */
export function play(
  options: SceneOptions,
  script: (scene: Scene) => Promise<void>,
): Promise<void> {
  return new Scene(options).play(script)
}

export class Scene {
  readonly world: World
  readonly cluster: Cluster
  readonly router: Router
  readonly #machine: Machine
  readonly #options: SceneOptions

  constructor(options: SceneOptions) {
    const { nodes = 1, seed = 1, trace = Trace.none, properties = {}, hasDefaultTimeouts } = options
    this.#options = options
    this.world = new World({ seed, trace })
    this.#machine = this.world.machine('clients')
    const plan = calmCluster(nodes, properties)
    const planned = hasDefaultTimeouts === true ? withDefaultTimeouts(plan.nodes) : plan.nodes
    this.cluster = new Cluster(this.world, { nodes: planned, disk: options.disk ?? plan.disk })
    this.router = this.newRouter()
  }

  /** See {@link play}. */
  play(script: (scene: Scene) => Promise<void>): Promise<void> {
    const whole = async (): Promise<void> => {
      await this.cluster.format()
      this.cluster.start()
      while (!this.cluster.isUp) await this.sleep(100)
      await createTopic(this.router, TOPIC, PARTITIONS.length, this.#options.topicConfigs ?? {})
      await script(this)
    }
    return this.world.settle(whole(), { forMs: 20 * 60_000 })
  }

  /** A client with its own connections. */
  newRouter(): Router {
    return new Router(
      clientOf(this.#machine.process('client')),
      this.cluster.nodes.map(({ id }) => id),
    )
  }

  async producer(
    id: string,
    protocol: Protocol,
    timeoutMs?: number,
  ): Promise<TransactionalProducer> {
    const producer = new TransactionalProducer(this.router, id, protocol)
    expectOneOf('InitProducerId', await producer.init(timeoutMs))
    return producer
  }

  /** Sends one request to node 1. */
  async ask<Q, A>(
    request: Message<unknown, Q>,
    response: Message<A, unknown>,
    draft: Q,
  ): Promise<A> {
    const reply = await this.router.client.send(1, request, response, draft)
    if (reply.kind !== 'answer') throw new Error(`${request.name} got no answer`)
    return reply.answer
  }

  /** Gives markers a second to arrive. Returns the committed values, then 'OPEN' if there is more. */
  async read(partition: TopicPartition): Promise<string[]> {
    await this.sleep(1_000)
    const end = await endOffset(this.router, partition, 'uncommitted')
    const { values, offsetEnd } = await readCommitted(this.router, partition)
    return offsetEnd < end ? [...values, 'OPEN'] : [...values]
  }

  leaderOf(partition: TopicPartition): ClusterNode {
    return present(
      this.cluster.node(this.router.leaderOf(partition).leaderId) ?? undefined,
      'the leader is known',
    )
  }

  async restart(how: 'stop' | 'kill' | 'powerCut'): Promise<void> {
    await Promise.all(this.cluster.nodes.map(async (node) => node[how]()))
    for (const node of this.cluster.nodes) node.start()
  }

  sleep(delayMs: number): Promise<void> {
    return this.router.client.sleep(delayMs)
  }
}
