/** A running cluster with HTTP ports, and clients that do not share the console's code. */
import { join } from 'node:path'
import kafkajs from 'kafkajs'
import type { Admin, Kafka, Message, Producer } from 'kafkajs'
import type { Settings } from '../harness/broker.ts'
import { HighwaterCluster } from '../harness/cluster.ts'
import { freePorts, projectRoot, run } from '../harness/processes.ts'
import { eventually } from '../harness/suite.ts'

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
      retry: { retries: 10, initialRetryTime: 100, maxRetryTime: 2_000 },
    })
    this.admin = this.kafka.admin()
    this.#producer = this.kafka.producer({
      createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
    })
  }

  static async start(
    nodes: number,
    settingsOf: (id: number) => Settings = () => ({}),
  ): Promise<Site> {
    const ports = await freePorts(nodes)
    const cluster = await HighwaterCluster.create({
      nodes,
      settings: { 'offsets.topic.num.partitions': '3', 'group.initial.rebalance.delay.ms': '0' },
      settingsOf: (id) => ({ 'http.listener': `127.0.0.1:${ports[id - 1]}`, ...settingsOf(id) }),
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
    await eventually(`topic ${topic}`, () => this.admin.fetchTopicOffsets(topic))
  }

  async send(topic: string, messages: Message[]): Promise<void> {
    await this.#producer.send({ topic, messages })
  }

  /** Runs the command line, and returns what it printed. */
  async cli(...args: string[]): Promise<string> {
    const main = join(projectRoot, 'src', 'cli', 'main.ts')
    const { stdout, stderr } = await run(process.execPath, [
      main,
      ...args,
      '--bootstrap',
      this.cluster.bootstrap,
    ])
    return stdout || stderr
  }

  async json<T>(...args: string[]): Promise<T> {
    return JSON.parse(await this.cli(...args, '--format', 'json')) as T
  }

  /** Topic `orders` with 300 records, and group `billing` that has read 30 of them. */
  async fill(): Promise<void> {
    await this.create('orders', 3, { 'segment.bytes': '1048576' })
    await this.send('orders', orders(0, 300))
    await this.cli('group', 'reset-offsets', 'billing', '-t', 'orders', '--to', '10', '--execute')
  }

  async stop(): Promise<void> {
    await Promise.all([this.admin.disconnect(), this.#producer.disconnect()])
    await this.cluster.stop()
  }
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
  ['topics', 'segment.bytes=1048576'],
  ['replicas?topic=orders', 'has the record in memory'],
  ['messages?topic=orders&open=0-99', '"item": "buoy"'],
  ['produce?topic=orders', 'Add a header'],
  ['groups', /^270$/],
  ['group?group=billing', 'is 270 records behind'],
  ['nodes', 'broker, active controller'],
  ['segments?topic=orders&open=0', 'uncompressed'],
  ['settings', 'node 2: rack-2'],
  ['events', 'controller.active'],
]
