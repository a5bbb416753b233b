import { expect, test } from 'vitest'
import { simulate } from '../../src/testing/index.ts'
import type { Simulation } from '../../src/testing/index.ts'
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
