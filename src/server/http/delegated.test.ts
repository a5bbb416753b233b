import { expect, test } from 'vitest'
import { anonymousSession } from '../../security/index.ts'
import type { Origin } from '../handler.ts'
import { withDelegation } from './delegated.ts'

const REQUEST = '\0\x03'
const prefixed = (secret: string): string => `\x7d\0\0\x06User:a\0\x03::1\0\x01${secret}${REQUEST}`

function principalOf(frame: string, listenerName: string, port: { secret?: string }): string {
  let principal = ''
  const start = (_: Buffer, { session }: Origin) => {
    principal = session.principal
    return { overlaps: false, response: null }
  }
  const options = { ...port, authorizer: null, interBrokerName: 'IN', routes: () => new Response() }
  const origin = { session: anonymousSession(listenerName, '::1') } as Origin
  withDelegation({ start }, options).start(Buffer.from(frame), origin)
  return principal
}

test('without an authorizer, the inter-broker listener ignores the name and the others refuse it', () => {
  expect(principalOf(prefixed('x'), 'IN', {})).toBe('User:ANONYMOUS')
  expect(principalOf(REQUEST, 'OUT', {})).toBe('User:ANONYMOUS')
  expect(() => principalOf(prefixed('x'), 'OUT', {})).toThrow('only nodes')
})

test('the private port serves nothing without its secret', () => {
  expect(principalOf(prefixed('s'), 'IN', { secret: 's' })).toBe('User:a')
  expect(() => principalOf(prefixed('x'), 'IN', { secret: 's' })).toThrow('only nodes')
  expect(() => principalOf(REQUEST, 'IN', { secret: 's' })).toThrow('only nodes')
})
