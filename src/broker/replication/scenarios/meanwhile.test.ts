/** Tests events that overlap a pending request, a truncation, a recovery or a log dir failure. */
import { beforeEach, describe, expect, test } from 'vitest'
import { metadataRecord } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { buildBatch, readBatchHeader } from '#kafka/records'
import { TestCluster } from '../cluster.fixture.ts'
import type { ClusterOptions, TestBroker } from '../cluster.fixture.ts'
import type { AppendOutcome } from '../leader/append.ts'
import { awaitLowWatermark } from '../requests/log-start-wait.ts'

let cluster: TestCluster

async function start(options: Partial<ClusterOptions> = {}): Promise<TestBroker[]> {
  cluster = new TestCluster({ seed: 1, ...options })
  await cluster.start()
  return [...cluster.brokers]
}

function pass(forMs: number): Promise<void> {
  return cluster.world.run({ forMs })
}

async function until(isSo: () => boolean): Promise<void> {
  for (let tries = 0; tries < 60_000 && !isSo(); tries++) await pass(1)
  expect(isSo()).toBe(true)
}

/** Cuts or restores the network between one broker and all others. */
function cut(broker: TestBroker, isCut: boolean): void {
  const { network } = cluster.world
  for (const { machine } of cluster.brokers) {
    if (machine === broker.machine) continue
    for (const [from, to] of [
      [machine, broker.machine],
      [broker.machine, machine],
    ] as const) {
      if (isCut) network.block(from, to)
      else network.unblock(from, to)
    }
  }
}

test('a follower that loses its tail during its ISR expansion does not join with its old offset', async () => {
  const options = { minInsyncReplicas: 1, properties: { 'replica.fetch.max.bytes': '100' } }
  const [one, , three] = (await start(options)) as [TestBroker, TestBroker, TestBroker]
  const { controller, world } = cluster
  cluster.crash(three, false)
  await pass(100)
  controller.refuseWith = errorCodes.NOT_CONTROLLER
  await world.settle(three.start())
  await until(() => one.partition().leader?.state.isr.pending?.isr.includes(3) === true)
  const values = Array.from({ length: 300 }, (_, i) => `value ${i}`)
  const produced = values.map((value) => cluster.produce(one, value))
  expect(new Set(await world.settle(Promise.all(produced)))).toEqual(new Set([0]))
  cluster.crash(three, true)
  await pass(50)
  await world.settle(three.start())
  controller.refuseWith = null
  await until(() => controller.partition().isr.includes(3))
  expect(three.partition().log.logEnd).toBeGreaterThanOrEqual(one.partition().highWatermark)
})

test('a replica that is removed and added again during a truncation catches up with the others', async () => {
  const [one, two, three] = (await start()) as [TestBroker, TestBroker, TestBroker]
  const { controller, world } = cluster
  await world.settle(cluster.produce(one, 'a'))
  cut(one, true)
  void cluster.produce(one, 'nobody else has it')
  await pass(10)
  controller.change(0, { leader: 2, isr: [2, 3] })
  await pass(50)
  await world.settle(cluster.produce(two, 'b'))
  const effect = { kind: 'delay', delayMs: 300 } as const
  const operations = ['sync', 'syncDirectory'] as const
  one.machine.volume.faults.inject({ operations: [...operations], times: Infinity, effect })
  cut(one, false)
  await until(() => one.partition().follower?.isReady === false)
  controller.change(0, { replicas: [2, 3] })
  await pass(20)
  controller.change(0, { replicas: [2, 3, 1] })
  await until(() => controller.partition().isr.includes(1))
  await pass(5_000)
  expect(one.partition().isUsable).toBe(true)
  expect(one.partition().log.logEnd).toBe(three.partition().log.logEnd)
})

describe('when a log dir fails', () => {
  let one: TestBroker
  let three: TestBroker

  beforeEach(async () => {
    ;[one, , three] = (await start()) as [TestBroker, TestBroker, TestBroker]
    await cluster.world.settle(cluster.produce(one, 'a'))
    await pass(1_000)
  })

  async function fail(broker: TestBroker): Promise<void> {
    const effect = { kind: 'fail', code: 'IO' } as const
    broker.machine.volume.faults.inject({ operations: ['sync'], effect })
    const flushed = broker.partition().log.flush()
    await cluster.world.settle(flushed.catch(() => {}))
    expect(broker.logs?.dirs[0]?.failure).not.toBeNull()
  }

  test('under a throttled follower, its fetcher does not crash', async () => {
    const config = { resourceType: 2, resourceName: 't', value: '*' }
    const name = 'follower.replication.throttled.replicas'
    cluster.controller.commit(metadataRecord('config', { ...config, name }))
    await pass(1_000)
    // Only a follower outside the ISR is throttled.
    expect(three.partition().replica.throttled.asFollower).toBe(false)
    cluster.controller.change(0, { isr: [1, 2] })
    await pass(1_000)
    expect(three.partition().replica.throttled.asFollower).toBe(true)
    await fail(three)
    void cluster.produce(one, 'b')
    // An unhandled rejection would fail the test.
    await pass(2_000)
  })

  test('under a leader, requests that wait for followers get KAFKA_STORAGE_ERROR', async () => {
    cut(one, true)
    const startMs = cluster.world.nowMs
    const produced = cluster.produce(one, 'b')
    await fail(one)
    expect(await cluster.world.settle(produced)).toBe(errorCodes.KAFKA_STORAGE_ERROR)
    expect(cluster.world.nowMs - startMs).toBeLessThan(1_000)
  })
})

test('the periodic check does not force open a log that is being recovered in the background', async () => {
  const [one, , three] = (await start()) as [TestBroker, TestBroker, TestBroker]
  const { world } = cluster
  for (let i = 0; i < 20; i++) await world.settle(cluster.produce(one, 'x'.repeat(10_000)))
  await pass(1_000)
  cluster.crash(three, false)
  await pass(1_000)
  const effect = { kind: 'delay', delayMs: 100_000 } as const
  three.machine.volume.faults.inject({ operations: ['read'], times: Infinity, effect })
  await world.settle(three.start())
  // The periodic check of leaders and followers runs during this time.
  await pass(40_000)
  expect(three.logs?.get('t', 0)?.openedLog).toBeNull()
})

test('DeleteRecords is answered only when a new leader could not serve the records again', async () => {
  const [one] = (await start()) as [TestBroker]
  const { world, controller } = cluster
  for (const value of ['a', 'b', 'c']) await world.settle(cluster.produce(one, value))
  // The fetches of the followers wait for more.
  await pass(100)
  const partition = one.partition()
  expect(await world.settle(partition.log.deleteRecordsBefore(3))).toBe(3)
  const { clock } = world.machine('clerk').process('clerk').io
  const startMs = world.nowMs
  expect(await world.settle(awaitLowWatermark(partition, 3, clock, 10_000))).toBe(0)
  expect(world.nowMs - startMs).toBeLessThan(100)
  cluster.crash(one, false)
  await pass(5_000)
  expect(cluster.broker(controller.partition().leader).partition().log.logStart).toBe(3)
})

describe('a DeleteRecords that waits for silent followers', () => {
  let waiting: Promise<number>
  let startMs = 0

  beforeEach(async () => {
    const [one] = (await start()) as [TestBroker]
    const { world } = cluster
    await world.settle(cluster.produce(one, 'a'))
    await pass(100)
    cut(one, true)
    await world.settle(one.partition().log.deleteRecordsBefore(1))
    const { clock } = world.machine('clerk').process('clerk').io
    startMs = world.nowMs
    waiting = awaitLowWatermark(one.partition(), 1, clock, 30_000)
    await pass(50)
  })

  test.each([
    ['the leadership moves', { leader: 2, isr: [1, 2] }, errorCodes.NOT_LEADER_OR_FOLLOWER],
    ['they are removed from the replicas', { replicas: [1], isr: [1] }, 0],
  ])('is answered at once when %s', async (_what, change, errorCode) => {
    cluster.controller.change(0, change)
    expect(await cluster.world.settle(waiting)).toBe(errorCode)
    expect(cluster.world.nowMs - startMs).toBeLessThan(1_000)
  })
})

test('a new leader accepts a producer whose earlier batches were deleted before it copied the log', async () => {
  const [one, , three] = (await start({ log: { retentionMs: -1 } })) as [
    TestBroker,
    TestBroker,
    TestBroker,
  ]
  const { controller, world } = cluster
  const send = (broker: TestBroker, baseSequence: number): AppendOutcome => {
    const record = { key: null, value: Buffer.from('x') }
    const buffer = buildBatch([record], { producerId: 7, producerEpoch: 0, baseSequence })
    return broker.partition().append({ buffer, header: readBatchHeader(buffer, 0) }, 1)
  }
  controller.change(0, { replicas: [1, 2], isr: [1, 2] })
  await pass(100)
  for (let sequence = 0; sequence < 3; sequence++) expect(send(one, sequence).ok).toBe(true)
  await pass(1_000)
  await world.settle(one.partition().log.deleteRecordsBefore(3))
  controller.change(0, { replicas: [1, 2, 3] })
  await until(() => controller.partition().isr.includes(3))
  controller.change(0, { leader: 3 })
  await pass(200)
  expect(send(three, 3)).toMatchObject({ ok: true, baseOffset: 3 })
})

test('waiting consumers are notified of the new bytes at each advance of the high watermark', async () => {
  const [one] = (await start({ properties: { 'replica.fetch.max.bytes': '100' } })) as [TestBroker]
  await pass(100)
  const told: number[] = []
  one.partition().replica.consumerFetchWaiters.add({ notify: (bytes) => told.push(bytes) })
  const produced = Array.from({ length: 5 }, () => cluster.produce(one, 'x'.repeat(1_000)))
  await cluster.world.settle(Promise.all(produced))
  expect(told).toHaveLength(5)
  for (const bytes of told) expect(bytes).toBeGreaterThan(1_000)
})
