import { expect, test } from 'vitest'
import { openStore } from '#libraries/replicated-log/package'
import { simulate } from '#app/testing'
import type { Simulation } from '#app/testing'
import { failureOf } from './clusters.fixture.ts'

async function story({ kafka, clock, random }: Simulation): Promise<unknown> {
  for (let round = 0; round < 3; round++) {
    const seeding = kafka.topic('orders').seed([String(random())])
    await clock.sleep(random() * 20)
    await (await kafka.powerCut(kafka.leaderOf('orders'))).end()
    await seeding
    await kafka.time.skip('1 minute')
  }
  return kafka.topic('orders').records()
}

test('a run repeats from its seed, also beside other runs', { tags: 'ci' }, async () => {
  const run = (seed: number) => simulate({ seed, topics: ['orders'] }, story)
  const alone = await run(7)
  const [again, other] = await Promise.all([run(7), run(8)])
  expect(alone.value).toHaveLength(3)
  expect(again).toEqual(alone)
  expect(other.trace).not.toBe(alone.trace)
})

test('a failure names the seed, and a program that hangs reaches the limit', async () => {
  const options = { seed: 9, brokers: 1, limit: '5 s' }
  const cause = new Error('no tea')
  const failure = await failureOf(() => simulate(options, () => Promise.reject(cause)))
  expect(failure).toMatchObject({ message: 'The simulation with seed 9 failed: no tea', cause })
  await expect(simulate(options, () => new Promise(() => {}))).rejects.toThrow(
    'not ended after 5 s',
  )
})

test(
  'a store runs from topic to topic in simulated time, and repeats from its seed',
  { tags: 'ci' },
  async () => {
    const run = () =>
      simulate({ seed: 3, topics: ['orders', 'reminders'] }, async ({ kafka, clock }) => {
        await using _shop = await openStore('shop', {
          ...kafka.settingsFor('log'),
          tables: [],
          inboxes: {
            orders: (tx, { value }) => tx.send('later', value, { at: clock.now() + 86_400_000 }),
          },
          outboxes: { later: { topic: 'reminders' } },
        })
        await kafka.topic('orders').seed(['tea'])
        await kafka.leaderOf('shop').kill()
        await clock.sleep('15 seconds')
        const early = await kafka.topic('reminders').values()
        await kafka.time.skip('1 day')
        await clock.sleep('15 seconds')
        return [early, await kafka.topic('reminders').values()]
      })
    const first = await run()
    expect(first.value).toEqual([[], ['tea']])
    expect((await run()).trace).toBe(first.trace)
  },
)
