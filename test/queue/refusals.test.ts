/** Calls that a queue refuses, or that find nothing, and what they leave behind. */
import { expect, it } from 'vitest'
import { createTopic, visibleTopics } from '#client/admin'
import { checkQueueExists, deleteQueue } from '../../src/libraries/queue/admin/queues.ts'
import { layoutOf } from '../../src/libraries/queue/storage/layout.ts'
import { allOf } from '../replicated-log/history-suite.fixture.ts'
import { failureOf, inWorld } from './queue-world.fixture.ts'

const HOURLY = { everyMs: 3_600_000 }

it(
  'calls that find nothing, or have a wrong argument, add no job and create no topic',
  inWorld(async (world) => {
    const queue = await world.open<string>('q')
    const before = await visibleTopics(world.client())
    expect([await queue.removeSchedule('s'), await queue.get('a')]).toEqual([false, null])
    await queue.resume()
    const refusals: Array<[call: () => Promise<unknown>, code: string, words: string]> = [
      [() => queue.add('', { uniqueForMs: 1_000 }), 'INVALID_ARGUMENT', 'needs the option id'],
      [() => queue.add('', { delayMs: Number.NaN }), 'INVALID_ARGUMENT', 'delayMs'],
      [() => queue.add('', 5 as never), 'INVALID_ARGUMENT', 'options'],
      [async () => queue.work(null as never), 'INVALID_ARGUMENT', 'must be a function'],
      [() => queue.retryDeadLetters('a' as never), 'INVALID_ARGUMENT', 'an array of strings'],
      [() => queue.deleteDeadLetters([1] as never), 'INVALID_ARGUMENT', 'an array of strings'],
      [() => queue.runSchedule('s'), 'INVALID_ARGUMENT', 'no such schedule'],
      [() => queue.schedule('s', HOURLY, 'x'.repeat(16_383)), 'TOO_LARGE', '16385 bytes'],
      [() => queue.add('x'.repeat(2 ** 21)), 'TOO_LARGE', 'bytes'],
      [() => queue.history('a'), 'UNSUITABLE', 'keepHistoryMs'],
      [() => world.open('q', { topic: 'dlq.q' }), 'INVALID_ARGUMENT', 'an internal topic'],
    ]
    for (const [call, code, words] of refusals) {
      const message = expect.stringContaining(words)
      expect(await failureOf(call())).toMatchObject({ code, message })
    }
    await expect(queue.add('', { signal: AbortSignal.abort('enough') })).rejects.toBe('enough')
    expect(await visibleTopics(world.client())).toEqual(before)
    expect(await world.countRecords('q', 'q.delayed')).toBe(0)
  }),
)

it(
  'a closed queue refuses each kind of call',
  inWorld(async (world) => {
    const queue = await world.open<string>('q')
    await queue.close({ timeoutMs: 1_000 })
    const calls = [
      () => queue.add(''),
      async () => queue.work(() => {}),
      () => queue.counts(),
      () => allOf(queue.jobs('waiting')),
      () => allOf(queue.deadLetters()),
    ]
    for (const call of calls) expect(await failureOf(call())).toMatchObject({ code: 'CLOSED' })
  }),
)

it(
  'topics that only have the names of a queue are neither used nor deleted as one',
  inWorld(async (world) => {
    const [client, layout] = [world.client(), layoutOf('q')]
    await expect(checkQueueExists(client, layout)).rejects.toThrow("there is no job queue 'q'")
    expect(await deleteQueue(client, layout)).toBe(false)
    const names = ['dlq.q', 'q', 'q.delayed']
    for (const name of names) await createTopic(client, { name, partitions: 1, configs: {} })
    await world.sleep(100)
    await expect(checkQueueExists(client, layout)).rejects.toThrow('was not made for one')
    expect(await deleteQueue(client, layout)).toBe(false)
    expect(await failureOf(world.open('q'))).toMatchObject({ code: 'UNSUITABLE' })
    expect(await visibleTopics(client)).toEqual(expect.arrayContaining(names))
  }),
)
