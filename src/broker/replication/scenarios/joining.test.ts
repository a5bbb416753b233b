/** Tests replicas that join, rejoin and leave under difficult conditions. */
import { expect, test } from 'vitest'
import { metadataRecord } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { buildBatch, readBatchHeader } from '#kafka/records'
import { TestCluster, TOPIC_ID } from '../cluster.fixture.ts'
import type { ClusterOptions, TestBroker } from '../cluster.fixture.ts'

let cluster: TestCluster

async function start(options: Partial<ClusterOptions> = {}): Promise<TestBroker[]> {
  cluster = new TestCluster({ seed: 1, ...options })
  await cluster.start()
  return [...cluster.brokers]
}

function pass(forMs: number): Promise<void> {
  return cluster.world.run({ forMs })
}

test('a new replica copies a log that begins within a batch', async () => {
  const [one, , three] = (await start()) as [TestBroker, TestBroker, TestBroker]
  cluster.controller.change(0, { replicas: [1, 2], isr: [1, 2] })
  await pass(100)
  for (let i = 0; i < 3; i++) {
    const records = Array.from({ length: 10 }, () => ({ key: null, value: Buffer.from('x') }))
    const buffer = buildBatch(records, {})
    one.partition().append({ buffer, header: readBatchHeader(buffer, 0) }, 1)
  }
  await pass(1_000)
  await cluster.world.settle(one.partition().log.deleteRecordsBefore(5))
  cluster.controller.change(0, { replicas: [1, 2, 3] })
  await pass(5_000)
  const { logStart, logEnd } = three.partition().log
  expect([logStart, logEnd, cluster.controller.partition().isr]).toEqual([5, 30, [1, 2, 3]])
})

test.each([2, 3])(
  'a replica whose disk was full while its log loaded takes its role later, with leader %i',
  async (leader) => {
    const [one, , three] = (await start()) as [TestBroker, TestBroker, TestBroker]
    const { world, controller } = cluster
    for (let i = 0; i < 20; i++) await world.settle(cluster.produce(one, 'x'.repeat(10_000)))
    await pass(1_000)
    cluster.crash(three, false)
    await pass(1_000)
    const { faults } = three.machine.volume
    const slowly = { kind: 'delay', delayMs: 500 } as const
    const hurry = faults.inject({ operations: ['read'], times: Infinity, effect: slowly })
    await world.settle(three.start())
    await pass(50)
    expect(three.logs?.get('t', 0)?.openedLog).toBeNull()
    controller.change(0, { leader, isr: [1, 2, 3] })
    const makeRoom = faults.inject({
      operations: ['write', 'truncate', 'writeFile'],
      path: /t-0/u,
      times: Infinity,
      effect: { kind: 'fail', code: 'NO_SPACE' },
    })
    await pass(10_000)
    makeRoom()
    hurry()
    await pass(60_000)
    const partition = three.partition()
    expect([partition.leader === null, partition.follower === null]).toEqual(
      leader === 3 ? [false, true] : [true, false],
    )
  },
)

test('a follower that dies while it joins the ISR does not block waiting producers', async () => {
  const [one, two] = (await start({ nodeCount: 2 })) as [TestBroker, TestBroker]
  const { world, controller } = cluster
  cluster.crash(two, false)
  await pass(500)
  controller.refuseWith = errorCodes.NOT_CONTROLLER
  await world.settle(two.start())
  const isAsked = (): boolean => one.partition().leader?.state.isr.pending?.isr.includes(2) === true
  for (let i = 0; i < 3_000 && !isAsked(); i++) await pass(1)
  expect(isAsked()).toBe(true)
  cluster.crash(two, false)
  const startMs = world.nowMs
  const produced = cluster.produce(one, 'a')
  await pass(20)
  controller.refuseWith = null
  expect(await world.settle(produced)).toBe(0)
  expect(world.nowMs - startMs).toBeLessThan(2_000)
})

test('a replica that was reassigned while its broker was down is kept as a stray and not served', async () => {
  const [one, , three] = (await start()) as [TestBroker, TestBroker, TestBroker]
  await cluster.world.settle(cluster.produce(one, 'a'))
  cluster.crash(three, false)
  await pass(100)
  cluster.controller.change(0, { replicas: [1, 2], isr: [1, 2] })
  await pass(100)
  await cluster.world.settle(three.start())
  await pass(200)
  expect(three.logs?.get('t', 0)).toBeNull()
  expect(three.logs?.dirs[0]?.strays).toEqual(['t-0'])
})

test('a running broker that learns of a removal and a new assignment at once starts empty', async () => {
  const [one, , three] = (await start()) as [TestBroker, TestBroker, TestBroker]
  await cluster.world.settle(cluster.produce(one, 'a'))
  const which = { topicId: TOPIC_ID, partitionId: 0 }
  cluster.controller.commit(
    metadataRecord('partitionChange', { ...which, replicas: [1, 2], isr: [1, 2], leader: 1 }),
    metadataRecord('partitionChange', { ...which, replicas: [1, 2, 3], addingReplicas: [3] }),
  )
  await pass(30_000)
  expect(three.logs?.dirs[0]?.strays).toEqual([expect.stringMatching(/^t-0\..*-stray$/)])
  expect([three.partition().log.logEnd, cluster.controller.partition().isr]).toEqual([1, [1, 2, 3]])
})

test('a batch that is retried after a failed flush is acknowledged once it is on disk', async () => {
  const [one] = (await start({ nodeCount: 1, log: { flushBeforeAck: true } })) as [TestBroker]
  const { world } = cluster
  await world.settle(Promise.resolve(one.open()))
  const effect = { kind: 'fail', code: 'TOO_MANY_FILES' } as const
  one.machine.volume.faults.inject({ operations: ['syncDirectory'], effect })
  const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0 }
  const buffer = buildBatch([{ key: null, value: Buffer.from('x') }], producer)
  const codes: number[] = []
  for (let tries = 0; tries < 2; tries++) {
    const again = Buffer.from(buffer)
    const batch = { buffer: again, header: readBatchHeader(again, 0) }
    codes.push(await world.settle(cluster.send(one, batch)))
  }
  expect(codes).toEqual([errorCodes.KAFKA_STORAGE_ERROR, 0])
})

test('a follower whose full disk refuses records still deletes what its leader has deleted', async () => {
  const [one, , three] = (await start()) as [TestBroker, TestBroker, TestBroker]
  const { world } = cluster
  for (const value of ['a', 'b']) await world.settle(cluster.produce(one, value))
  const effect = { kind: 'fail', code: 'NO_SPACE', afterBytes: 0 } as const
  three.machine.volume.inject({ operations: ['write'], path: /\.log$/u, times: Infinity, effect })
  await pass(1_000)
  void cluster.produce(one, 'c')
  await pass(1_000)
  await world.settle(one.partition().log.deleteRecordsBefore(2))
  await pass(5_000)
  const { logStart, logEnd } = three.partition().log
  expect([logStart, logEnd]).toEqual([2, 2])
})

test('a follower that has failed on a full disk fetches again once there is room', async () => {
  const [one, , three] = (await start()) as [TestBroker, TestBroker, TestBroker]
  const { world } = cluster
  for (const value of ['a', 'b']) await world.settle(cluster.produce(one, value))
  const { follower } = three.partition()
  // A change of the partition would restart the follower too.
  cluster.metadataDelayMs.set(3, 600_000)
  const effect = { kind: 'fail', code: 'NO_SPACE' } as const
  const makeRoom = three.machine.volume.inject({ path: /log-start/u, times: Infinity, effect })
  await world.settle(one.partition().log.deleteRecordsBefore(1))
  await pass(2_000)
  expect(follower?.isFailed).toBe(true)

  makeRoom()
  void cluster.produce(one, 'c')
  await pass(60_000)
  expect(three.partition().log.logEnd).toBe(3)
})

test('after a crash, retention gets past the checkpointed high watermark of an unused single replica', async () => {
  const [one] = (await start({ nodeCount: 1 })) as [TestBroker]
  const { world } = cluster
  await world.settle(Promise.resolve(one.open(0)))
  await world.settle(cluster.produce(one, 'a'))
  cluster.crash(one, false)
  await world.settle(one.start())
  await pass(60_000)
  expect(one.logs?.get('t', 0)?.openedLog?.highWatermark).toBe(1)
})
