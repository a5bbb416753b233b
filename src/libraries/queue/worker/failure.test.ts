import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { FinalError, RetryError } from '../errors.ts'
import { requestedRetryDelayMs, describeFailure, isFinalError } from './failure.ts'

it('describeFailure names an error and its causes, and no other property', () => {
  const cause = Object.assign(new TypeError('refused', { cause: 42 }), { password: 'secret' })
  const error = new Error('no mail', { cause })
  expect(describeFailure(error)).toEqual({
    error: 'Error: no mail, because of TypeError: refused, because of 42',
    stack: `${error.stack}\nCaused by: ${cause.stack}`,
  })
})

it('describeFailure names each error of an AggregateError, as from a failed connect', () => {
  const refused = (host: string) => new Error(`connect ECONNREFUSED ${host}`, { cause: 'down' })
  const all = Object.assign(new AggregateError([refused('a'), refused('b')]), { code: 'EREFUSED' })
  expect(describeFailure(new TypeError('fetch failed', { cause: all })).error).toBe(
    'TypeError: fetch failed, because of AggregateError (EREFUSED) [Error: connect ECONNREFUSED a, because of down; Error: connect ECONNREFUSED b, because of down]',
  )
})

it('describeFailure shows a thrown object as JSON, without the values that look secret', () => {
  const thrown = {
    status: 502,
    body: { errors: ['busy'], id: 1n },
    headers: { Authorization: 'x' },
  }
  expect(describeFailure(thrown).error).toBe(
    '{"status":502,"body":{"errors":["busy"],"id":"1"},"headers":{"Authorization":"(hidden)"}}',
  )
})

it('describeFailure keeps the root of a long chain of causes, also behind a long message', () => {
  let error = new Error('the root')
  for (let depth = 0; depth < 10; depth++) error = new Error('x'.repeat(9_000), { cause: error })
  const failure = describeFailure(error)
  expect(failure.error).toMatch(/because of Error: the root$/)
  expect(failure.stack).toContain('Caused by: Error: the root')
})

it('delayMsOf reads the delay of a RetryError, and of no other error', () => {
  const delays = [1.5, -1, Infinity, Number.NaN].map((delayMs) => new RetryError('', { delayMs }))
  expect([...delays, { delayMs: 5 }].map(requestedRetryDelayMs)).toEqual([
    2,
    0,
    366 * 86_400_000,
    null,
    null,
  ])
})

it('describeFailure returns a bounded, non-empty text for any value', async () => {
  const circle = new Error('x'.repeat(100_000))
  circle.cause = circle
  const { proxy, revoke } = Proxy.revocable(() => {}, {})
  revoke()
  const trap = Object.defineProperty({}, 'message', { get: () => expect.unreachable() })
  const check = (thrown: unknown): void => {
    const { error, stack } = describeFailure(thrown)
    expect(error).not.toBe('')
    expect(error.length + (stack?.length ?? 0)).toBeLessThanOrEqual(130_000)
    expect(isFinalError(thrown)).toBe(false)
  }
  const many = new AggregateError(Array.from({ length: 99 }, () => new Error(circle.message)))
  for (const thrown of [many, circle, proxy, { cause: proxy }, trap, '', Symbol('odd')])
    check(thrown)
  const key = fc.constantFrom('name', 'message', 'cause', 'stack', 'toString')
  await fc.assert(
    fc.property(fc.anything({ key, withBigInt: true, withNullPrototype: true }), check),
  )
})

it('isFinal recognizes a FinalError from another copy of the package', () => {
  const copy = Object.assign(new Error('no'), { name: 'FinalError' })
  expect([new FinalError('no'), copy, new Error('no')].map(isFinalError)).toEqual([
    true,
    true,
    false,
  ])
})
