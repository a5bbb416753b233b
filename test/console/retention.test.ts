/** What the console takes as a retention, and what it says would go, on a simulated node. */
import { expect, test } from 'vitest'
import { QueueWorld } from '../queue/queue-world.fixture.ts'
import { backEndOf } from './back-end.fixture.ts'

test('a retention needs its unit, and its preview counts the records that would go', () => {
  const world = new QueueWorld()
  return world.run(async () => {
    await world.start(1, { 'http.listener': '127.0.0.1:9644', 'log.retention.ms': '30000' })
    const { ask, change } = backEndOf(world, { topic: 'orders', topics: ['orders'] })
    for (const key of ['retention.ms', 'retention.bytes'])
      for (const value of ['7', ' 604800 ', '1e3']) {
        const query = { key, value, settings: [{ key, value }] }
        for (const name of ['createTopic', 'configure'] as const)
          await expect(change(name, query)).rejects.toThrow('wanted a number with its unit')
        await expect(ask('planSetting', query)).rejects.toThrow('wanted a number with its unit')
      }

    await change('createTopic', { settings: [{ key: 'retention.ms', value: '-1' }] })
    for (const pauseMs of [0, 0, 60_000, 1_000]) {
      await world.produce('orders', 'x')
      await world.sleep(pauseMs)
    }
    const plan = async (key: string, value: string | null, topic: string | null = 'orders') =>
      (await ask('planSetting', { topic, key, value })).sentence
    expect(await plan('retention.ms', '7ms')).toBe(
      'This deletes up to 4 records of orders, for good',
    )
    expect(await plan('retention.ms', '50s')).toContain('up to 3 records')
    expect(await plan('retention.ms', null)).toContain('up to 3 records')
    expect(await plan('retention.ms', '7d')).toContain('deletes none')
    expect(await plan('retention.bytes', '1B')).toContain('up to 4 records')
    expect(await plan('retention.bytes', '1MB')).toContain('deletes none')
    expect(await plan('cleanup.policy', 'compact')).toContain('all records but the last')
    expect(await plan('retention.ms', '-1')).toContain('deletes none')
    for (const key of ['retention.ms', 'retention.bytes'])
      for (const value of ['', ' ', 'abc', '-5', '-5d', '-1.5']) {
        await expect(plan(key, value)).rejects.toThrow(`Cannot set ${key}`)
        await expect(plan(`log.${key}`, value, null)).rejects.toThrow(`Cannot set log.${key}`)
      }
    await expect(plan('cleanup.policy', 'abc')).rejects.toThrow('Cannot set cleanup.policy')
    await expect(plan('log.retention.hours', 'abc', null)).rejects.toThrow('Cannot set')
    // The topic's own retention stays.
    expect(await plan('log.retention.ms', '7ms', null)).toContain('deletes none')
    expect(await plan('log.retention.bytes', '1B', null)).toContain('up to 4 records of orders')
  })
})
