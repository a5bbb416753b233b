/**
 * Partitions on which nothing happens are idle in their fetch sessions, and still miss nothing.
 *
 * @module-tag ci
 */
import { afterEach, describe, expect, test, vi } from 'vitest'
import { present } from '#foundation/base'
import { metadataRecord } from '#kafka/metadata'
import { errorCodes, FetchRequest, FetchResponse } from '#kafka/protocol'
import { NodeConnection } from '#kafka/rpc'
import { seeds } from '../../../../test/harness/depth.ts'
import { TestCluster, TOPIC_ID } from '../cluster.fixture.ts'
import type { ClusterOptions } from '../cluster.fixture.ts'
import { Follower } from '../follower/follower.ts'
import { Partition } from '../partition.ts'
import { Partitions } from '../partitions.ts'
import { SessionPartitions } from '../requests/session-partitions.ts'

const OTHER_ID = 'AAAAAAAAAAAAAAAAAAAAGw'

let cluster: TestCluster

afterEach(() => vi.restoreAllMocks())

const pass = (forMs: number) => cluster.world.run({ forMs })
const produce = (index = 0) => {
  const leader = cluster.broker(cluster.controller.partition(index).leader)
  return cluster.world.settle(cluster.produce(leader, 'x', -1, index))
}
const leaderOf = (index = 0) => present(cluster.broker(1).partition(index).leader, 'broker 1 leads')

/** Broker 1 leads the partitions 0, 3, 6, … */
async function startAndRest(options: Partial<ClusterOptions> = {}): Promise<void> {
  cluster = new TestCluster({ seed: 1, partitionCount: 6, ...options })
  await cluster.start()
  await pass(2_000)
}

/** From now on, collects the partitions that a leader reads or a follower looks at. */
function watchVisits(): () => number[] {
  const reads = (['fetchForConsumer', 'fetchForFollower'] as const).map((it) =>
    vi.spyOn(Partition.prototype, it),
  )
  const looks = [
    vi.spyOn(Follower.prototype, 'fetchPosition'),
    vi.spyOn(Follower.prototype, 'isReady', 'get'),
  ]
  return () => {
    const visited = [...reads, ...looks].flatMap(({ mock }) => mock.contexts as Follower[])
    // Test files share a process, so the spies may also see what an earlier one has left running.
    const open = cluster.brokers.flatMap(({ partitions }) => [
      ...(partitions?.openPartitions() ?? []),
    ])
    const own = visited.filter(({ replica }) => open.some((it) => it.replica === replica))
    return [...new Set(own.map(({ replica }) => replica.index))]
  }
}

/** Broker 1's next consumer read of partition 3 takes 200 ms. Meanwhile partition 0 gets a record. */
function produceDuringSlowRead(): void {
  const { world } = cluster
  const slow = cluster.broker(1).partition(3)
  vi.spyOn(slow, 'fetchForConsumer').mockImplementationOnce(async (spec) => {
    void cluster.produce(cluster.broker(1), 'x')
    await new Promise<void>((resolve) => void world.schedule(200, 'slow read', resolve))
    return slow.fetchForConsumer(spec)
  })
}

interface Known {
  readonly errorCode: number
  readonly highWatermark: number
  readonly logStartOffset: number
}

/** Reads all partitions from broker 1, with a session as Java does, or without one. */
class Consumer {
  readonly known = new Map<number, Known>()
  readonly offsets: number[]
  #connection: NodeConnection | null = null
  #sessionId = 0
  #sessionEpoch: number
  #asked: number[] = []

  constructor(usesSession: boolean) {
    this.#sessionEpoch = usesSession ? 0 : -1
    this.offsets = Array.from({ length: cluster.options.partitionCount ?? 1 }, () => 0)
  }

  /** Returns the partitions that the response names. */
  async poll(maxWaitMs = 0): Promise<number[]> {
    const partitions = this.offsets
      .map((fetchOffset, partition) => ({ partition, fetchOffset, partitionMaxBytes: 1e6 }))
      .filter(
        ({ partition, fetchOffset }) =>
          this.#sessionEpoch <= 0 || fetchOffset !== this.#asked[partition],
      )
    this.#asked = [...this.offsets]
    const request = {
      maxWaitMs,
      minBytes: 1,
      sessionId: this.#sessionId,
      sessionEpoch: this.#sessionEpoch,
      topics: [{ topic: 't', topicId: TOPIC_ID, partitions }],
      forgottenTopicsData: [],
    }
    const connection = await this.#connected()
    const answer = await cluster.world.settle(connection.send(FetchRequest, FetchResponse, request))
    expect(answer.errorCode).toBe(0)
    this.#sessionId = answer.sessionId
    if (this.#sessionEpoch >= 0) this.#sessionEpoch += 1
    const named = answer.responses.flatMap((topic) => topic.partitions)
    for (const { partitionIndex, errorCode, highWatermark, logStartOffset } of named) {
      this.known.set(partitionIndex, { errorCode, highWatermark, logStartOffset })
      if (errorCode === 0) this.offsets[partitionIndex] = highWatermark
    }
    return named.map(({ partitionIndex }) => partitionIndex)
  }

  async #connected(): Promise<NodeConnection> {
    if (this.#connection !== null) return this.#connection
    const { world } = cluster
    const { io } = world.machine(`consumer ${world.nowMs}`).process('consumer')
    const { address: host } = cluster.broker(1).machine
    const options = { ...io, host, port: 9092, clientId: 'c', timeoutMs: 30_000 }
    return (this.#connection = await world.settle(NodeConnection.connect(options)))
  }
}

test('leaders, followers and a consumer visit only the partition that is written to', async () => {
  await startAndRest({ partitionCount: 60 })
  const consumer = new Consumer(true)
  await consumer.poll()
  const visited = watchVisits()
  await consumer.poll(2_000)
  expect(visited()).toEqual([])
  for (let i = 0; i < 5; i++) {
    expect(await produce(3)).toBe(0)
    expect(await consumer.poll(500)).toEqual([3])
  }
  expect(visited()).toEqual([3])
})

describe('a follower in whose session the partition is idle', () => {
  const QUICK = { properties: { 'replica.lag.time.max.ms': '4000' } }

  test('counts as caught up until its last fetch, and no longer', async () => {
    await startAndRest(QUICK)
    await pass(8_000)
    cluster.broker(2).process?.freeze()
    void cluster.produce(cluster.broker(1), 'x')
    await pass(3_000)
    expect(cluster.controller.partition().isr).toEqual([1, 2, 3])
    await pass(4_000)
    expect(cluster.controller.partition().isr).toEqual([1, 3])
  })

  test('confirms its leader only while it still follows that leader', async () => {
    await startAndRest()
    await pass(5_000)
    const ageMs = (index: number) =>
      present(cluster.broker(1).process, 'it runs').io.clock.monotonicMs() -
      leaderOf(index).state.leadershipConfirmedMs
    expect(ageMs(0)).toBeLessThan(1_000)
    expect(
      await cluster.world.settle(Promise.resolve(leaderOf().lease.confirmLeadership(100))),
    ).toBe(true)
    cluster.metadataDelayMs.set(1, 60_000)
    cluster.controller.change(0, { leader: 2 })
    await pass(5_000)
    expect([ageMs(0) > 4_000, ageMs(3) < 1_000]).toEqual([true, true])
  })

  test("learns a high watermark that another follower's fetch has advanced", async () => {
    await startAndRest()
    cluster.broker(2).process?.freeze()
    const produced = produce()
    cluster.world.schedule(1_500, 'thaw', () => cluster.broker(2).process?.thaw())
    await produced
    await pass(600)
    expect(cluster.broker(3).partition().highWatermark).toBe(1)
  })

  test('learns a high watermark that moves after the partition was read and before it is idle', async () => {
    await startAndRest()
    const { world } = cluster
    cluster.broker(2).process?.freeze()
    void cluster.produce(cluster.broker(1), 'x')
    await pass(100)
    // Broker 3's waiting fetch will read partition 0, and then partition 3 slowly.
    const slow = cluster.broker(1).partition(3)
    vi.spyOn(slow, 'fetchForFollower').mockImplementationOnce(async (...call) => {
      cluster.broker(2).process?.thaw()
      await new Promise<void>((resolve) => void world.schedule(200, 'slow read', resolve))
      return slow.fetchForFollower(...call)
    })
    slow.replica.invalidateFetchSessions()
    await pass(2_000)
    expect(cluster.broker(3).partition().highWatermark).toBe(1)
  })

  test("and its leader learn each other's log start when it moves without an append", async () => {
    await startAndRest()
    for (let i = 0; i < 3; i++) await produce()
    await pass(2_000)
    void cluster.broker(2).partition().log.deleteRecordsBefore(1)
    await pass(600)
    expect(leaderOf().state.followers.map(({ logStart }) => logStart)).toEqual([1, 0])
    void cluster.broker(1).partition().log.deleteRecordsBefore(2)
    await pass(1_200)
    expect(leaderOf().lowWatermark).toBe(2)
  })

  test('rejoins the ISR after the controller has removed it', async () => {
    await startAndRest(QUICK)
    cluster.controller.change(0, { isr: [1, 3] })
    await pass(1_200)
    expect(cluster.controller.partition().isr).toEqual([1, 3, 2])
  })

  test('rejoins the ISR after its probation, if replica.lag.time.max.ms is not set', async () => {
    await startAndRest()
    cluster.controller.change(0, { isr: [1, 3] })
    await pass(4_900)
    expect(cluster.controller.partition().isr).toEqual([1, 3])
    await pass(1_300)
    expect(cluster.controller.partition().isr).toEqual([1, 3, 2])
  })

  test('leaves no listener on the leader after it has crashed', async () => {
    await startAndRest()
    for (const id of [2, 3]) cluster.crash(cluster.broker(id), false)
    await pass(2_000)
    await produce()
    expect(cluster.broker(1).partition().replica.followerFetchWaiters.count).toBe(0)
  })
})

describe('a consumer in whose session the partitions are idle', () => {
  test('gets a record as soon as it is committed', async () => {
    await startAndRest()
    const consumer = new Consumer(true)
    await consumer.poll()
    const { world } = cluster
    const startedMs = world.nowMs
    world.schedule(1_000, 'produce', () => void cluster.produce(cluster.broker(1), 'x'))
    expect(await consumer.poll(20_000)).toEqual([0])
    expect(world.nowMs - startedMs).toBeLessThan(1_100)
  })

  test('misses no record that comes after a partition was read and before it is idle', async () => {
    await startAndRest()
    const consumer = new Consumer(true)
    produceDuringSlowRead()
    await consumer.poll()
    expect(await consumer.poll()).toEqual([0])
  })

  test('does not wait when a record has come while another partition was read', async () => {
    await startAndRest()
    const consumer = new Consumer(true)
    await consumer.poll()
    cluster.broker(1).partition(3).replica.invalidateFetchSessions()
    produceDuringSlowRead()
    const startedMs = cluster.world.nowMs
    expect(await consumer.poll(20_000)).toEqual([0])
    expect(cluster.world.nowMs - startedMs).toBeLessThan(1_000)
  })

  test("gets OFFSET_NOT_AVAILABLE when the leader's lease has expired", async () => {
    await startAndRest({ partitionCount: 1 })
    const consumer = new Consumer(true)
    await consumer.poll()
    vi.spyOn(Partitions.prototype, 'hasControllerLease', 'get').mockReturnValue(false)
    await consumer.poll()
    vi.spyOn(Partition.prototype, 'isLeaseExpired', 'get').mockReturnValue(true)
    await consumer.poll()
    expect(consumer.known.get(0)?.errorCode).toBe(errorCodes.OFFSET_NOT_AVAILABLE)
  })

  test('gets OFFSET_NOT_AVAILABLE even if the lease was briefly renewed during its last fetch', async () => {
    await startAndRest({ partitionCount: 1 })
    const consumer = new Consumer(true)
    const hasControllerLease = vi.spyOn(Partitions.prototype, 'hasControllerLease', 'get')
    hasControllerLease.mockReturnValue(false)
    cluster.world.schedule(200, 'heartbeat', () => void hasControllerLease.mockReturnValue(true))
    await consumer.poll(500)
    hasControllerLease.mockReturnValue(false)
    vi.spyOn(Partition.prototype, 'isLeaseExpired', 'get').mockReturnValue(true)
    await consumer.poll()
    expect(consumer.known.get(0)?.errorCode).toBe(errorCodes.OFFSET_NOT_AVAILABLE)
  })

  test('gets a response at once when its session is evicted during a wait', async () => {
    await startAndRest({ partitionCount: 1 })
    const consumer = new Consumer(true)
    // The followers' sessions have nothing to add.
    const additions = vi.spyOn(SessionPartitions.prototype, 'addOrUpdate')
    await consumer.poll()
    const session = additions.mock.contexts[0] as SessionPartitions
    const { world } = cluster
    const startedMs = world.nowMs
    world.schedule(1_000, 'evict', () => session.clear())
    await consumer.poll(20_000)
    expect(world.nowMs - startedMs).toBeLessThan(1_100)
  })

  test('has all partitions read again when the ACLs change, but not for other metadata', async () => {
    await startAndRest({ partitionCount: 2 })
    const consumer = new Consumer(true)
    await consumer.poll()
    const visited = watchVisits()
    cluster.controller.commit(metadataRecord('topic', { name: 'u', topicId: OTHER_ID }))
    await consumer.poll(1_000)
    expect(visited()).toEqual([])
    const acl = {
      resourceType: 2,
      resourceName: 't',
      patternType: 3,
      principal: 'User:a',
      host: '*',
    }
    const entry = { id: OTHER_ID, ...acl, operation: 3, permissionType: 2 }
    cluster.controller.commit(metadataRecord('accessControlEntry', entry))
    await pass(20)
    const reads = vi.spyOn(Partition.prototype, 'fetchForConsumer')
    await consumer.poll()
    expect(reads).toHaveBeenCalledTimes(2)
  })

  test.each(seeds(1, 3, 10))(
    'sees the same offsets and errors as a consumer without a session, seed %i',
    async (seed) => {
      await startAndRest({ seed, partitionCount: 3 })
      const prng = cluster.world.prng('changes')
      const [withSession, without] = [new Consumer(true), new Consumer(false)]
      for (let step = 0; step < 25; step++) {
        const index = prng.int(0, 2)
        const { leader, isr } = cluster.controller.partition(index)
        const { log } = cluster.broker(leader).partition(index)
        await prng.pick<() => unknown>([
          () => produce(index),
          () => void log.deleteRecordsBefore(log.highWatermark),
          () => cluster.controller.change(index, { leader: prng.pick(isr) }),
          () => cluster.controller.change(index, { leader: -1, isr: [leader] }),
        ])()
        for (const settle of [() => {}, () => cluster.controller.elect()]) {
          settle()
          await pass(1_200)
          for (const consumer of [withSession, without]) await consumer.poll()
          const before = new Map(without.known)
          for (const consumer of [withSession, without]) await consumer.poll()
          // A follower may join the in-sync set between two polls, and then begins to answer.
          expect([before, without.known]).toContainEqual(withSession.known)
        }
      }
    },
  )
})
