/** A replica whose disk is full does not hold up the others. */
import { expect, test, vi } from 'vitest'
import { errorCodes } from '#kafka/protocol'
import { controllerRequests } from '#broker/controller'
import { RemoteController } from '../../../src/app/node/remote/remote-controller.ts'
import { cluster } from './nodes.fixture.ts'
import type { TestNode } from './nodes.fixture.ts'

const SETTINGS = {
  'min.insync.replicas': '2',
  'metadata.max.idle.interval.ms': '0',
  'log.dir.reserve.bytes': '262144',
  'log.flush.journal.bytes': '1048576',
}
const DISK = { capacityBytes: 64 * 1024 * 1024 }

/** A controller and three brokers with the topic `t`. Broker 2 leads its first partition. */
async function started(settings = SETTINGS) {
  const roles = ['controller', 'broker', 'broker', 'broker'] as const
  const [controller, ...brokers] = await cluster(roles, settings, [DISK, DISK, DISK, DISK])
  await controller.start({}, brokers)
  await brokers[0].create('t', [2, 3, 4], [2, 3, 4])
  expect(await brokers[0].produce('t')).toBe(0)
  return brokers
}

/** Returns the function that makes room again. */
function fillDisk({ machine: { volume } }: TestNode): () => void {
  volume.capacityBytes = volume.usedBytes
  return () => void (volume.capacityBytes = DISK.capacityBytes)
}

function imageOn(node: TestNode, topic = 't', index = 0) {
  return node.running.metadata.image.topics.byName(topic)?.partitions[index]
}

/** Simulated time, with the 200 ms that pass after each request. */
async function produceMs(leader: TestNode, topic = 't'): Promise<number> {
  const startMs = leader.io.clock.monotonicMs()
  expect(await leader.produce(topic)).toBeTypeOf('number')
  return leader.io.clock.monotonicMs() - startMs
}

test('a follower with a full disk leaves the ISR at once, and rejoins when it has room', async () => {
  const [two, , four] = await started()
  const before = imageOn(two)
  const makeRoom = fillDisk(four)
  expect(await produceMs(two)).toBeLessThan(1_000)
  expect(imageOn(two)).toMatchObject({ isr: [2, 3], directories: before?.directories })
  expect(imageOn(two, 't', 1)?.isr, 'a partition without new records').toEqual([2, 3, 4])
  makeRoom()
  await two.pass(7_000)
  expect(imageOn(two)?.isr).toEqual([2, 3, 4])
})

test('a broker that has no room for a new partition leaves its ISR, as leader and as follower', async () => {
  const [two, three, four] = await started()
  fillDisk(four)
  await two.create('followed', [2, 3, 4])
  await two.create('led', [4, 3, 2])
  expect(await produceMs(two, 'followed')).toBeLessThan(1_000)
  expect(await produceMs(three, 'led')).toBeLessThan(1_000)
})

test(
  'of two followers with full disks only one is out of the ISR at a time, and each leaves once',
  { tags: 'ci' },
  async () => {
    const [two, three, four] = await started()
    for (const node of [three, four]) fillDisk(node)
    const isrSizes = new Set<number | undefined>()
    two.running.metadata.onChange(() => isrSizes.add(imageOn(two)?.isr.length))
    expect(await two.produce('t')).toBe('REQUEST_TIMED_OUT')
    expect(isrSizes).not.toContain(1)
    const departures = [three, four].map(({ log }) =>
      log.filter((line) => line.includes('replica.disk.full')),
    )
    expect(departures.map(({ length }) => length)).toEqual([1, 1])
  },
)

test(
  "a leader with a full disk leaves the ISR also if the controller, like Apache Kafka's, knows no handover",
  { tags: 'ci' },
  async ({ onTestFinished }) => {
    const [two, three] = await started()
    const ask = Reflect.get(RemoteController.prototype, 'submit')
    const spy = vi.spyOn(RemoteController.prototype, 'submit')
    onTestFinished(() => spy.mockRestore())
    spy.mockImplementation(function (this: RemoteController, api, request, ...rest) {
      if (api !== controllerRequests.alterPartition) return ask.call(this, api, request, ...rest)
      const topicId = two.running.metadata.image.topics.byName('t')?.id
      const partitions = [{ partitionIndex: 0, errorCode: errorCodes.INVALID_REQUEST }]
      return Promise.resolve({ errorCode: 0, topics: [{ topicId, partitions }] })
    })
    fillDisk(two)
    expect([await two.produce('t'), await two.produce('t')]).toEqual([
      'KAFKA_STORAGE_ERROR',
      'KAFKA_STORAGE_ERROR',
    ])
    expect(imageOn(three)).toMatchObject({ leader: 3, isr: [3, 4] })
    expect(await produceMs(three)).toBeLessThan(1_000)
  },
)

test(
  'full followers copy what a new leader has inherited, and nothing newer',
  { tags: 'ci' },
  async () => {
    // A restart would free the space of a journal, and shrink the reserve of a tiny disk.
    const [two, three, four] = await started({ ...SETTINGS, 'log.flush.journal.bytes': '0' })
    for (const { disk } of [three, four]) disk.writeFile('/other', Buffer.alloc(8 * 1024 * 1024))
    for (const node of [three, four]) fillDisk(node)
    expect(await two.produce('t')).toBe('REQUEST_TIMED_OUT')
    for (const node of [four, three, two]) {
      node.kill()
      await node.pass(3_000)
    }
    await two.start({}, [three, four])
    await two.pass(10_000)
    expect(imageOn(two)?.isr).toHaveLength(3)
    expect(await two.produce('t')).toBe('REQUEST_TIMED_OUT')
  },
)
