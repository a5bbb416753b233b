/** Tests the brokers' responses while leaders and replicas change. */
import { describe, expect, test } from 'vitest'
import type { Io } from '#foundation/io'
import { metadataRecord } from '#kafka/metadata'
import {
  DeleteRecordsRequest,
  DeleteRecordsResponse,
  errorCodes,
  FetchRequest,
  FetchResponse,
  ListOffsetsRequest,
  ListOffsetsResponse,
} from '#kafka/protocol'
import { NodeConnection } from '#kafka/rpc'
import { TestCluster, TOPIC_ID } from '../cluster.fixture.ts'
import type { ClusterOptions } from '../cluster.fixture.ts'

class Bench {
  readonly cluster: TestCluster
  #io: Io | null = null

  constructor(options: Partial<ClusterOptions> = {}) {
    this.cluster = new TestCluster({ seed: 1, ...options })
  }

  async start(): Promise<this> {
    await this.cluster.start()
    const { world } = this.cluster
    world.machine('client').start('client', ({ io }) => {
      this.#io = io
      return Promise.resolve()
    })
    await world.run({ forMs: 5 })
    return this
  }

  async produce(count: number, brokerId = 1): Promise<void> {
    for (let i = 0; i < count; i++) {
      const produced = this.cluster.produce(this.cluster.broker(brokerId), `r${i}`)
      expect(await this.cluster.world.settle(produced)).toBe(0)
    }
  }

  async connect(brokerId: number): Promise<NodeConnection> {
    const { network, clock } = this.#io as Io
    const { address: host } = this.cluster.broker(brokerId).machine
    const options = { network, clock, host, port: 9092, clientId: 'c', timeoutMs: 5_000 }
    return this.cluster.world.settle(NodeConnection.connect(options))
  }

  async fetch(brokerId: number, call: FetchCall) {
    const connection = await this.connect(brokerId)
    const partition = {
      partition: 0,
      currentLeaderEpoch: call.leaderEpoch ?? -1,
      fetchOffset: call.offset ?? 0,
      partitionMaxBytes: call.partitionMaxBytes ?? 1_000_000,
    }
    const request = {
      replicaId: -1,
      replicaState: { replicaId: call.replicaId ?? -1, replicaEpoch: -1 },
      maxWaitMs: call.maxWaitMs ?? 0,
      minBytes: call.minBytes ?? 1,
      maxBytes: 1_000_000,
      rackId: call.rackId ?? '',
      topics: [{ topic: 't', topicId: TOPIC_ID, partitions: [partition] }],
      forgottenTopicsData: [],
    }
    const answer = await this.cluster.world.settle(
      connection.send(FetchRequest, FetchResponse, request, {
        versionMax: call.versionMax ?? Infinity,
      }),
    )
    connection.close()
    const found = answer.responses[0]?.partitions[0]
    if (found === undefined) throw new Error(`No answer: ${answer.errorCode}`)
    return found
  }

  async listOffset(brokerId: number, timestamp: number, replicaId = -1, versionMax = Infinity) {
    const connection = await this.connect(brokerId)
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, timestamp }] }]
    const answer = await this.cluster.world.settle(
      connection.send(
        ListOffsetsRequest,
        ListOffsetsResponse,
        { replicaId, topics },
        { versionMax },
      ),
    )
    connection.close()
    return answer.topics[0]?.partitions[0]
  }

  async deleteRecords(brokerId: number, offset: number) {
    const connection = await this.connect(brokerId)
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset }] }]
    const answer = await this.cluster.world.settle(
      connection.send(DeleteRecordsRequest, DeleteRecordsResponse, { topics, timeoutMs: 3_000 }),
    )
    connection.close()
    return answer.topics[0]?.partitions[0]
  }

  setTopicConfig(name: string, value: string): void {
    const record = { resourceType: 2, resourceName: 't', name, value }
    this.cluster.controller.commit(metadataRecord('config', record))
  }
}

interface FetchCall {
  readonly offset?: number
  readonly rackId?: string
  readonly leaderEpoch?: number
  readonly replicaId?: number
  readonly partitionMaxBytes?: number
  readonly minBytes?: number
  readonly maxWaitMs?: number
  readonly versionMax?: number
}

const RACKS = {
  'replica.selector.class': 'org.apache.kafka.common.replica.RackAwareReplicaSelector',
}

describe('fetching from the nearest replica (KIP-392)', () => {
  test('the leader names an in-sync follower in the rack, which serves up to its high watermark', async () => {
    const bench = await new Bench({ racks: ['a', 'b', 'c'], properties: RACKS }).start()
    await bench.produce(3)
    await bench.cluster.world.run({ forMs: 1_000 })
    const hint = await bench.fetch(1, { rackId: 'b' })
    expect(hint).toMatchObject({ errorCode: 0, preferredReadReplica: 2 })
    expect(hint.records?.length).toBe(0)
    expect((await bench.fetch(1, { rackId: 'a' })).preferredReadReplica).toBe(-1)
    expect((await bench.fetch(1, { rackId: 'x' })).records?.length).toBeGreaterThan(0)
    const read = await bench.fetch(2, { rackId: 'b' })
    expect(read).toMatchObject({ errorCode: 0, highWatermark: 3 })
    expect(read.records?.length).toBeGreaterThan(0)
    const beyond = { rackId: 'b', offset: 4 }
    const { leaderEpoch } = bench.cluster.controller.partition()
    expect((await bench.fetch(2, { ...beyond, leaderEpoch })).errorCode).toBe(
      errorCodes.OFFSET_OUT_OF_RANGE,
    )
    // Without an epoch, the consumer may take this node for the leader and reset its position.
    expect((await bench.fetch(2, beyond)).errorCode).toBe(errorCodes.NOT_LEADER_OR_FOLLOWER)
  })

  test('without a selector no consumer is redirected', async () => {
    const bench = await new Bench({ racks: ['a', 'b', 'c'] }).start()
    await bench.produce(1)
    expect((await bench.fetch(1, { rackId: 'b' })).preferredReadReplica).toBe(-1)
  })
})

describe("a follower's Fetch", () => {
  test('gets a retriable error if its sender is no replica, or its receiver is not the leader', async () => {
    const bench = await new Bench().start()
    expect((await bench.fetch(1, { replicaId: 7 })).errorCode).toBe(errorCodes.UNKNOWN_LEADER_EPOCH)
    expect(await bench.fetch(2, { replicaId: 3 })).toMatchObject({
      errorCode: errorCodes.NOT_LEADER_OR_FOLLOWER,
      currentLeader: { leaderId: 1, leaderEpoch: 0 },
    })
  })
})

test('a lagging consumer does not wait for minBytes when its size limit has ended the read', async () => {
  const bench = await new Bench().start()
  await bench.produce(50)
  const startMs = bench.cluster.world.nowMs
  const limits = { partitionMaxBytes: 1_000, minBytes: 1_000, maxWaitMs: 5_000 }
  const { records } = await bench.fetch(1, limits)
  expect(records?.length).toBeLessThan(1_000)
  expect(bench.cluster.world.nowMs - startMs).toBeLessThan(100)
})

describe('a single replica after kill -9, while a slow disk flushes what it has recovered', () => {
  async function restarted(): Promise<Bench> {
    const bench = await new Bench({ nodeCount: 1, log: { flushBeforeAck: true } }).start()
    const { cluster } = bench
    const broker = cluster.broker(1)
    await cluster.world.settle(Promise.resolve(broker.open()))
    await bench.produce(3)
    cluster.crash(broker, false)
    const effect = { kind: 'delay', delayMs: 900 } as const
    broker.machine.volume.faults.inject({ operations: ['sync'], path: /t-0\/.*log$/u, effect })
    await cluster.world.settle(broker.start())
    await cluster.world.run({ forMs: 20 })
    return bench
  }

  test('does not report an empty topic to the first Fetch', async () => {
    const fetched = await (await restarted()).fetch(1, { maxWaitMs: 10 })
    expect(fetched).toMatchObject({ errorCode: 0, highWatermark: 3 })
    expect(fetched.records?.length).toBeGreaterThan(0)
  })

  test.each([
    [-1, 3],
    [2, 2],
  ])('moves the log start as DeleteRecords with offset %i asks', async (offset, lowWatermark) => {
    const deleted = await (await restarted()).deleteRecords(1, offset)
    expect(deleted).toMatchObject({ errorCode: 0, lowWatermark })
  })
})

test.each([0, 30, 700])(
  'confirmed DeleteRecords survives a power cut of each replica, if followers sync in %i ms',
  async (delayMs) => {
    const bench = await new Bench().start()
    const { cluster } = bench
    const { world, brokers } = cluster
    await bench.produce(3)
    await world.run({ forMs: 1_000 })
    const effect = { kind: 'delay', delayMs } as const
    for (const { machine } of brokers.slice(1))
      machine.volume.faults.inject({ operations: ['sync'], path: /log-start-offset/u, effect })
    const startMs = world.nowMs
    expect(await bench.deleteRecords(1, 2)).toMatchObject({ errorCode: 0, lowWatermark: 2 })
    // It does not wait for the end of the followers' long polls.
    expect(world.nowMs - startMs).toBeLessThan(1.5 * delayMs + 200)
    for (const broker of brokers) cluster.crash(broker, true)
    for (const broker of brokers) await world.settle(broker.start())
    await world.run({ forMs: 100 })
    expect(brokers.map((broker) => broker.partition().log.logStart)).toEqual([2, 2, 2])
  },
)

test('a replica that has missed DeleteRecords rejoins the ISR only with the new log start', async () => {
  const bench = await new Bench().start()
  const { cluster } = bench
  const { world, controller } = cluster
  const away = cluster.broker(3)
  await bench.produce(3)
  await world.run({ forMs: 1_000 })
  cluster.crash(away, false)
  await world.run({ forMs: 100 })
  expect(await bench.deleteRecords(1, 2)).toMatchObject({ errorCode: 0 })
  await world.settle(away.start())
  for (let ms = 0; ms < 3_000 && !controller.partition().isr.includes(3); ms++)
    await world.run({ forMs: 1 })
  expect(controller.partition().isr).toContain(3)
  expect(away.partition().log.durableLogStart).toBe(2)
})

test('an out-of-sync follower serves its records, but sends a consumer at its end to the leader', async () => {
  const bench = await new Bench().start()
  const { world, controller, brokers } = bench.cluster
  await bench.produce(1)
  await world.run({ forMs: 1_000 })
  world.network.block(brokers[0]!.machine, brokers[1]!.machine)
  controller.fence(brokers[1]!)
  await bench.produce(2)
  expect((await bench.fetch(2, {})).records?.length).toBeGreaterThan(0)
  // After OFFSET_OUT_OF_RANGE the consumer at offset 3 would skip or repeat records.
  for (const offset of [1, 3]) {
    expect(await bench.fetch(2, { offset })).toMatchObject({
      errorCode: errorCodes.NOT_LEADER_OR_FOLLOWER,
      currentLeader: { leaderId: 1 },
    })
  }
})

describe('a new leader whose high watermark has not reached the start of its epoch', () => {
  /** Broker 2 leads. It has 3 committed records and knows of 2, until broker 3 can reach it. */
  async function failOver(options: Partial<ClusterOptions> = {}): Promise<Bench> {
    const bench = await new Bench(options).start()
    const { world, controller, brokers } = bench.cluster
    await bench.produce(3)
    for (const other of brokers.slice(1)) {
      world.network.block(other.machine, brokers[0]!.machine)
      world.network.block(brokers[0]!.machine, other.machine)
    }
    expect(brokers[1]!.partition().highWatermark).toBe(2)
    world.network.block(brokers[2]!.machine, brokers[1]!.machine)
    controller.change(0, { leader: 2, isr: [2, 3] })
    await world.run({ forMs: 20 })
    return bench
  }

  test('serves committed records, and answers a fetch at its end with a retriable error', async () => {
    const bench = await failOver()
    const { world } = bench.cluster
    expect((await bench.fetch(2, { offset: 1 })).records?.length).toBeGreaterThan(0)
    const startMs = world.nowMs
    const atEnd = await bench.fetch(2, { offset: 2, maxWaitMs: 300 })
    expect(atEnd.errorCode).toBe(errorCodes.OFFSET_NOT_AVAILABLE)
    // Java's consumer fetches again without a pause.
    expect(world.nowMs - startMs).toBeGreaterThanOrEqual(300)
    const old = await bench.fetch(2, { offset: 2, versionMax: 10 })
    expect(old.errorCode).toBe(errorCodes.NOT_LEADER_OR_FOLLOWER)
  })

  test('does not redirect a consumer to a follower', async () => {
    const bench = await failOver({ racks: ['a', 'b', 'c'], nodeCount: 3, properties: RACKS })
    const { leader } = bench.cluster.broker(2).partition()
    leader?.onFollowerFetch({
      nodeId: 3,
      brokerEpoch: -1,
      fetchOffset: 2,
      logStart: 0,
      connection: {},
    })
    expect((await bench.fetch(2, { rackId: 'c', offset: 2 })).preferredReadReplica).toBe(-1)
  })

  test('deletes records below the high watermark, and answers other deletions with a retriable error', async () => {
    const bench = await failOver()
    for (const offset of [-1, 3]) {
      const { errorCode } = (await bench.deleteRecords(2, offset)) ?? {}
      expect(errorCode).toBe(errorCodes.LEADER_NOT_AVAILABLE)
    }
    const { log } = bench.cluster.broker(2).partition()
    expect(log.logStart).toBe(0)
    await bench.deleteRecords(2, 1)
    expect(log.logStart).toBe(1)
  })

  test('delays ListOffsets briefly, and answers it when the follower has fetched', async () => {
    const bench = await failOver()
    const { world } = bench.cluster
    const { leader } = bench.cluster.broker(2).partition()
    const follower = { nodeId: 3, brokerEpoch: -1, fetchOffset: 3, logStart: 0, connection: {} }
    world.schedule(
      100,
      'fetch',
      () => void leader?.onFollowerFetch(follower),
      bench.cluster.broker(2).process,
    )
    expect(await bench.listOffset(2, -1)).toMatchObject({ errorCode: 0, offset: 3 })
  })

  test('does not list the latest offset', async () => {
    const bench = await failOver()
    const { world, brokers } = bench.cluster
    const asked = await bench.listOffset(2, -1)
    expect(asked).toMatchObject({ errorCode: errorCodes.OFFSET_NOT_AVAILABLE })
    // Clients of that version do not know OFFSET_NOT_AVAILABLE.
    const old = await bench.listOffset(2, -1, -1, 4)
    expect(old).toMatchObject({ errorCode: errorCodes.LEADER_NOT_AVAILABLE })
    expect(await bench.listOffset(2, -2)).toMatchObject({ errorCode: 0, offset: 0 })
    expect(await bench.listOffset(2, -1, 3)).toMatchObject({ errorCode: 0, offset: 3 })
    world.network.unblock(brokers[2]!.machine, brokers[1]!.machine)
    await world.run({ forMs: 3_000 })
    expect(await bench.listOffset(2, -1)).toMatchObject({ errorCode: 0, offset: 3 })
  })
})

describe('as replicas are added, removed and restarted', () => {
  test('a removed replica is deleted, and copies the whole log when it is added again', async () => {
    const bench = await new Bench().start()
    const { world, controller } = bench.cluster
    await bench.produce(3)
    controller.change(0, { replicas: [1, 2], isr: [1, 2] })
    await world.run({ forMs: 50 })
    expect(bench.cluster.broker(3).logs?.get('t', 0)).toBeNull()
    await bench.produce(1)
    controller.change(0, { replicas: [1, 2, 3] })
    await world.run({ forMs: 1_000 })
    expect(bench.cluster.broker(3).partition().log.logEnd).toBe(4)
    expect(controller.partition().isr).toEqual([1, 2, 3])
  })

  test("a follower that was down for longer than the retention restarts at the leader's log start", async () => {
    const bench = await new Bench({ log: { segmentBytes: 200 } }).start()
    const { world, brokers } = bench.cluster
    await bench.produce(2)
    bench.cluster.crash(brokers[2]!, false)
    await world.run({ forMs: 50 })
    await bench.produce(8)
    await world.settle(brokers[0]!.partition().log.deleteRecordsBefore(6))
    await world.settle(brokers[2]!.start())
    await world.run({ forMs: 2_000 })
    const { log } = brokers[2]!.partition()
    expect([log.logStart, log.logEnd]).toEqual([6, 10])
    expect(bench.cluster.controller.partition().isr).toEqual([1, 2, 3])
  })

  test("the followers adopt the leader's log start", async () => {
    const bench = await new Bench().start()
    const { world, brokers } = bench.cluster
    await bench.produce(5)
    await world.settle(brokers[0]!.partition().log.deleteRecordsBefore(3))
    await world.run({ forMs: 1_000 })
    for (const broker of brokers) expect(broker.partition().log.logStart).toBe(3)
  })

  test('the followers of an uncleanly elected leader truncate the records that it lacks', async () => {
    const bench = await new Bench().start()
    const { world, controller, brokers } = bench.cluster
    await bench.produce(2)
    bench.cluster.crash(brokers[2]!, false)
    await world.run({ forMs: 50 })
    await bench.produce(3)
    bench.cluster.crash(brokers[0]!, false)
    bench.cluster.crash(brokers[1]!, false)
    await world.settle(brokers[2]!.start())
    controller.elect(true)
    await world.run({ forMs: 50 })
    await bench.produce(1, 3)
    for (const broker of brokers.slice(0, 2)) await world.settle(broker.start())
    await world.run({ forMs: 3_000 })
    expect(controller.partition().leader).toBe(3)
    expect(controller.partition().isr.toSorted((a, b) => a - b)).toEqual([1, 2, 3])
    for (const broker of brokers) expect(broker.partition().log.logEnd).toBe(3)
  })
})

describe('a replica fetcher', () => {
  test('fetches a new partition without waiting for the fetch that is parked at the leader', async () => {
    const bench = await new Bench({ partitionCount: 4 }).start()
    const { world, controller } = bench.cluster
    await world.run({ forMs: 2_000 })
    // Partition 1 moves from broker 2 to broker 1, from whom the others fetch already.
    controller.change(1, { leader: 1 })
    await world.run({ forMs: 20 })
    const begunMs = world.nowMs
    expect(await world.settle(bench.cluster.produce(bench.cluster.broker(1), 'x', -1, 1))).toBe(0)
    expect(world.nowMs - begunMs).toBeLessThan(60)
  })

  test('retries a new partition promptly if its leader learns late that it leads', async () => {
    const bench = await new Bench({ partitionCount: 4 }).start()
    const { world, controller, brokers } = bench.cluster
    await world.run({ forMs: 2_000 })
    // Broker 1 is the last to learn that it leads partition 1, and refuses earlier fetches.
    bench.cluster.metadataDelayMs.set(1, 30)
    controller.change(1, { leader: 1 })
    await world.run({ forMs: 60 })
    const begunMs = world.nowMs
    expect(await world.settle(bench.cluster.produce(brokers[0]!, 'x', -1, 1))).toBe(0)
    expect(world.nowMs - begunMs).toBeLessThan(120)
  })

  test('opens another connection if the first is slow, so its follower stays in sync', async () => {
    const bench = await new Bench({ partitionCount: 4 }).start()
    const { world, controller } = bench.cluster
    await world.run({ forMs: 2_000 })
    bench.cluster.connectDelaysMs.push(3_000, 3_000, 3_000)
    controller.change(1, { leader: 1 })
    await world.run({ forMs: 20 })
    const begunMs = world.nowMs
    expect(await world.settle(bench.cluster.produce(bench.cluster.broker(1), 'x', -1, 0))).toBe(0)
    expect(world.nowMs - begunMs).toBeLessThan(700)
    expect(controller.partition().isr).toHaveLength(3)
    const linkCount = world.network.links.size
    await world.run({ forMs: 5_000 })
    expect(world.network.links.size).toBe(linkCount)
  })

  test("backs off while the leader's port refuses connections", async () => {
    const bench = await new Bench({
      nodeCount: 2,
      properties: { 'replica.fetch.backoff.ms': '1000' },
    }).start()
    const { world, brokers } = bench.cluster
    brokers[0]!.process?.kill()
    await world.run({ forMs: 100 })
    const before = world.eventCount
    await world.run({ forMs: 60_000 })
    expect(world.eventCount - before).toBeLessThan(2_000)
  })

  test("outside the ISR catches up under the leader's or the follower's throttle", async () => {
    for (const side of ['leader', 'follower']) {
      const key = `${side}.replication.throttled`
      const properties = { [`${key}.rate`]: '1000', 'replica.fetch.max.bytes': '600' }
      const bench = await new Bench({ properties }).start()
      const { world, brokers, controller } = bench.cluster
      bench.cluster.crash(brokers[2]!, false)
      await world.run({ forMs: 50 })
      for (let i = 0; i < 20; i++) {
        await world.settle(bench.cluster.produce(brokers[0]!, 'x'.repeat(500)))
      }
      bench.setTopicConfig(`${key}.replicas`, side === 'leader' ? '0:1' : '*')
      bench.setTopicConfig('max.message.bytes', '100')
      await world.run({ forMs: 50 })
      await world.settle(brokers[2]!.start())
      const begunMs = world.nowMs
      await world.run({ forMs: 60_000, until: () => controller.partition().isr.length === 3 })
      expect(controller.partition().isr).toHaveLength(3)
      // The follower fetches 11 KB, one batch at a time, at 1 KB a second.
      expect(world.nowMs - begunMs).toBeGreaterThan(8_000)
      for (let i = 0; i < 3; i++) {
        await world.settle(bench.cluster.produce(brokers[0]!, 'y'))
      }
      expect(world.nowMs - begunMs).toBeLessThan(30_000)
    }
  })
})
