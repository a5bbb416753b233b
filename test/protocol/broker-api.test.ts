/**
 * What a node answers, API by API, where Apache Kafka 4.3 has an opinion: error codes, sentinels, what waits and what does not. One describe per
 * API; a node in this process, spoken to over TCP.
 */
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { INT32_MIN, ZERO_UUID } from '#foundation/base'
import { nodeIo } from '#foundation/io'
import {
  ApiVersionsRequest,
  ApiVersionsResponse,
  DeleteRecordsRequest,
  DeleteRecordsResponse,
  DeleteTopicsRequest,
  DeleteTopicsResponse,
  DescribeAclsRequest,
  DescribeAclsResponse,
  DescribeClusterRequest,
  DescribeClusterResponse,
  DescribeConfigsRequest,
  DescribeConfigsResponse,
  DescribeLogDirsRequest,
  DescribeLogDirsResponse,
  DescribeTopicPartitionsRequest,
  DescribeTopicPartitionsResponse,
  errorCodes,
  FetchRequest,
  FetchResponse,
  FindCoordinatorRequest,
  FindCoordinatorResponse,
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
  InitProducerIdRequest,
  InitProducerIdResponse,
  ListOffsetsRequest,
  ListOffsetsResponse,
  MetadataRequest,
  MetadataResponse,
  ProduceRequest,
  ProduceResponse,
} from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import type { BatchOptions } from '#kafka/records'
import { NodeConnection } from '#kafka/rpc'
import * as admin from '#client/admin'
import { fromCommandLine, StartGivenUp, startNode } from '#app/node'
import type { RunningNode } from '#app/node'
import { TestClient } from '../harness/client.ts'
import { WAIT_MS } from '../harness/test-cluster.ts'
import { ManualProducer } from '../harness/transactions.ts'

/** Each node has its own metrics. */
const quietIo = () => nodeIo({ telemetry: { level: 'error' } })
const io = quietIo()
const UNKNOWN_ID = 'AAAAAAAAQACAAAAAAACrzQ'
/** The client gives up long before this, so a fetch that waits it out fails its test. */
const FOR_EVER_MS = 3_600_000
let dir: string
let node: RunningNode
let client: NodeConnection

function settings(logDir: string, extra: readonly string[] = []) {
  const all = [
    `log.dirs=${logDir}`,
    'http.listener=',
    'listeners=PLAINTEXT://127.0.0.1:0',
    'max.request.partition.size.limit=4',
    ...extra,
  ]
  return [fromCommandLine(all)]
}

function connect({ kafka }: RunningNode): Promise<NodeConnection> {
  return NodeConnection.connect({
    network: io.network,
    clock: io.clock,
    host: '127.0.0.1',
    port: kafka[0]?.port ?? 0,
    clientId: 'test',
    timeoutMs: WAIT_MS,
  })
}

beforeAll(async () => {
  dir = mkdtempSync(join(tmpdir(), 'highwater-api-'))
  node = await startNode(io, settings(dir))
  client = await connect(node)
})

afterAll(async () => {
  client.close()
  await node.stop()
  rmSync(dir, { recursive: true })
})

/** Makes a topic; its id. */
async function createTopic(name: string, partitions = 1): Promise<string> {
  return (await admin.createTopic(client, { name, partitions })).topicId
}

function batchOf(values: readonly string[], options: BatchOptions = {}): Buffer {
  const records = values.map((value) => ({ key: null, value: Buffer.from(value) }))
  return buildBatch(records, { timestampMs: Date.now(), ...options })
}

interface Produced {
  readonly records: Buffer
  readonly transactionalId?: string
}

/** Waits for the coordinator, and resolves with the new producer epoch. */
function initTransactions(transactionalId: string): Promise<number> {
  const attempt = async (): Promise<number> => {
    await client.send(FindCoordinatorRequest, FindCoordinatorResponse, {
      keyType: 1,
      coordinatorKeys: [transactionalId],
    })
    const answer = await client.send(InitProducerIdRequest, InitProducerIdResponse, {
      transactionalId,
      transactionTimeoutMs: 1_000,
    })
    expect(answer.errorCode).toBe(0)
    return answer.producerEpoch
  }
  return vi.waitFor(attempt, { timeout: WAIT_MS })
}

/** The answer for partition 0. */
async function produce(name: string, { records, transactionalId }: Produced) {
  const { responses } = await client.send(
    ProduceRequest,
    ProduceResponse,
    {
      ...(transactionalId === undefined ? {} : { transactionalId }),
      acks: -1,
      timeoutMs: WAIT_MS,
      topicData: [{ name, partitionData: [{ index: 0, records }] }],
    },
    { version: 12 },
  )
  return responses[0]?.partitionResponses[0]
}

describe('ApiVersions', () => {
  test('names no feature of which nothing is served', async () => {
    const draft = { clientSoftwareName: 'test', clientSoftwareVersion: '1' }
    const { supportedFeatures } = await client.send(ApiVersionsRequest, ApiVersionsResponse, draft)
    expect(supportedFeatures.map(({ name }) => name)).toContain('metadata.version')
    expect(supportedFeatures.every(({ maxVersion }) => maxVersion > 0)).toBe(true)
  })
})

describe('Produce', () => {
  test('refuses a batch of a transaction that no coordinator knows, so that readers of committed records never wait for its end', async () => {
    await createTopic('produce-txn')
    await initTransactions('tx')
    const records = batchOf(['a'], {
      producerId: 7_000_000,
      producerEpoch: 0,
      baseSequence: 0,
      transactional: true,
    })
    const known = await produce('produce-txn', { records, transactionalId: 'tx' })
    expect(known?.errorCode).toBe(errorCodes.INVALID_PRODUCER_ID_MAPPING)
    const unnamed = await produce('produce-txn', { records })
    expect(unnamed?.errorCode).toBe(errorCodes.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
    expect((await produce('produce-txn', { records: batchOf(['b']) }))?.baseOffset).toBe(0)
  })

  test('an unknown producer may start at any sequence number, but may not overtake a batch that was just refused', async () => {
    const send = (baseSequence: number) =>
      produce('first-batch', {
        records: batchOf(['a'], { producerId: 8, producerEpoch: 0, baseSequence }),
      })
    expect((await send(5))?.errorCode).toBe(errorCodes.UNKNOWN_TOPIC_OR_PARTITION)
    await createTopic('first-batch')
    expect((await send(6))?.errorCode).toBe(errorCodes.NOT_ENOUGH_REPLICAS)
    expect(await send(5)).toMatchObject({ errorCode: 0, baseOffset: 0 })
    expect(await send(6)).toMatchObject({ errorCode: 0, baseOffset: 1 })
  })

  test('a known producer hears of a gap only if the node has not caused it by a refusal', async () => {
    await createTopic('known-producer')
    const send = async (baseSequence: number, value = 'a') => {
      const records = batchOf([value], { producerId: 9, producerEpoch: 0, baseSequence })
      return (await produce('known-producer', { records }))?.errorCode
    }
    const { MESSAGE_TOO_LARGE, NOT_ENOUGH_REPLICAS, OUT_OF_ORDER_SEQUENCE_NUMBER } = errorCodes
    expect(await send(0)).toBe(0)
    expect(await send(1, 'a'.repeat(2_000_000))).toBe(MESSAGE_TOO_LARGE)
    expect([await send(2), await send(3)]).toEqual([NOT_ENOUGH_REPLICAS, NOT_ENOUGH_REPLICAS])
    expect([await send(1), await send(4)]).toEqual([0, NOT_ENOUGH_REPLICAS])
    expect([await send(2), await send(3), await send(4)]).toEqual([0, 0, 0])
    expect(await send(6)).toBe(OUT_OF_ORDER_SEQUENCE_NUMBER)
  })

  test('a batch that is out of order holds up no later one, as in Apache Kafka', async () => {
    await createTopic('out-of-order')
    const errors = []
    for (const baseSequence of [0, 1, 5, 6, 3]) {
      const records = batchOf(['a', 'b', 'c'], { producerId: 10, producerEpoch: 0, baseSequence })
      errors.push((await produce('out-of-order', { records }))?.errorCode)
    }
    const { OUT_OF_ORDER_SEQUENCE_NUMBER: outOfOrder } = errorCodes
    expect(errors).toEqual([0, outOfOrder, outOfOrder, outOfOrder, 0])
  })

  test("an error of a partition's leader carries the log start offset, without which Java's producer retries UNKNOWN_PRODUCER_ID until its timeout", async () => {
    const name = 'log-start'
    await createTopic(name)
    const cluster = new TestClient(`127.0.0.1:${node.kafka[0]?.port}`)
    onTestFinished(() => cluster.close())
    const producer = await ManualProducer.start(cluster, name, name)
    await producer.send('a', 'b')
    await producer.end('commit')
    const topics = [{ name, partitions: [{ partitionIndex: 0, offset: 1 }] }]
    await client.send(DeleteRecordsRequest, DeleteRecordsResponse, { topics, timeoutMs: WAIT_MS })

    const { transactionalId, ...identity } = producer.identity
    const idempotent = (producerEpoch: number, baseSequence: number) => ({
      records: batchOf(['a'], { producerId: 11_000_000, producerEpoch, baseSequence }),
    })
    const reused = batchOf(['a', 'b'], { ...identity, baseSequence: 0, transactional: true })
    const corrupt = batchOf(['a']).fill(0xff, 17, 21)
    const batches: Array<[keyof typeof errorCodes, Produced]> = [
      ['UNKNOWN_PRODUCER_ID', { records: reused, transactionalId }],
      ['NONE', idempotent(1, 0)],
      ['OUT_OF_ORDER_SEQUENCE_NUMBER', idempotent(1, 5)],
      ['INVALID_PRODUCER_EPOCH', idempotent(0, 1)],
      ['CORRUPT_MESSAGE', { records: corrupt }],
      ['MESSAGE_TOO_LARGE', { records: batchOf(['a'.repeat(2_000_000)]) }],
    ]
    for (const [error, batch] of batches) {
      const expected = { errorCode: errorCodes[error], logStartOffset: 1 }
      expect.soft(await produce(name, batch), error).toMatchObject(expected)
    }
  })

  test('a topic id of zero names no topic', async () => {
    const { responses } = await client.send(
      ProduceRequest,
      ProduceResponse,
      {
        acks: 1,
        timeoutMs: WAIT_MS,
        topicData: [{ topicId: ZERO_UUID, partitionData: [{ index: 0, records: batchOf(['a']) }] }],
      },
      { version: 13 },
    )
    expect(responses[0]?.partitionResponses[0]?.errorCode).toBe(errorCodes.UNKNOWN_TOPIC_ID)
  })
})

interface Fetched {
  readonly topicId: string
  readonly partition?: number
}

function fetchDraft(targets: readonly Fetched[], maxWaitMs: number) {
  return {
    maxWaitMs,
    minBytes: 1,
    topics: targets.map(({ topicId, partition = 0 }) => ({
      topicId,
      partitions: [{ partition, fetchOffset: 0, partitionMaxBytes: 1024 }],
    })),
  }
}

describe('Fetch', () => {
  test('a topic that does not exist hurries nobody while others can be read', async () => {
    const topicId = await createTopic('fetch-wait')
    const startedMs = performance.now()
    const { responses } = await client.send(
      FetchRequest,
      FetchResponse,
      fetchDraft([{ topicId: UNKNOWN_ID }, { topicId }], 300),
    )
    expect(performance.now() - startedMs).toBeGreaterThan(250)
    const codes = responses.map(({ partitions }) => partitions[0]?.errorCode)
    expect(codes).toEqual([errorCodes.UNKNOWN_TOPIC_ID, 0])
  })

  test('with nothing that can be read it answers at once', async () => {
    for (const topicId of [UNKNOWN_ID, ZERO_UUID]) {
      const { responses } = await client.send(
        FetchRequest,
        FetchResponse,
        fetchDraft([{ topicId }], FOR_EVER_MS),
      )
      expect(responses[0]?.partitions[0]?.errorCode).toBe(errorCodes.UNKNOWN_TOPIC_ID)
    }
  })

  test('a fetch that waits hears of the deletion of its topic', async () => {
    const topicId = await createTopic('fetch-deleted')
    const other = await connect(node)
    const waiting = other.send(FetchRequest, FetchResponse, fetchDraft([{ topicId }], FOR_EVER_MS))
    await client.send(FetchRequest, FetchResponse, fetchDraft([{ topicId }], 50))
    await client.send(DeleteTopicsRequest, DeleteTopicsResponse, {
      topics: [{ name: null, topicId }],
      timeoutMs: WAIT_MS,
    })
    const { responses } = await waiting
    expect(responses[0]?.partitions[0]?.errorCode).toBe(errorCodes.UNKNOWN_TOPIC_ID)
    other.close()
  })
})

describe('ListOffsets', () => {
  test.each([
    [-1, 1],
    [-2, 1],
    [-3, 7],
    [-4, 8],
    [-5, 9],
    [-6, 11],
    [-7, 12],
  ])('the timestamp %i is known from version %i on', async (timestamp, since) => {
    const name = `list${timestamp}`
    await createTopic(name)
    for (let version = 1; version <= 11; version++) {
      const { topics } = await client.send(
        ListOffsetsRequest,
        ListOffsetsResponse,
        { replicaId: -1, topics: [{ name, partitions: [{ partitionIndex: 0, timestamp }] }] },
        { version },
      )
      const wanted = version < since ? errorCodes.UNSUPPORTED_VERSION : 0
      expect(topics[0]?.partitions[0]?.errorCode).toBe(wanted)
    }
  })
})

describe('Metadata', () => {
  test('says what the client may do only when it asks', async () => {
    await createTopic('metadata-operations')
    const ask = (isAsking: boolean) =>
      client.send(
        MetadataRequest,
        MetadataResponse,
        {
          topics: [{ name: 'metadata-operations' }, { name: 'metadata-unknown' }],
          allowAutoTopicCreation: false,
          includeTopicAuthorizedOperations: isAsking,
          includeClusterAuthorizedOperations: isAsking,
        },
        { version: 8 },
      )
    const told = await ask(true)
    expect(told.clusterAuthorizedOperations).toBe(8096)
    expect(told.topics.map((topic) => topic.topicAuthorizedOperations)).toEqual([3576, 3576])
    const untold = await ask(false)
    expect(untold.clusterAuthorizedOperations).toBe(INT32_MIN)
    expect(untold.topics.map((topic) => topic.topicAuthorizedOperations)).toEqual([
      INT32_MIN,
      INT32_MIN,
    ])
  })

  test('an illegal name is an invalid topic, also where nothing may be created', async () => {
    for (const allowAutoTopicCreation of [true, false]) {
      const { topics } = await client.send(MetadataRequest, MetadataResponse, {
        topics: ['a b', '', '..', 'x'.repeat(250)].map((name) => ({ name })),
        allowAutoTopicCreation,
      })
      expect(topics.map(({ errorCode }) => errorCode)).toEqual(
        topics.map(() => errorCodes.INVALID_TOPIC_EXCEPTION),
      )
    }
  })

  test('names each topic once', async () => {
    await createTopic('metadata-once')
    const { topics } = await client.send(MetadataRequest, MetadataResponse, {
      topics: [{ name: 'metadata-once' }, { name: 'metadata-once' }],
      allowAutoTopicCreation: false,
    })
    expect(topics).toHaveLength(1)
  })

  test.each([10, 11])('version %i takes no topic ids', async (version) => {
    const topicId = await createTopic(`metadata-id-${version}`)
    const asked = [{ name: null, topicId }, { name: null, topicId: UNKNOWN_ID }, { name: null }]
    for (const topic of asked) {
      const { topics } = await client.send(
        MetadataRequest,
        MetadataResponse,
        { topics: [topic], allowAutoTopicCreation: true },
        { version },
      )
      expect(topics[0]?.errorCode).toBe(errorCodes.INVALID_REQUEST)
    }
  })
})

describe('DescribeConfigs', () => {
  test('tells an illegal topic name from an unknown topic', async () => {
    const { results } = await client.send(DescribeConfigsRequest, DescribeConfigsResponse, {
      resources: ['', 'a b', 'configs-unknown'].map((resourceName) => ({
        resourceType: 2,
        resourceName,
        configurationKeys: null,
      })),
    })
    expect(results.map(({ errorCode }) => errorCode)).toEqual([
      errorCodes.INVALID_TOPIC_EXCEPTION,
      errorCodes.INVALID_TOPIC_EXCEPTION,
      errorCodes.UNKNOWN_TOPIC_OR_PARTITION,
    ])
  })
})

describe('DescribeLogDirs', () => {
  test('tells of partitions that nobody has written to', async () => {
    await createTopic('dirs-empty', 3)
    const { results } = await client.send(DescribeLogDirsRequest, DescribeLogDirsResponse, {
      topics: [{ topic: 'dirs-empty', partitions: [0, 2] }],
    })
    const empty = { partitionSize: 0, offsetLag: 0 }
    expect(results[0]?.topics[0]?.partitions).toMatchObject([
      { ...empty, partitionIndex: 0 },
      { ...empty, partitionIndex: 2 },
    ])
  })

  test('lists idle partitions as empty without creating their logs', async () => {
    await createTopic('dirs-idle')
    const { results } = await client.send(DescribeLogDirsRequest, DescribeLogDirsResponse, {
      topics: null,
    })
    const idle = results[0]?.topics.find(({ name }) => name === 'dirs-idle')
    expect(idle?.partitions).toMatchObject([{ partitionIndex: 0, partitionSize: 0 }])
    expect(existsSync(join(dir, 'dirs-idle-0'))).toBe(false)
  })

  test('leaves out what was not asked for and what does not exist', async () => {
    await createTopic('dirs', 2)
    await produce('dirs', { records: batchOf(['a']) })
    const { results } = await client.send(DescribeLogDirsRequest, DescribeLogDirsResponse, {
      topics: [
        { topic: 'dirs', partitions: [0, 9] },
        { topic: 'dirs-unknown', partitions: [0] },
      ],
    })
    expect(results).toHaveLength(1)
    const [partition, ...others] = results[0]?.topics[0]?.partitions ?? []
    expect(partition).toMatchObject({ partitionIndex: 0, offsetLag: 0, isFutureKey: false })
    expect(partition?.partitionSize).toBeGreaterThan(61)
    expect([others, results[0]?.topics.length]).toEqual([[], 1])
  })
})

describe('DescribeCluster', () => {
  test('answers for brokers, with what the client may do if it asks', async () => {
    const ask = (draft: { endpointType?: number; includeClusterAuthorizedOperations: boolean }) =>
      client.send(DescribeClusterRequest, DescribeClusterResponse, draft)
    const told = await ask({ includeClusterAuthorizedOperations: true })
    expect([told.errorCode, told.clusterAuthorizedOperations]).toEqual([0, 8096])
    const untold = await ask({ includeClusterAuthorizedOperations: false })
    expect(untold.clusterAuthorizedOperations).toBe(INT32_MIN)
    for (const [endpointType, errorCode] of [
      [2, errorCodes.MISMATCHED_ENDPOINT_TYPE],
      [7, errorCodes.UNSUPPORTED_ENDPOINT_TYPE],
    ] as const) {
      const refused = await ask({ endpointType, includeClusterAuthorizedOperations: false })
      expect(refused.errorCode).toBe(errorCode)
    }
  })
})

describe('DescribeTopicPartitions', () => {
  interface Page {
    readonly topics: readonly string[]
    readonly limit?: number
    readonly cursor?: { readonly topicName: string; readonly partitionIndex: number } | null
  }
  async function page({ topics, limit, cursor = null }: Page) {
    const answer = await client.send(
      DescribeTopicPartitionsRequest,
      DescribeTopicPartitionsResponse,
      {
        topics: topics.map((name) => ({ name })),
        ...(limit === undefined ? {} : { responsePartitionLimit: limit }),
        cursor,
      },
    )
    const found = answer.topics.map(({ name, errorCode, partitions }) => [
      name,
      errorCode,
      partitions.length,
    ])
    return { found, next: answer.nextCursor, topics: answer.topics }
  }

  test('a full page ends before the next topic, whether that exists or not', async () => {
    await createTopic('pages-b', 3)
    const asked = ['pages-a', 'pages-b', 'pages-c']
    const first = await page({ topics: asked, limit: 3 })
    const unknown = errorCodes.UNKNOWN_TOPIC_OR_PARTITION
    expect(first.found).toEqual([
      ['pages-a', unknown, 0],
      ['pages-b', 0, 3],
    ])
    expect(first.next).toEqual({ topicName: 'pages-c', partitionIndex: 0 })
    const second = await page({ topics: asked, limit: 3, cursor: first.next })
    expect([second.found, second.next]).toEqual([[['pages-c', unknown, 0]], null])
  })

  test('the configured limit counts, and the client hears what it may do', async () => {
    await createTopic('pages-d', 6)
    const { found, next, topics } = await page({ topics: ['pages-d'] })
    expect(found).toEqual([['pages-d', 0, 4]])
    expect(next).toEqual({ topicName: 'pages-d', partitionIndex: 4 })
    expect(topics[0]?.topicAuthorizedOperations).toBe(3576)
  })

  test('a cursor behind the last partition does not make the page longer', async () => {
    await createTopic('pages-f')
    await createTopic('pages-g', 3)
    const cursor = { topicName: 'pages-f', partitionIndex: 100 }
    const { next } = await page({ topics: ['pages-f', 'pages-g'], limit: 2, cursor })
    expect(next).toEqual({ topicName: 'pages-g', partitionIndex: 2 })
  })

  test('refuses a cursor outside of what is asked for', async () => {
    await createTopic('pages-e')
    const refused = [['pages-e', errorCodes.INVALID_REQUEST, 0]]
    for (const cursor of [
      { topicName: 'pages-x', partitionIndex: 0 },
      { topicName: 'pages-e', partitionIndex: -1 },
    ]) {
      expect((await page({ topics: ['pages-e'], cursor })).found).toEqual(refused)
    }
  })
})

describe('DescribeAcls', () => {
  test('says that there is no authorizer', async () => {
    const { errorCode } = await client.send(DescribeAclsRequest, DescribeAclsResponse, {
      resourceTypeFilter: 1,
      resourceNameFilter: null,
      principalFilter: null,
      hostFilter: null,
      operation: 1,
      permissionType: 1,
    })
    expect(errorCode).toBe(errorCodes.SECURITY_DISABLED)
  })
})

describe('transactions', () => {
  test('a node that formats itself offers the protocol of KIP-890', () => {
    const feature = client.apiVersions?.finalizedFeatures.find(
      ({ name }) => name === 'transaction.version',
    )
    expect(feature?.maxVersionLevel).toBe(2)
  })

  test('each new producer of a transactional id gets a higher epoch', async () => {
    const first = await initTransactions('twice')
    expect(await initTransactions('twice')).toBeGreaterThan(first)
  })
})

describe('cleanup.policy', () => {
  test.each([
    ['', { errorCode: 0, lowWatermark: 1 }],
    ['compact', { errorCode: errorCodes.POLICY_VIOLATION }],
  ])('DeleteRecords with the policy "%s" answers %j', async (policy, expected) => {
    const name = `policy-${policy}`
    await admin.createTopic(client, { name, configs: { 'cleanup.policy': policy } })
    const record = { key: Buffer.from('k'), value: null, timestampMs: Date.now() }
    await produce(name, { records: buildBatch([record]) })
    const { topics } = await client.send(DeleteRecordsRequest, DeleteRecordsResponse, {
      topics: [{ name, partitions: [{ partitionIndex: 0, offset: 1 }] }],
      timeoutMs: WAIT_MS,
    })
    expect(topics[0]?.partitions[0]).toMatchObject(expected)
  })
})

describe('connections', () => {
  test(
    'one address may open more than 1,024, until memory sets the limit',
    { tags: 'ci' },
    async () => {
      const home = mkdtempSync(join(tmpdir(), 'highwater-api-'))
      const small = await startNode(
        { ...quietIo(), memoryBytesMax: 1_030 * 32 * 1024 },
        settings(home),
      )
      try {
        for (let i = 0; i < 10; i++)
          await Promise.all(Array.from({ length: 103 }, () => connect(small)))
        await expect(connect(small)).rejects.toThrow()
      } finally {
        await small.stop()
        rmSync(home, { recursive: true })
      }
    },
  )

  const per = (name: string, value: string) =>
    client.send(IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, {
      resources: [
        {
          resourceType: 4,
          resourceName: '',
          configs: [{ name, configOperation: 0, value }],
        },
      ],
      validateOnly: false,
    })

  test.each([
    ['max.connections', '1', '8192'],
    ['max.connections.per.ip', '1', '1024'],
    ['max.connections.per.ip.overrides', '[::1]:9,127.0.0.1:1', ''],
  ])('%s counts from its change on', async (name, few, many) => {
    await per(name, few)
    await expect(connect(node)).rejects.toThrow()
    await per(name, many)
    const other = await connect(node)
    other.close()
  })
})

describe('a node that cannot start', () => {
  test('lets go of everything, so that the next start finds it free', async () => {
    const busy = createServer().listen(0, '127.0.0.1')
    await new Promise((resolve) => busy.once('listening', resolve))
    const { port } = busy.address() as AddressInfo
    const home = mkdtempSync(join(tmpdir(), 'highwater-api-'))
    for (const taken of [
      `http.listener=127.0.0.1:${port}`,
      `listeners=PLAINTEXT://127.0.0.1:0,SECOND://127.0.0.1:${port}`,
    ]) {
      const map = 'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SECOND:PLAINTEXT'
      await expect(startNode(quietIo(), settings(home, [taken, map]))).rejects.toThrow(/EADDRINUSE/)
    }
    const started = await startNode(quietIo(), settings(home))
    await started.stop()
    // The controller holds the epoch in it against what it knows of the last stop.
    const mark = (): string => readFileSync(join(home, '.kafka_cleanshutdown'), 'utf8')
    const before = mark()
    expect(before).not.toContain('-1')
    const refused = startNode(
      quietIo(),
      settings(home, [`listeners=PLAINTEXT://127.0.0.1:${port}`]),
    )
    await expect(refused).rejects.toThrow(/EADDRINUSE/)
    expect(mark()).toBe(before)
    busy.close()
    rmSync(home, { recursive: true })
  })

  test('is closed in order when it is stopped before it serves', async () => {
    const home = mkdtempSync(join(tmpdir(), 'highwater-api-'))
    const given = startNode(quietIo(), settings(home), Promise.resolve())
    await expect(given).rejects.toThrow(StartGivenUp)
    expect(existsSync(join(home, '.kafka_cleanshutdown'))).toBe(true)
    rmSync(home, { recursive: true })
  })

  test('says so when its directory holds a cluster of several nodes', async () => {
    const home = mkdtempSync(join(tmpdir(), 'highwater-api-'))
    await (await startNode(quietIo(), settings(join(home, 'node-1')))).stop()
    await expect(startNode(quietIo(), settings(home))).rejects.toThrow('a cluster of several nodes')
    rmSync(home, { recursive: true })
  })
})
