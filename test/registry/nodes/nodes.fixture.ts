/** Simulated nodes with a registry. Call all of this within `world.run`. */
import { expect } from 'vitest'
import { present } from '#foundation/base'
import { SCHEMAS_TOPIC } from '#kafka/metadata'
import * as kafka from '#kafka/protocol'
import { buildBatch, offsetEndOf, readRecords, wholeBatches } from '#kafka/records'
import { ClusterClient } from '#client'
import { plainRequest } from '../../../src/foundation/io/plain-http.fixture.ts'
import type { Sender } from '../../../src/foundation/io/plain-http.fixture.ts'
import { CLUSTER_ID, sourceOf, TestWorld } from '../../harness/test-world.ts'
import type { Settings, SimulatedNode } from '../../harness/test-world.ts'

// Simulated time would pass while a node imports these.
await import('#kafka/schemas/avro')
await import('#broker/registry')
await import('../../../src/broker/registry/inspection/inspector.ts')

export const REGISTRY = { 'schema.registry.listener': '127.0.0.1:8081' }
export const SMALL_DISK = { 'log.flush.journal.bytes': '0', 'log.dir.reserve.bytes': '0' }
export const COMPACTING = {
  'log.roll.ms': '300',
  'log.cleaner.backoff.ms': '200',
  'log.cleaner.min.cleanable.ratio': '0.01',
  'log.cleaner.delete.retention.ms': '1000',
  'log.cleaner.dedupe.buffer.size': '2097152',
}
/** The topic as an operator would create it. */
export const SOUND = { 'cleanup.policy': 'compact', 'flush.before.ack': 'true' }

/** A key and a value. An object stands for its JSON. */
export type Entry = readonly [key: string | object, value: string | object | null]

/** The body for an Avro type that no other name gives. */
export function named(name: string): { schema: string } {
  return { schema: JSON.stringify({ type: 'fixed', name, size: 1 }) }
}

/** Resolves with the status, a space and the body. */
export async function send(node: SimulatedNode, route: string, body?: object, sender?: Sender) {
  const handle = await present(node.openRegistry, `Node ${node.id} has a registry`)()
  const response = await handle(plainRequest(route, body, sender))
  return `${response.status} ${response.body.toString()}`
}

export async function ask<T>(...request: Parameters<typeof send>): Promise<T> {
  const response = await send(...request)
  expect(response, request[1]).toMatch(/^200 /)
  return JSON.parse(response.slice(4)) as T
}

/** Registers {@link named} under a subject of the same name. Resolves with its id. */
export async function register(node: SimulatedNode, name: string): Promise<number> {
  return (await ask<{ id: number }>(node, `POST /subjects/${name}/versions`, named(name))).id
}

/** The name of the schema, or null if the node knows no such id. */
export async function nameOf(node: SimulatedNode, id: number): Promise<string | null> {
  const response = await send(node, `GET /schemas/ids/${id}/schema`)
  if (response.includes('"error_code":40403')) return null
  expect(response).toMatch(/^200 /)
  return (JSON.parse(response.slice(4)) as { name: string }).name
}

export async function erase(node: SimulatedNode, subject: string): Promise<void> {
  await ask(node, `DELETE /subjects/${subject}`)
  await ask(node, `DELETE /subjects/${subject}?permanent=true`)
}

/** Node 1 is the controller, and all are brokers. */
export class RegistryWorld extends TestWorld {
  readonly client = new ClusterClient(
    { ...this.io, fetchJson: () => Promise.reject(new Error('There is no HTTP')) },
    [{ host: 'm1', port: 9092 }],
    30_000,
    'test',
  )
  readonly #settings: Settings

  constructor(settings: Settings = {}) {
    super()
    this.#settings = settings
  }

  /** Kills the node first if it runs. */
  async start(id = 1): Promise<SimulatedNode> {
    const node = this.node(id)
    const source = sourceOf({
      ...REGISTRY,
      ...SMALL_DISK,
      'node.id': String(id),
      'process.roles': id === 1 ? 'broker,controller' : 'broker',
      'controller.quorum.voters': '1@m1:9093',
      'controller.listener.names': 'CONTROLLER',
      listeners: `PLAINTEXT://m${id}:9092${id === 1 ? ',CONTROLLER://m1:9093' : ''}`,
      'offsets.topic.replication.factor': '1',
      ...this.#settings,
    })
    node.kill()
    await node.launch({ ...source, clusterId: CLUSTER_ID })
    return node
  }

  startThree() {
    return Promise.all([this.start(1), this.start(2), this.start(3)])
  }

  /** As node 1 knows it. -1: none. */
  leaderOf(topic = SCHEMAS_TOPIC): number {
    return this.node(1).running.metadata.image.topics.byName(topic)?.partitions[0]?.leader ?? -1
  }

  /** As any Kafka client does, in one batch. */
  async write(entries: readonly Entry[], name = SCHEMAS_TOPIC): Promise<void> {
    const bytesOf = (it: string | object) =>
      Buffer.from(typeof it === 'string' ? it : JSON.stringify(it))
    const records = buildBatch(
      entries.map(([key, value]) => ({
        key: bytesOf(key),
        value: value === null ? null : bytesOf(value),
      })),
      { timestampMs: this.node(1).io.clock.wallMs() },
    )
    await this.until(() => this.leaderOf(name) >= 0)
    const leader = await this.connectTo(this.leaderOf(name))
    const topicData = [{ name, partitionData: [{ index: 0, records }] }]
    const request = { acks: -1, timeoutMs: 10_000, topicData }
    const { responses } = await leader.send(kafka.ProduceRequest, kafka.ProduceResponse, request, {
      versionMax: 12,
    })
    leader.close()
    expect(responses[0]?.partitionResponses[0]?.errorCode).toBe(0)
  }

  /** Each record as its key, a space and its value. */
  async read(topic = SCHEMAS_TOPIC, nodeId = this.leaderOf(topic)): Promise<string[]> {
    const leader = await this.connectTo(nodeId)
    const lines: string[] = []
    for (let fetchOffset = 0; ;) {
      const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1 << 20 }]
      const request = { maxWaitMs: 0, minBytes: 0, topics: [{ topic, partitions }] }
      const { responses } = await leader.send(kafka.FetchRequest, kafka.FetchResponse, request, {
        versionMax: 12,
      })
      const { errorCode, records } = present(responses[0]?.partitions[0], 'It answers')
      expect(errorCode).toBe(0)
      if (!records?.length) break
      for (const header of wholeBatches(records)) {
        for (const { key, value } of readRecords(records, header)) {
          lines.push(`${String(key)} ${String(value)}`)
        }
        fetchOffset = offsetEndOf(header)
      }
    }
    leader.close()
    return lines
  }

  /** Waits until the cleaner has removed the subject's tombstones. It needs {@link COMPACTING}. */
  async forget(subject: string): Promise<void> {
    const isTombstone = (line: string) => line.includes(`"${subject}"`) && line.endsWith(' null')
    do {
      await this.sleep(400)
      // The cleaner leaves the newest segment alone.
      await this.write([[{ keytype: 'NOOP', magic: 0 }, '']])
    } while ((await this.read()).some(isTombstone))
  }
}
