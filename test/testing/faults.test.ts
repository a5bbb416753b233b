import { expect, test } from 'vitest'
import { simulate } from '#app/testing'
import type { Broker, TestCluster } from '#app/testing'
import { sample } from '../harness/depth.ts'
import { cluster, PATIENT, seller } from './clusters.fixture.ts'

const failovers: Record<string, (leader: Broker, kafka: TestCluster) => unknown> = {
  kill: (leader) => leader.kill(),
  stop: (leader) => leader.stop(),
  pause: (leader) => leader.pause(),
  'a cut from the controllers': (leader, kafka) => kafka.cut(leader, 'controllers'),
  'a cut from all': (leader, kafka) => kafka.cut(leader, 'all'),
  'a power cut': (leader, kafka) => kafka.powerCut(leader),
  'a failed write': (leader) => leader.disk.failNext('write'),
  'a failed flush': (leader) => leader.disk.failNext('flush'),
}

test.each(sample(Object.entries(failovers), 2, Infinity))(
  'another broker leads after %s, and heal() repairs it',
  async (_name, strike) => {
    const topics = { orders: { config: { 'flush.before.ack': true } } }
    await simulate({ seed: 1, topics }, async ({ kafka }) => {
      const orders = kafka.topic('orders')
      const leader = kafka.leaderOf('orders')
      await orders.seed(['tea'])
      await strike(leader, kafka)
      await orders.seed(['cake'])
      await kafka.time.skip('5 s')
      expect(kafka.leaderOf('orders')).not.toBe(leader)
      await kafka.heal()
      for (const broker of kafka.brokers) if (broker !== leader) await broker.kill()
      expect(await orders.values()).toEqual(['tea', 'cake'])
    })
  },
)

test('a real producer survives the death of the leader, and is refused by the last replica', async () => {
  const kafka = await cluster()
  const sell = await seller(kafka)
  await sell('tea')
  await kafka.leaderOf('orders').kill()
  await sell('cake')
  const outage = await kafka.leaderOf('orders').kill()
  const selling = sell('jam')
  const errors = (): unknown => kafka.requests({ api: 'Produce' }).flatMap((it) => it.errors)
  await expect.poll(errors, PATIENT).toContain('NOT_ENOUGH_REPLICAS')
  await outage.end()
  await selling
  expect(await kafka.topic('orders').values()).toEqual(['tea', 'cake', 'jam'])
})

test(
  'unflushed records survive kill and the power cut of a rack, but not that of all',
  { tags: 'ci' },
  async () => {
    // With two racks, a topic flushes by default.
    const topics = { cached: { config: { 'flush.before.ack': false } }, flushed: {} }
    const kafka = await cluster({ topics, racks: ['east', 'west'] })
    const both = [kafka.topic('cached'), kafka.topic('flushed')]
    const values = (): Promise<unknown> => Promise.all(both.map((topic) => topic.values()))
    for (const topic of both) await topic.seed(['lost?'])
    await (await kafka.powerCut()).end()
    expect(await values()).toEqual([[], ['lost?']])

    await kafka.topic('cached').seed(['kept'])
    const outage = await kafka.powerCut({ rack: 'east' })
    expect(kafka.brokers.map(({ state }) => state)).toEqual(['stopped', 'running', 'stopped'])
    await outage.end()
    await Promise.all(kafka.brokers.map((broker) => broker.kill()))
    await kafka.heal()
    expect(await values()).toEqual([['kept'], ['lost?']])
  },
)

test('clients stay cut off until the last overlapping cut ends', async () => {
  const kafka = await cluster()
  const sell = await seller(kafka)
  await sell('tea')
  const cuts = [kafka.cut('clients', 'brokers'), kafka.cut(kafka.leaderOf('orders'), 'clients')]
  const selling = sell('cake')
  await expect.poll(() => kafka.requests({ api: 'Produce' }), PATIENT).toHaveLength(2)
  cuts[0]?.end()
  await kafka.time.skip('1 s')
  expect(await kafka.topic('orders').values()).toEqual(['tea'])
  cuts[1]?.end()
  await selling
  expect(await kafka.topic('orders').values()).toEqual(['tea', 'cake'])
})

test('a leader that is cut off from the brokers acknowledges nothing', async () => {
  await simulate({ seed: 1, topics: ['orders'] }, async ({ kafka, clock }) => {
    const cut = kafka.cut(kafka.leaderOf('orders'), 'brokers')
    await expect(kafka.topic('orders').seed(['tea'], { timeoutMs: 500 })).rejects.toThrow(
      'no network between',
    )
    await clock.sleep('5 s')
    await expect(kafka.topic('orders').seed(['cake'], { timeoutMs: 2_000 })).rejects.toThrow(
      'Waited 2 s',
    )
    cut.end()
    await clock.sleep('10 s')
    // The leader had appended the first record. It refused the second, and nobody sent that again.
    expect(await kafka.topic('orders').values()).toEqual(['tea'])
  })
})

test('a full disk refuses records until the fault ends', async () => {
  const kafka = await cluster()
  const full = kafka.leaderOf('orders').disk.fill()
  const selling = (await seller(kafka))('tea')
  const errors = (): unknown => kafka.requests({ api: 'Produce' })[0]?.errors
  await expect.poll(errors, PATIENT).toEqual(['KAFKA_STORAGE_ERROR'])
  full.end()
  await selling
  expect(await kafka.topic('orders').values()).toEqual(['tea'])
})

test('a full disk refuses the first record after a pause too', async () => {
  await simulate({ seed: 1, brokers: 1, topics: ['orders'] }, async ({ kafka, clock }) => {
    await kafka.topic('orders').seed(['tea'])
    await clock.sleep('3 s')
    const full = kafka.broker(1).disk.fill()
    const seeding = kafka
      .topic('orders')
      .seed(['milk'])
      .catch(() => {})
    // A queued write would have taken the log dir offline by now.
    await clock.sleep('40 s')
    full.end()
    await seeding
    await kafka.topic('orders').seed(['rum'])
    expect((await kafka.topic('orders').values()).at(-1)).toBe('rum')
  })
})

test('a slow disk delays the acknowledgement until the fault is disposed of', async () => {
  await simulate({ seed: 1, brokers: 1, topics: ['orders'] }, async ({ kafka, clock }) => {
    const seedMs = async (): Promise<number> => {
      const startMs = clock.now()
      await kafka.topic('orders').seed(['tea'])
      return clock.now() - startMs
    }
    const slow = kafka.broker(1).disk.slow({ flushMs: 400 })
    expect(await seedMs()).toBeGreaterThanOrEqual(400)
    slow[Symbol.dispose]()
    await clock.sleep('1 s')
    expect(await seedMs()).toBeLessThan(400)
  })
})

test(
  'three controllers survive the death of each, and a broker cannot start without two',
  { tags: 'ci' },
  async () => {
    await simulate({ seed: 1, controllers: 3, topics: ['orders'] }, async ({ kafka }) => {
      for (const controller of kafka.controllers) {
        const leader = kafka.leaderOf('orders')
        await controller.kill()
        await leader.kill()
        expect(kafka.leaderOf('orders')).not.toBe(leader)
        await kafka.heal()
      }
      await kafka.powerCut([kafka.broker(1), ...kafka.controllers.slice(1)])
      await expect(kafka.broker(1).start()).rejects.toThrow('needs a majority of the controllers')
      await kafka.heal()
      expect(kafka.broker(1).state).toBe('running')
    })
  },
)
