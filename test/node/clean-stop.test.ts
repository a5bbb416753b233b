/** A producer learns of every batch that a node has stored before a clean stop. */
import { expect, test } from 'vitest'
import { present } from '#foundation/base'
import {
  CreateTopicsRequest,
  CreateTopicsResponse,
  errorName,
  FetchRequest,
  FetchResponse,
  ProduceRequest,
  ProduceResponse,
} from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { cluster, standalone } from './storage/nodes.fixture.ts'
import type { TestNode } from './storage/nodes.fixture.ts'

const BOTH = 'broker,controller'

function topicIdOn(node: TestNode) {
  return present(node.running.metadata.image.topics.byName('t'), 'The topic exists').id
}

/** Keeps five requests of one record in flight, each until it is refused or its connection closes. */
async function produceUntilRefused(node: TestNode): Promise<{ confirmed: number }> {
  const connection = await node.connect()
  const records = buildBatch([{ key: null, value: Buffer.from('x') }], {
    timestampMs: node.io.clock.wallMs(),
  })
  const topicData = [{ topicId: topicIdOn(node), partitionData: [{ index: 0, records }] }]
  const request = { acks: -1, timeoutMs: 30_000, topicData }
  const counts = { confirmed: 0 }
  const produce = async (): Promise<void> => {
    for (;;) {
      const { responses } = await connection.send(ProduceRequest, ProduceResponse, request)
      if (responses[0]?.partitionResponses[0]?.errorCode !== 0) return
      counts.confirmed += 1
    }
  }
  for (let count = 0; count < 5; count++) produce().catch(() => {})
  await node.pass(30)
  return counts
}

test('a single node confirms every batch that it has stored before it stops', async () => {
  const node = standalone()
  await node.start()
  await node.create('t', [1])
  expect(await node.produce('t')).toBe(0)
  const counts = await produceUntilRefused(node)
  await node.stop()
  await node.start()
  expect(counts.confirmed).toBeGreaterThan(0)
  expect(await node.produce('t')).toBe(1 + counts.confirmed)
})

test(
  'a leader confirms every batch that its successor has before it hands over',
  { tags: 'ci' },
  async () => {
    const [one, two, three] = await cluster([BOTH, BOTH, BOTH])
    await one.start({}, [two, three])
    await one.create('t', [1, 2, 3])
    expect(await one.produce('t')).toBe(0)
    const counts = await produceUntilRefused(one)
    // The handover would overtake the acknowledgement of a slow follower.
    const { network } = one.machine.world
    network.block(three.machine, one.machine, 9092)
    one.io.clock.after(200, () => network.heal())
    await one.pass(20)
    await one.stop()
    await two.pass(1_000)
    expect(counts.confirmed).toBeGreaterThan(0)
    expect(await two.produce('t')).toBe(1 + counts.confirmed)
  },
)

test('a node does not wait for the long poll of a consumer when it stops', async () => {
  const node = standalone()
  await node.start()
  await node.create('t', [1])
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000 }]
  const topics = [{ topicId: topicIdOn(node), partitions }]
  const consumer = await node.connect()
  const polled = consumer
    .send(FetchRequest, FetchResponse, { maxWaitMs: 20_000, minBytes: 1, topics })
    .catch(() => 'closed')
  await node.pass(100)
  const { clock } = node.io
  const startedMs = clock.monotonicMs()
  await node.stop()
  expect(clock.monotonicMs() - startedMs).toBeLessThan(500)
  expect(await polled).toBe('closed')
})

test('a node that stops does not refuse a new topic for good, although it takes no replicas', async () => {
  const node = standalone()
  await node.start()
  await node.create('t', [1])
  const errors = new Set<string>()
  const createUntilClosed = async (client: number): Promise<void> => {
    const connection = await node.connect()
    for (let count = 0; ; count++) {
      const topics = [
        {
          name: `t-${client}-${count}`,
          numPartitions: 1,
          replicationFactor: 1,
          assignments: [],
          configs: [],
        },
      ]
      const request = { topics, timeoutMs: 30_000 }
      const response = await connection.send(CreateTopicsRequest, CreateTopicsResponse, request)
      errors.add(errorName(response.topics[0]?.errorCode ?? -1))
    }
  }
  for (let client = 0; client < 3; client++) createUntilClosed(client).catch(() => {})
  await node.pass(30)
  await node.stop()
  errors.delete('NONE')
  expect([...errors]).toEqual(['NOT_CONTROLLER'])
})
