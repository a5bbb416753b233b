import { expect, test } from 'vitest'
import { LogLock } from './log-lock.ts'
import { HeldWork } from '../logs.fixture.ts'

test.each([
  ['shared', 'beside', 'shared'],
  ['shared', 'beside', 'removeSegments'],
  ['shared', 'after', 'exclusive'],
  ['shared', 'beside', 'fullFlush'],
  ['fullFlush', 'after', 'fullFlush'],
  ['removeSegments', 'beside', 'shared'],
  ['removeSegments', 'after', 'removeSegments'],
  ['removeSegments', 'after', 'exclusive'],
  ['exclusive', 'after', 'shared'],
  ['exclusive', 'after', 'removeSegments'],
  ['exclusive', 'after', 'exclusive'],
] as const)('the log lock runs %s %s an earlier %s', async (second, order, first) => {
  const [lock, work] = [new LogLock(), new HeldWork()]
  void lock.run(first, work.named('first'))
  void lock.run(second, work.named('second'))
  expect(work.running).toEqual(order === 'beside' ? ['first', 'second'] : ['first'])
  expect(await work.finish('first')).toEqual(['second'])
})

test('a truncation waits for all earlier flushes, and later ones do not overtake it', async () => {
  const [lock, work] = [new LogLock(), new HeldWork()]
  void lock.run('shared', work.named('a'))
  void lock.run('shared', work.named('b'))
  void lock.run('exclusive', work.named('truncation'))
  void lock.run('shared', work.named('c'))
  expect(await work.finish('a')).toEqual(['b'])
  expect(await work.finish('b')).toEqual(['truncation'])
  expect(await work.finish('truncation')).toEqual(['c'])
})

test('work that fails releases the log lock', async () => {
  const lock = new LogLock()
  const failed = lock.run('exclusive', () => Promise.reject(new Error('no')))
  const next = lock.run('exclusive', () => Promise.resolve(7))
  await expect(failed).rejects.toThrow('no')
  expect(await next).toBe(7)
})
