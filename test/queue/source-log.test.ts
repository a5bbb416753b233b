/** A queue whose `topic` is a replicated state machine. */
import { expect, it } from 'vitest'
import { createTopic, deleteGroup, deleteTopics } from '#client/admin'
import { TransactionalProducer } from '#client/transactional'
import { ReplicatedLog, ReplicatedMachine } from '#libraries/replicated-log'
import { deleteQueue } from '../../src/libraries/queue/admin/queues.ts'
import { layoutOf } from '../../src/libraries/queue/storage/layout.ts'
import { openStorage } from '../../src/libraries/replicated-log/storage/open.ts'
import { fill } from '../replicated-log/history-suite.fixture.ts'
import { LIST } from '../replicated-log/log-world.fixture.ts'
import type { List } from '../replicated-log/log-world.fixture.ts'
import { inWorld } from './queue-world.fixture.ts'
import type { QueueWorld } from './queue-world.fixture.ts'

const V2 = { version: 2, previous: LIST, migrate: (state: List) => state }

function openShop(world: QueueWorld, options: object = {}) {
  return ReplicatedMachine.open(world.client(), 'shop', { ...LIST, onEvent() {}, ...options })
}

async function work(world: QueueWorld, jobs: string[], name = 'q') {
  const queue = await world.open<string>(name, { topic: 'shop' })
  queue.work(({ value }) => void jobs.push(value))
  return queue
}

it(
  'a log that has moved here waits for a queue from its opening until its deletion',
  { tags: 'ci' },
  inWorld(async (world) => {
    const moved = new ReplicatedLog(await openStorage(world.client(), 'shop', {}, { base: 100 }))
    await moved.saveSnapshot({ offset: 100, data: Buffer.from('{"items":[]}') })
    const shop = await openShop(world)
    for (const name of ['q', 'unused']) await (await world.open(name, { topic: 'shop' })).close()
    await deleteQueue(world.client(), layoutOf('unused'))
    await fill(shop, 'abcd')
    const jobs: string[] = []
    const queue = await work(world, jobs)
    await world.sleep(45_000)
    await queue.close()
    await fill(shop, 'efg')
    expect([jobs.join(''), shop.log.start, world.reports]).toEqual(['abcd', 104, []])
    await deleteQueue(world.client(), layoutOf('q'))
    expect(await shop.readers()).toEqual([])
  }),
)

it(
  'neither an upgrade nor a late write of the old version becomes a job',
  { tags: 'ci' },
  inWorld(async (world) => {
    const old = await openShop(world, { keepChangesMs: Infinity })
    const [live, later]: [string[], string[]] = [[], []]
    await Promise.all([work(world, live), work(world, live)])
    await fill(old, 'ab')
    await world.sleep(6_000)
    await old.close()
    const shop = await openShop(world, V2)
    await (await ReplicatedLog.open(world.client(), 'shop')).commitAll(['"x"', '"y"', '"z"'])
    await fill(shop, 'cd')
    await work(world, later, 'later')
    await world.sleep(6_000)
    expect([live.sort(), later, world.reports]).toEqual([
      shop.state.items,
      ['a', 'b', 'c', 'd'],
      [],
    ])
  }),
)

it(
  'the position outlasts the group, but does not count for a new log of that name',
  { tags: 'ci' },
  inWorld(async (world) => {
    const shop = await openShop(world, { keepChangesMs: Infinity })
    await fill(shop, 'ab')
    const jobs: string[] = []
    const queue = await work(world, jobs)
    await world.sleep(45_000)
    await queue.close()
    expect(await deleteGroup(world.client(), 'q')).toMatchObject({ errorCode: 0 })
    await fill(shop, 'c')
    await work(world, jobs)
    await world.until(() => jobs.includes('c'))
    await shop.close()
    await deleteTopics(world.client(), [{ name: 'shop' }, { name: 'shop.meta' }])
    await world.sleep(100)
    await fill(await openShop(world, { keepChangesMs: Infinity }), 'xyz')
    await world.until(() => jobs.includes('z'))
    expect(jobs.join('')).toBe('abcxyz')
  }),
)

it(
  'a queue writes nothing to topics that only look like a log',
  { tags: 'ci' },
  inWorld(async (world) => {
    const configs = { 'retention.ms': '-1', 'flush.before.ack': 'true' }
    await createTopic(world.client(), { name: 'shop', partitions: 1, configs })
    await createTopic(world.client(), { name: 'shop.meta', partitions: 4, configs })
    await world.sleep(100)
    await world.produce('shop', '"a"')
    const jobs: string[] = []
    await work(world, jobs)
    await world.until(() => jobs.length === 1)
    expect(await world.countRecords('shop.meta')).toBe(0)
  }),
)

it(
  'a log that has moved here is erased as soon as its queue has run each change, and no sooner',
  inWorld(async (world) => {
    const moved = new ReplicatedLog(await openStorage(world.client(), 'shop', {}, { base: 100 }))
    await moved.saveSnapshot({ offset: 100, data: Buffer.from('{"items":[]}') })
    const shop = await openShop(world)
    const queue = await world.open<string>('q', { topic: 'shop' })
    const mayEnd = Promise.withResolvers<void>()
    queue.work(({ value }) => (value === 'b' ? mayEnd.promise : undefined))
    await fill(shop, 'ab')
    await expect(shop.erase({ waitMs: 5_000 })).rejects.toThrow('has not passed offsets 101 to 101')
    mayEnd.resolve()
    await shop.erase({ waitMs: 2_000 })
    expect(shop.log.start).toBe(102)
  }),
)

it.for([1, 2])("another producer's transaction is no job in a log of version %i", (version) =>
  inWorld(async (world) => {
    if (version === 2) await (await openShop(world)).close()
    const shop = await openShop(world, version === 2 ? V2 : {})
    const jobs: string[] = []
    const queue = await work(world, jobs)
    await shop.commit('a')
    const client = world.client()
    const producer = await TransactionalProducer.open(client, 'other')
    const topic = await client.topic('shop')
    const records = [{ key: null, value: Buffer.from('"foreign"') }]
    const offset = { topic: 'shop', partition: 0, metadata: '' }
    await producer.transact({ topic, codec: 'uncompressed' }, records, offset, Promise.resolve())
    await shop.commit('b')
    await queue.idle()
    expect([jobs, shop.state.items, world.reports]).toEqual([['a', 'b'], ['a', 'b'], []])
  })(),
)
