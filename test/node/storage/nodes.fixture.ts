/** Whole nodes in the simulator, for tests that change their disks between two starts. */
import { present } from '#foundation/base'
import type { VolumeOptions } from '#foundation/simulated'
import { errorName, ProduceRequest, ProduceResponse } from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import type { NodeConnection } from '#kafka/rpc'
import { formatDirectories, planFormat } from '#broker/quorum'
import { createTopics, deleteTopics, electLeaders } from '#client/admin'
import { StartGivenUp } from '../../../src/app/node/start-node.ts'
import { readFormatNode } from '../../../src/app/node/storage/format-node.ts'
import { CLUSTER_ID, SimulatedNode, sourceOf, TestWorld } from '../../harness/test-world.ts'
import type { Settings } from '../../harness/test-world.ts'

const STORAGE_WARNING = /^(?:warn|error) ((?:log|quorum|replica)\..*)/s

/** A node without roles, which formats itself. */
export function standalone(settings: Settings = {}, disk: VolumeOptions = {}): TestNode {
  const all = { listeners: 'PLAINTEXT://m1:9092', ...settings }
  return new TestNode(new TestWorld(), 1, all, disk)
}

/** Formatted nodes with the ids 1, 2, …, one for each `process.roles`. */
export async function cluster<const Roles extends readonly string[]>(
  roles: Roles,
  settings: Settings = {},
  disks: readonly VolumeOptions[] = [],
): Promise<{ [Index in keyof Roles]: TestNode }> {
  const world = new TestWorld()
  const voters = roles.flatMap((role, i) =>
    role.includes('controller') ? `${i + 1}@m${i + 1}:9093` : [],
  )
  const nodes = roles.map((role, i) => {
    const listeners = role
      .replace('broker', `PLAINTEXT://m${i + 1}:9092`)
      .replace('controller', `CONTROLLER://m${i + 1}:9093`)
    const all = {
      'node.id': String(i + 1),
      'process.roles': role,
      'controller.quorum.voters': voters.join(','),
      'controller.listener.names': 'CONTROLLER',
      listeners,
      ...settings,
    }
    return new TestNode(world, i + 1, all, disks[i])
  })
  for (const node of nodes) await node.format()
  return nodes as { [Index in keyof Roles]: TestNode }
}

/** Each method lets simulated time pass until its work is done. */
export class TestNode extends SimulatedNode {
  readonly #world: TestWorld
  readonly #settings: Settings

  constructor(world: TestWorld, id: number, settings: Settings, disk: VolumeOptions = {}) {
    super(world, id, disk)
    this.#world = world
    this.#settings = { 'log.dirs': '/a', ...settings }
  }

  /** The warnings and errors about storage since the last start, as `event: message`. */
  get warnings(): string[] {
    return this.log.flatMap((line) => STORAGE_WARNING.exec(line)?.[1] ?? [])
  }

  /** As `highwater format --ignore-formatted`. */
  async format(changes: Settings = {}, releaseVersion: string | null = null): Promise<void> {
    const plan = planFormat(readFormatNode([this.#source(changes)]), {
      clusterId: CLUSTER_ID,
      standalone: false,
      noInitialControllers: false,
      initialControllers: null,
      ignoreFormatted: true,
      releaseVersion,
      features: [],
    })
    if (typeof plan === 'string') throw new Error(plan)
    await this.#settle(formatDirectories(this.io, plan))
  }

  /** Starts this node, and with it the peers that it needs for a quorum. */
  async start(changes: Settings = {}, peers: readonly TestNode[] = []): Promise<void> {
    const started = this.launch(this.#source(changes))
    await this.#settle(Promise.all([started, ...peers.map((it) => it.launch(it.#source()))]))
    await this.pass(1_000)
  }

  /** Begins a start, and lets no time pass. */
  async begin(): Promise<void> {
    void this.launch(this.#source())
    await this.#settle(Promise.resolve())
  }

  /** Stops the node in the middle of a start that waits for a quorum. */
  async startAndGiveUp(): Promise<void> {
    const givenUp = this.#world.sleep(5_000)
    await this.#settle(this.launch(this.#source(), givenUp)).catch((error: unknown) => {
      if (!(error instanceof StartGivenUp)) throw error
    })
    this.kill()
  }

  async stop(): Promise<void> {
    await this.#settle(this.running.stop())
    this.kill()
  }

  pass(forMs: number): Promise<void> {
    return this.machine.world.run({ forMs })
  }

  /** One partition for each list of replicas. */
  async create(name: string, ...assignments: readonly number[][]): Promise<void> {
    await this.ask((to) => createTopics(to, [{ name, assignments }]))
  }

  async delete(name: string): Promise<void> {
    await this.ask((to) => deleteTopics(to, [{ name }]))
  }

  async electUnclean(topic: string): Promise<void> {
    await this.ask((to) => electLeaders(to, 'unclean', [{ topic, partition: 0 }]))
  }

  /** The offset of the new record, or the name of the error. */
  async produce(name: string, index = 0): Promise<number | string> {
    const topicId = present(this.running.metadata.image.topics.byName(name), 'It exists').id
    const records = buildBatch([{ key: null, value: Buffer.from('x') }], {
      timestampMs: this.io.clock.wallMs(),
    })
    const topicData = [{ name, topicId, partitionData: [{ index, records }] }]
    const request = { transactionalId: null, acks: -1, timeoutMs: 10_000, topicData }
    const { responses } = await this.ask((to) => to.send(ProduceRequest, ProduceResponse, request))
    const { errorCode, baseOffset } = present(responses[0]?.partitionResponses[0], 'It answers')
    return errorCode === 0 ? baseOffset : errorName(errorCode)
  }

  /** Replaces the directory by one with these {@link files}. */
  restore(path: string, files: ReadonlyMap<string, Buffer>): void {
    this.disk.removeTree(path)
    for (const [name, bytes] of files) {
      this.disk.makeDirectory(`${path}/${name}`.replace(/\/[^/]+$/, ''))
      this.disk.writeFile(`${path}/${name}`, bytes)
    }
  }

  connect(): Promise<NodeConnection> {
    return this.#settle(this.#world.connectTo(this.id, { timeoutMs: 30_000 }))
  }

  /** Sends over a connection of its own. */
  async ask<T>(send: (connection: NodeConnection) => Promise<T>): Promise<T> {
    const connection = await this.connect()
    const answer = await this.#settle(send(connection))
    connection.close()
    await this.pass(200)
    return answer
  }

  #source(changes: Settings = {}) {
    return sourceOf({ ...this.#settings, ...changes })
  }

  #settle<T>(work: Promise<T>): Promise<T> {
    return this.#world.run(() => work, 120_000)
  }
}
