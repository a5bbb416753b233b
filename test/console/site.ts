/** A running cluster with HTTP ports. kafkajs writes its records, because it shares no code with the console. */
import kafkajs from 'kafkajs'
import type { Admin, Kafka, Message, Producer } from 'kafkajs'
import { checkError } from '#client'
import type { ClusterClient } from '#client'
import { askCoordinator } from '#client/admin'
import { commitOffsets, outsider, partitionsOf } from '#client/offsets'
import type { Settings } from '../harness/broker.ts'
import { highwater } from '../harness/cli.ts'
import { TestClient } from '../harness/client.ts'
import { HighwaterCluster } from '../harness/cluster.ts'
import { eventually } from '../harness/eventually.ts'
import { freePorts } from '../harness/processes.ts'

export class Site {
  readonly cluster: HighwaterCluster
  readonly kafka: Kafka
  readonly admin: Admin
  readonly #producer: Producer
  readonly #httpPorts: readonly number[]

  private constructor(cluster: HighwaterCluster, httpPorts: readonly number[]) {
    this.cluster = cluster
    this.#httpPorts = httpPorts
    this.kafka = new kafkajs.Kafka({
      clientId: 'shop',
      brokers: cluster.bootstrap.split(','),
      logLevel: kafkajs.logLevel.NOTHING,
      connectionTimeout: 60_000,
      retry: { retries: 30, initialRetryTime: 100, maxRetryTime: 2_000 },
    })
    this.admin = this.kafka.admin()
    this.#producer = this.kafka.producer({
      createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
    })
  }

  static async start(
    nodes: number,
    settingsOf: (id: number, planned: ReadonlyMap<string, string>) => Settings = () => ({}),
  ): Promise<Site> {
    // The nodes inherit it, as from `start --nodes`.
    process.env['HIGHWATER_START_AGAIN'] = 'highwater start --data cluster --again'
    const ports = await freePorts(nodes)
    const cluster = await HighwaterCluster.create({
      nodes,
      settings: {
        'transaction.state.log.num.partitions': '1',
        'share.coordinator.state.topic.num.partitions': '1',
        'offsets.topic.num.partitions': '3',
        'group.initial.rebalance.delay.ms': '0',
        // The members that checks add send no heartbeats.
        'group.consumer.session.timeout.ms': '3600000',
        'group.consumer.max.session.timeout.ms': '3600000',
      },
      settingsOf: (id, planned) => ({
        'http.listener': `127.0.0.1:${ports[id - 1]}`,
        ...settingsOf(id, planned),
      }),
    })
    await cluster.start()
    const site = new Site(cluster, ports)
    await Promise.all([site.admin.connect(), site.#producer.connect()])
    return site
  }

  origin(node = 1): string {
    return `http://127.0.0.1:${this.#httpPorts[node - 1]}`
  }

  /** @param layout the number of partitions, or the replicas of the only one */
  async create(
    topic: string,
    layout: number | number[] = 1,
    configs: Settings = {},
  ): Promise<void> {
    const shape =
      typeof layout === 'number'
        ? { numPartitions: layout }
        : { replicaAssignment: [{ partition: 0, replicas: layout }] }
    const configEntries = Object.entries(configs).map(([name, value]) => ({ name, value }))
    await this.admin.createTopics({
      topics: [{ topic, configEntries, ...shape }],
      waitForLeaders: false,
    })
    await this.waitForTopic(topic)
  }

  /** Waits until the leaders answer and every node knows the topic. Nodes learn of it one by one. */
  async waitForTopic(topic: string): Promise<void> {
    await eventually(`topic ${topic}`, () => this.admin.fetchTopicOffsets(topic))
    for (const { id, port } of this.cluster.nodes) {
      await eventually(`${topic} on node ${id}`, () => withClient(port, (it) => it.topic(topic)))
    }
  }

  /** See {@link commitAll}. */
  async commit(group: string, topic: string, offset: number): Promise<void> {
    await withClient(this.cluster.node(1).port, (it) => commitAll(it, group, topic, offset))
  }

  async send(topic: string, messages: Message[]): Promise<void> {
    await this.#producer.send({ topic, messages })
  }

  /** Runs the command line, and returns what it printed. */
  async cli(...args: string[]): Promise<string> {
    const { stdout, stderr } = await highwater([...args, '--bootstrap', this.cluster.bootstrap])
    return stdout || stderr
  }

  async json<T>(...args: string[]): Promise<T> {
    return JSON.parse(await this.cli(...args, '--format', 'json')) as T
  }

  /** Topic `orders` with 300 records, and group `billing` that has read 30 of them. */
  async fill(): Promise<void> {
    await this.create('orders', 3, { 'segment.bytes': '1048576' })
    await this.send('orders', orders(0, 300))
    await this.commit('billing', 'orders', 10)
  }

  async stop(): Promise<void> {
    await Promise.all([this.admin.disconnect(), this.#producer.disconnect()])
    await this.cluster.stop()
  }
}

/** Runs `work` with a client that asks the node on this port for metadata. kafkajs would choose any node. */
export async function withClient<T>(
  port: number,
  work: (client: ClusterClient) => Promise<T>,
): Promise<T> {
  const client = new TestClient(`127.0.0.1:${port}`)
  try {
    return await work(client)
  } finally {
    await client.close()
  }
}

/** Commits `offset` in every partition of the topic, for a group without members. */
export async function commitAll(
  client: ClusterClient,
  group: string,
  topic: string,
  offset: number,
): Promise<void> {
  const places = (await partitionsOf(client, [topic], null)).map((it) => ({ ...it, offset }))
  await askCoordinator(client, group, async (coordinator) => {
    for (const { errorCode } of await commitOffsets(coordinator, outsider(group), places))
      checkError(errorCode, 'commit')
  })
}

export function orders(first: number, count: number): Message[] {
  return Array.from({ length: count }, (_, index) => {
    const id = first + index
    const item = id === 7 ? 'zebra' : ['anchor', 'buoy', 'compass', 'rope'][id % 4]
    const value = `{"id":${9007199254740986n + BigInt(id)},"item":"${item}","count":${1 + (id % 5)}}`
    return { partition: id % 3, key: `order-${id}`, value, headers: { source: 'shop' } }
  })
}

/** The address of each panel, and a text that it shows on three nodes after {@link Site.fill}. */
export const PANELS: ReadonlyArray<readonly [view: string, shows: string | RegExp]> = [
  ['overview', 'rack-3'],
  ['walk', 'Node 3'],
  ['exposure', 'rack-3'],
  ['plug', '6 partitions would be offline'],
  ['topics', 'segment.bytes=1MiB'],
  ['manage?topic=orders', 'orders has 3 partitions with up to 300 records'],
  ['replicas?topic=orders', 'has the record in memory'],
  ['messages?topic=orders&open=0-99', '"item": "buoy"'],
  ['produce?topic=orders', 'Add a header'],
  ['groups', /^270$/],
  ['groups?topic=orders', 'with offsets in orders'],
  ['group?group=billing', 'is 270 records behind'],
  ['queues', 'No job queue found'],
  ['logs', 'No replicated log found'],
  ['nodes', 'broker, active controller'],
  ['node?node=1', 'Bytes out, per second'],
  ['segments?topic=orders&open=0', 'uncompressed'],
  ['transactions', 'open transactions'],
  ['users', 'No listener offers SCRAM'],
  ['settings', 'node 2: rack-2'],
  ['events', 'controller.active'],
]
