import { expect, test } from 'vitest'
import { History } from './history.ts'
import type { Request } from './model.ts'

const REGISTER: Request = { kind: 'register', shape: 'a' }

/** A slow registration spans a quick one of the same schema, and the deletion of that for good. */
function historyWith(slowEndMs: number, listed: string): History {
  const history = new History()
  const call = (request: Request, startMs: number, endMs: number, answer: string): void =>
    history.end(history.begin('s', request, 1, startMs), answer, endMs)
  call(REGISTER, 0, slowEndMs, 'v1')
  call(REGISTER, 0, 10, 'v1')
  call({ kind: 'delete', isPermanent: false }, 20, 30, 'v1')
  call({ kind: 'delete', isPermanent: true }, 40, 50, 'v1')
  call({ kind: 'list' }, 70, 80, listed)
  return history
}

test.for(['[]', '[v1 a]'])('a slow registration may find its version or make it: %s', (listed) => {
  expect(() => historyWith(60, listed).check()).not.toThrow()
})

test('a registration that has ended before a deletion does not bring the version back', () => {
  expect(() => historyWith(35, '[]').check()).not.toThrow()
  expect(() => historyWith(35, '[v1 a]').check()).toThrow(/with \[v1 a\], wanted \[\]/)
})
