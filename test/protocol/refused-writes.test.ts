/** What a node's log and the doctor say of a client whose writes are refused. */
import { expect, test } from 'vitest'
import { ZERO_UUID } from '#foundation/base'
import type { NodeReport } from '#kafka/http-reports'
import * as m from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import type { NodeConnection } from '#kafka/rpc'
import type { ClusterFacts } from '#operations/doctor'
import { nodeReport } from '../../src/broker/http/reporting.ts'
import { checkClients } from '../../src/operations/doctor/checks/client-checks.ts'
import { SecuredWorld } from '../harness/permissions/secured-world.ts'
import { RawClient } from '../harness/sasl/raw-client.ts'

interface Stage {
  readonly world: SecuredWorld
  /** The client `billing`, which may do everything. */
  readonly billing: NodeConnection
  readonly write: (node: NodeConnection, name: string, options?: WriteOptions) => Promise<unknown>
}

interface WriteOptions {
  readonly sizeBytes?: number
  readonly aheadMs?: number
  readonly versionMax?: number
}

const TOPICS = { plain: [], small: ['max.message.bytes=100'], keyed: ['cleanup.policy=compact'] }

/** Plays `act` against a node, and returns its lines about refused writes and the doctor's findings. */
async function after(act: (stage: Stage) => Promise<unknown>) {
  const world = new SecuredWorld()
  const node = world.node(1)
  const write: Stage['write'] = (
    to,
    name,
    { sizeBytes = 1, aheadMs = 0, versionMax = 13 } = {},
  ) => {
    const timestampMs = world.io.clock.wallMs() + aheadMs
    const records = buildBatch([{ key: null, value: Buffer.alloc(sizeBytes), timestampMs }])
    const topicId = node.running.metadata.image.topics.byName(name)?.id ?? ZERO_UUID
    const topicData = [{ name, topicId, partitionData: [{ index: 0, records }] }]
    const request = { acks: -1, timeoutMs: 1_000, topicData }
    return to.send(m.ProduceRequest, m.ProduceResponse, request, { versionMax })
  }
  await world.run(async () => {
    await world.start(1, { 'http.listener': '127.0.0.1:9644', 'console.access': 'off' })
    const billing = await world.connectTo(1, { clientId: 'billing' })
    const topics = Object.entries(TOPICS).map(([name, settings]) => ({
      name,
      numPartitions: 1,
      replicationFactor: 1,
      assignments: [],
      configs: settings
        .map((it) => it.split('='))
        .map(([name = '', value = '']) => ({ name, value })),
    }))
    await billing.send(m.CreateTopicsRequest, m.CreateTopicsResponse, { topics, timeoutMs: 5_000 })
    await act({ world, billing, write })
  }, 700_000)
  const report = (await (await node.get('/api/node'))?.json()) as NodeReport
  const facts = { brokers: [{ id: 1, http: { report } }] } as unknown as ClusterFacts
  const lines = node.log.filter((line) => line.startsWith('warn request.write_refused'))
  return { lines, findings: checkClients(facts) }
}

test('each refusal names its client, its topic and its cause', async () => {
  const { lines, findings } = await after(async ({ world, billing, write }) => {
    await write(billing, 'plain')
    await write(billing, 'small', { sizeBytes: 200 })
    await write(billing, 'keyed')
    await write(billing, 'plain', { aheadMs: 86_400_000 })
    const alice = await world.user('alice')
    await write(alice, 'plain')
    await alice.send(m.InitProducerIdRequest, m.InitProducerIdResponse, {
      transactionalId: 'tx',
      transactionTimeoutMs: 1_000,
    })
    // Only the first of these lookups is a producer's.
    for (const allowAutoTopicCreation of [true, false]) {
      const topics = [{ name: 'plain', topicId: ZERO_UUID }]
      await alice.send(m.MetadataRequest, m.MetadataResponse, { topics, allowAutoTopicCreation })
    }
  })
  expect(lines).toEqual(
    [
      /Produce of the client "billing" at \S+ for topic "small" with MESSAGE_TOO_LARGE: .*100/,
      /topic "keyed" with INVALID_RECORD: .*key/,
      /topic "plain" with INVALID_TIMESTAMP/,
      /Produce .* topic "plain" with TOPIC_AUTHORIZATION_FAILED/,
      /InitProducerId .* with TRANSACTIONAL_ID_AUTHORIZATION_FAILED/,
      /Metadata .* topic "plain" with TOPIC_AUTHORIZATION_FAILED/,
    ].map((line) => expect.stringMatching(line) as unknown),
  )
  expect(findings).toMatchObject([
    { check: 'writes-refused', severity: 'note', evidence: { length: 5 } },
    { check: 'topics-refused', evidence: [expect.stringMatching(/User:alice .*plain.* once/)] },
  ])
})

test('so do those that get no response: acks=0, and a version that is too old', async () => {
  const { lines, findings } = await after(async ({ world }) => {
    const topicData = [{ name: 'plain', partitionData: [{ index: 0, records: Buffer.alloc(9) }] }]
    const header = { correlationId: 1, clientId: 'hasty' }
    const frame = Buffer.concat(
      m.encodeRequest(m.ProduceRequest, 3, header, { acks: 0, timeoutMs: 1, topicData }),
    ).subarray(4)
    for (const version of [3, 2]) {
      frame.writeInt16BE(version, 2)
      const client = await RawClient.connect(world.io.network, 'm1', 9092)
      expect(await client.bare(Buffer.from(frame))).toBeNull()
    }
  })
  expect(lines).toEqual([expect.stringMatching(/"hasty" .* topic "plain"/)])
  expect(findings[0]?.evidence).toEqual([
    expect.stringMatching(/"hasty" .* UNSUPPORTED_VERSION .* version 2/),
    expect.stringMatching(/"hasty" .* topic plain/),
  ])
})

test.for([
  ['for a moment is no finding', [0, 100, 200, 400, 800], 0],
  ['in two moments is no finding', [0, 1, 1, 8_000, 1, 1], 0],
  ['now and then is no finding', [0, 20_000, 20_000, 20_000], 0],
  ['until kafkajs gives up is one', [0, 300, 600, 1_200, 2_400, 4_800], 1],
] as const)('a retriable error %s', async ([, pausesMs, count]) => {
  const { lines, findings } = await after(async ({ world, billing, write }) => {
    for (const pauseMs of pausesMs) {
      await world.sleep(pauseMs)
      await write(billing, 'missing', { versionMax: 12 })
    }
  })
  expect([lines.length, findings.length]).toEqual([count, count])
})

test.for([
  [0, 'warning'],
  [61_000, 'note'],
  [601_000, undefined],
] as const)(
  "%i ms after a client has stopped trying, the doctor's severity is %s",
  async ([ms, wanted]) => {
    const { lines, findings } = await after(async ({ world, billing, write }) => {
      for (let attempt = 0; attempt < 20; attempt++) await write(billing, 'keyed')
      await world.sleep(ms)
    })
    expect(lines).toHaveLength(ms === 0 ? 1 : 2)
    expect(findings[0]?.severity).toBe(wanted)
  },
)

test('a refusal is reported only to those who may describe its topic', () => {
  const node = {
    clock: { wallMs: () => 0 },
    logs: { dirs: [], uncleanableLogs: () => [] },
    partitions: () => null,
    certificates: () => [],
    saturation: () => [],
    refusedWrites: () => [{ topic: 'open' }, { topic: 'secret' }],
  }
  const visitor = {
    access: { isAuthorizedUnaudited: (...permission: string[]) => permission[2] === 'open' },
  }
  expect(nodeReport(node as never, visitor as never).refusedWrites).toEqual([{ topic: 'open' }])
})

test('a node remembers a bounded number of refusals', async () => {
  const { findings } = await after(async ({ world, write }) => {
    const alice = await world.user('alice')
    for (let index = 0; index < 210; index++) await write(alice, `t${index}`, { versionMax: 12 })
  })
  expect(findings[0]?.evidence).toHaveLength(200)
})
