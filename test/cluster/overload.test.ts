/**
 * Whole nodes in simulated time, with clients that ask for too much.
 *
 * @module-tag ci
 */
import { expect, onTestFinished, test, vi } from 'vitest'
import { present } from '#foundation/base'
import type { Connection } from '#foundation/io'
import {
  encodeRequest,
  errorCodes,
  FetchRequest,
  FetchResponse,
  FindCoordinatorRequest,
  FindCoordinatorResponse,
  MetadataRequest,
  MetadataResponse,
  OffsetCommitRequest,
  OffsetCommitResponse,
  ProduceRequest,
  ProduceResponse,
} from '#kafka/protocol'
import { AppendAtEndRequest, AppendAtEndResponse } from '#kafka/protocol/extensions'
import { buildBatch } from '#kafka/records'
import { handlers } from '#broker/server/handlers'
import { ClusterClient } from '#client'
import { createTopic } from '#client/admin'
import type { Settings } from '../harness/broker.ts'
import { produce } from '../harness/client.ts'
import type { Topic } from '../harness/client.ts'
import { CLUSTER_ID, sourceOf, TestWorld } from '../harness/test-world.ts'

const [KIB, MIB] = [1024, 1024 * 1024]

/** Node 1 is the controller, and leads the topic. */
class Scene extends TestWorld {
  readonly #settings: Settings

  constructor(budgetBytes: number, settings: Settings = {}) {
    super()
    this.#settings = {
      'queued.max.request.bytes': String(budgetBytes),
      'socket.request.max.bytes': String(budgetBytes),
      ...settings,
    }
  }

  async start(id: number): Promise<void> {
    const source = sourceOf({
      'node.id': String(id),
      'process.roles': id === 1 ? 'broker,controller' : 'broker',
      listeners: `PLAINTEXT://m${id}:9092${id === 1 ? ',CONTROLLER://m1:9093' : ''}`,
      'controller.listener.names': 'CONTROLLER',
      'controller.quorum.voters': '1@m1:9093',
      // Records have the real time.
      'log.message.timestamp.after.max.ms': String(Number.MAX_SAFE_INTEGER),
      'log.flush.journal.bytes': '0',
      'log.dir.reserve.bytes': '0',
      'replica.lag.time.max.ms': '300000',
      'broker.session.timeout.ms': '300000',
      ...this.#settings,
    })
    await this.node(id).launch({ ...source, clusterId: CLUSTER_ID })
  }

  async open(replicas: number[]): Promise<Topic> {
    for (const id of replicas) await this.start(id)
    return this.create('load', [replicas])
  }

  async create(name: string, assignments: number[][]): Promise<Topic> {
    const io = { ...this.io, fetchJson: () => Promise.reject(new Error('No HTTP here')) }
    const client = new ClusterClient(io, [{ host: 'm1', port: 9092 }], 30_000, 'test')
    const { topicId } = await createTopic(client, { name, assignments })
    await this.sleep(1_000)
    await client.close()
    return { name, topicId }
  }

  connectMany(count: number) {
    return Promise.all(Array.from({ length: count }, () => this.connectTo(1)))
  }

  /** The longest time that a small client waits for the metadata of one topic, until `load` is done. */
  async longestWaitDuring(load: () => Promise<unknown>): Promise<number> {
    const node = await this.connectTo(1)
    const state = { isDone: false, longestMs: 0 }
    const loaded = load().finally(() => (state.isDone = true))
    while (!state.isDone) {
      const startMs = this.io.clock.monotonicMs()
      await node.send(MetadataRequest, MetadataResponse, { topics: [{ name: 'load' }] })
      state.longestMs = Math.max(state.longestMs, this.io.clock.monotonicMs() - startMs)
      await this.sleep(20)
    }
    await loaded
    return state.longestMs
  }

  logEndOn(id: number): number | undefined {
    return this.node(id).running.parts.logs.get('load', 0)?.offsetsAndSize?.logEnd
  }

  socket(): Promise<Connection> {
    return this.io.network.connect({ host: 'm1', port: 9092, timeoutMs: 60_000 })
  }

  /** Fetches the first record, and takes one read of it in every `pauseMs`. True if all has come. */
  async readSlowly(sizeBytes: number, pauseMs: number): Promise<boolean> {
    const socket = await this.socket()
    const topics = [{ topic: 'load', partitions: [FIRST] }]
    const header = { correlationId: 1, clientId: 'slow' }
    socket.write(encodeRequest(FetchRequest, 12, header, { maxWaitMs: 0, minBytes: 1, topics }))
    let leftBytes = sizeBytes
    return new Promise((resolve) => {
      socket.onClose(() => resolve(false))
      socket.onData((chunk) => {
        if ((leftBytes -= chunk.length) <= 0) return resolve(true)
        socket.limitReads?.(32 * KIB)
        socket.pause()
        this.io.clock.after(pauseMs, () => socket.resume())
      })
    })
  }

  count(event: string): number {
    return this.log.filter((line) => line.includes(event)).length
  }
}

const FIRST = { partition: 0, fetchOffset: 0, partitionMaxBytes: MIB }

test('a leader takes records no faster than its follower copies them, and serves others meanwhile', async () => {
  const scene = new Scene(2 * MIB)
  await scene.run(async () => {
    const topic = await scene.open([1, 2])
    scene.node(2).process.freeze()
    const producers = await Promise.all(Array.from({ length: 10 }, () => scene.connectTo(1)))
    const record = Buffer.alloc(50 * KIB)
    const answers = producers.flatMap((node) =>
      Array.from({ length: 6 }, () => produce(node, topic, record, { timeoutMs: 60_000 })),
    )
    await scene.sleep(1_500)
    expect(present(scene.logEndOn(1), 'The log is open') * record.length).toBeLessThan(MIB)
    expect(await produce(await scene.connectTo(1), topic, 'small', { acks: 1 })).toBe(0)
    scene.node(2).process.thaw()
    expect(await Promise.all(answers)).toEqual(answers.map(() => 0))
    expect(scene.logEndOn(2)).toBe(61)
  })
})

test('producers that give up and send again do not push a leader ever further ahead', async () => {
  const scene = new Scene(16 * MIB)
  await scene.run(async () => {
    const topic = await scene.open([1, 2])
    scene.node(2).process.freeze()
    const node = await scene.connectTo(1)
    const write = (timeoutMs: number) =>
      produce(node, topic, Buffer.alloc(1_000_000), { timeoutMs })
    for (let count = 0; count < 34; count++)
      expect(await write(1)).toBe(errorCodes.REQUEST_TIMED_OUT)
    expect([await write(1), scene.logEndOn(1)]).toEqual([errorCodes.NOT_ENOUGH_REPLICAS, 34])
    scene.node(2).process.thaw()
    await scene.until(() => scene.logEndOn(2) === 34)
    await scene.sleep(1_000)
    expect(await write(10_000)).toBe(0)
  })
})

test('slow readers of a large record take turns, and only one that stands still is cut', async () => {
  const scene = new Scene(MIB)
  await scene.run(async () => {
    const topic = await scene.open([1])
    const node = await scene.connectTo(1)
    expect(await produce(node, topic, Buffer.alloc(900 * KIB))).toBe(0)
    const stalled = scene.readSlowly(900 * KIB, 30_000)
    await scene.sleep(100)
    const slow = Promise.all([1, 2].map(() => scene.readSlowly(900 * KIB, 1_000)))
    await scene.sleep(5_000)
    expect(await produce(node, topic, Buffer.alloc(20 * KIB))).toBe(0)
    expect(scene.count('connection.too_slow')).toBe(0)
    expect([await stalled, await slow]).toEqual([false, [true, true]])
    expect(scene.count('connection.too_slow')).toBe(1)
  })
})

test('AppendAtEnd waits for the memory of a large record, as a Fetch does', async () => {
  const scene = new Scene(MIB)
  await scene.run(async () => {
    const topic = await scene.open([1])
    expect(await produce(await scene.connectTo(1), topic, Buffer.alloc(900 * KIB))).toBe(0)
    const slow = scene.readSlowly(900 * KIB, 1_000)
    await scene.sleep(100)
    const from = { ...topic, partitionIndex: 0, offset: 0, lastEpoch: -1, reservingId: -1 }
    const readers = await scene.connectMany(3)
    const sizes = readers.map((node) =>
      node.send(AppendAtEndRequest, AppendAtEndResponse, { ...from, batch: null }).then(
        ({ records }) => Math.floor((records?.length ?? 0) / KIB),
        () => 'closed',
      ),
    )
    expect(await Promise.race([...sizes, scene.sleep(2_000)])).toBeUndefined()
    readers[0]?.close()
    expect(await Promise.all([slow, ...sizes])).toEqual([true, 'closed', 900, 900])
  })
})

test('a follower gets in while clients hold all connections, and a client in its name does not stay', async () => {
  const scene = new Scene(MIB, { 'max.connections': '10', 'http.listener': '127.0.0.1:9644' })
  await scene.run(async () => {
    const topic = await scene.open([1, 2])
    const writer = await scene.connectTo(1)
    await scene.node(2).running.stop()
    for (let count = 0; count < 10; count++) await scene.socket()
    await expect(scene.connectTo(1)).rejects.toThrow('Lost m1:9092')
    const impostor = await scene.connectTo(1, { clientId: 'broker-2-fetcher' })
    const replicaState = { replicaId: 2, replicaEpoch: 0 }
    await impostor.send(FetchRequest, FetchResponse, {
      replicaState,
      maxWaitMs: 0,
      minBytes: 0,
      topics: [],
    })
    await scene.start(2)
    expect(await produce(writer, topic, 'a', { acks: 1 })).toBe(0)
    await scene.until(() => scene.logEndOn(2) === 1)
    const lostBefore = scene.count('replica.fetch.failed')
    for (let count = 0; count < 40; count++) await scene.socket()
    await scene.sleep(1_000)
    expect([impostor.isClosed, scene.count('replica.fetch.failed')]).toEqual([true, lostBefore])
    const report = await (await scene.node(1).get('/api/node'))?.json()
    expect(report).toMatchObject({ saturation: [{ resource: 'connections' }] })
  })
})

test('a producer does not wait until all consumers at the end of the log have had its last record', async () => {
  const [CONSUMERS, RECORDS] = [60, 30]
  const scene = new Scene(2 * MIB, { 'log.flush.before.ack': 'false' })
  await scene.run(async () => {
    const topic = await scene.open([1])
    const producer = await scene.connectTo(1)
    const follow = async (): Promise<number> => {
      const node = await scene.connectTo(1)
      let fetches = 0
      for (let fetchOffset = 0; fetchOffset < RECORDS; fetches++) {
        const topics = [{ topicId: topic.topicId, partitions: [{ ...FIRST, fetchOffset }] }]
        const request = { maxWaitMs: 10_000, minBytes: 1, topics }
        const { responses } = await node.send(FetchRequest, FetchResponse, request)
        fetchOffset = present(responses[0]?.partitions[0], 'It is answered').highWatermark
      }
      return fetches
    }
    const counts = Promise.all(Array.from({ length: CONSUMERS }, follow))
    await scene.sleep(1_000)
    scene.node(1).process.machine.costs = { callMs: 0.1, callbackMs: 0.02 }
    for (let count = 0; count < RECORDS; count++)
      expect(await produce(producer, topic, 'x')).toBe(0)
    expect(Math.max(...(await counts))).toBeLessThan(RECORDS / 3)
  })
})

test.each([
  ['gzip', 300 * KIB],
  ['uncompressed', 10 * KIB],
] as const)(
  'a small client does not queue behind producers of short %s requests with %i bytes of records',
  async (codec, sizeBytes) => {
    const [PRODUCERS, CALL_MS] = [40, 5]
    const scene = new Scene(16 * MIB, { 'log.flush.before.ack': 'false' })
    await scene.run(async () => {
      const topic = await scene.open([1])
      const records = buildBatch([{ key: null, value: Buffer.alloc(sizeBytes) }], { codec })
      const topicData = [{ ...topic, partitionData: [{ index: 0, records }] }]
      const producers = await scene.connectMany(PRODUCERS)
      const request = { acks: 1, timeoutMs: 60_000, topicData }
      const round = () =>
        Promise.all(producers.map((node) => node.send(ProduceRequest, ProduceResponse, request)))
      await round()
      const longestMs = await scene.longestWaitDuring(async () => {
        scene.node(1).process.machine.costs = { callMs: CALL_MS }
        await round()
      })
      expect(scene.logEndOn(1)).toBe(2 * PRODUCERS)
      expect(longestMs).toBeLessThan((PRODUCERS * CALL_MS) / 2)
    })
  },
)

test('commits that have waited for the same leader take turns with a small client', async () => {
  const [GROUPS, CALL_MS] = [100, 1]
  const scene = new Scene(16 * MIB, {
    'log.flush.before.ack': 'false',
    'offsets.topic.replication.factor': '1',
    'offsets.topic.num.partitions': '1',
  })
  await scene.run(async () => {
    await scene.open([1])
    const consumers = await scene.connectMany(GROUPS)
    await consumers[0]?.send(FindCoordinatorRequest, FindCoordinatorResponse, {
      coordinatorKeys: ['g'],
    })
    await scene.start(2)
    const topic = await scene.create(
      'remote',
      Array.from({ length: 30 }, () => [2]),
    )
    const partitions = Array.from({ length: 30 }, (_, partitionIndex) => ({
      partitionIndex,
      committedOffset: 1,
      committedMetadata: '',
    }))
    const commits = () =>
      Promise.all(
        consumers.map(async (node, index) => {
          const { topics } = await node.send(OffsetCommitRequest, OffsetCommitResponse, {
            groupId: `g${index}`,
            generationIdOrMemberEpoch: -1,
            memberId: '',
            topics: [{ ...topic, partitions }],
          })
          expect(topics[0]?.partitions[0]?.errorCode).toBe(0)
        }),
      )
    scene.node(2).process.freeze()
    const committed = commits()
    await scene.sleep(200)
    const longestMs = await scene.longestWaitDuring(() => {
      scene.node(1).process.machine.costs = { callMs: CALL_MS }
      scene.node(2).process.thaw()
      return committed
    })
    expect(longestMs).toBeLessThan((GROUPS * CALL_MS) / 2)
  })
})

test('clients that ask at once for the metadata of all topics share a few answers', async () => {
  const CLIENTS = 30
  const scene = new Scene(MIB)
  await scene.run(async () => {
    await scene.open([1])
    await scene.create(
      'wide',
      Array.from({ length: 1_000 }, () => [1]),
    )
    const handler = handlers.find(({ api }) => api.key === MetadataRequest.key)
    const handle = vi.spyOn(present(handler, 'Metadata is served'), 'handle')
    onTestFinished(() => handle.mockRestore())
    const clients = await scene.connectMany(CLIENTS)
    scene.node(1).process.machine.costs = { callMs: 1 }
    const answers = await Promise.all(
      clients.map((node) => node.send(MetadataRequest, MetadataResponse, { topics: null })),
    )
    expect(new Set(answers.map((one) => JSON.stringify(one))).size).toBe(1)
    expect(handle.mock.calls.length).toBeLessThan(CLIENTS / 2)
  })
})
