import { expect, test } from 'vitest'
import { KeyedQueue } from './keyed-queue.ts'
import { HeldWork } from '../logs.fixture.ts'

test('a keyed queue runs the work for one key in order, concurrently with the work for other keys', async () => {
  const [queue, work] = [new KeyedQueue(), new HeldWork()]
  void queue.run('a', work.named('a1'))
  void queue.run('a', work.named('a2'))
  void queue.run('b', work.named('b1'))
  expect(work.running).toEqual(['a1', 'b1'])
  expect(await work.finish('a1')).toEqual(['b1', 'a2'])
  void queue.run('a', work.named('a3'))
  expect(await work.finish('b1')).toEqual(['a2'])
  expect(await work.finish('a2')).toEqual(['a3'])
})

test('a failure in a keyed queue reaches only its own caller', async () => {
  const queue = new KeyedQueue()
  const failed = queue.run('a', () => Promise.reject(new Error('no')))
  const next = queue.run('a', () => Promise.resolve(7))
  await expect(failed).rejects.toThrow('no')
  expect(await next).toBe(7)
})

test('idle of a keyed queue also waits for work that is added meanwhile', async () => {
  const [queue, work] = [new KeyedQueue(), new HeldWork()]
  void queue.run('a', work.named('a'))
  const runningWhenIdle = queue.idle().then(() => work.running)
  void queue.run('b', work.named('b'))
  await work.finish('a')
  await work.finish('b')
  expect(await runningWhenIdle).toEqual([])
})
