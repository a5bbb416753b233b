import { expect, test } from 'vitest'
import type { Message } from '#kafka/codec'
import { ApiVersionsRequest, encodeRequest, MetadataRequest } from '#kafka/protocol'
import { ActAsUserRequest, HttpCallRequest } from '#kafka/protocol/extensions'
import { anonymousSession } from '#kafka/security'
import type { ConnectionContext } from '../handler.ts'
import { withImpersonation } from './impersonation.ts'

function frameOf<D>(request: Message<unknown, D>, draft: D): Buffer {
  const frame = encodeRequest(request, 0, { correlationId: 1, clientId: 'test' }, draft)
  return Buffer.concat(frame).subarray(4)
}

const naming = (secret: string, principal = 'User:a') =>
  frameOf(ActAsUserRequest, { principal, clientHost: '::1', secret })
const REQUEST = frameOf(MetadataRequest, { topics: [] })
const CALL = frameOf(HttpCallRequest, { method: 'GET', path: '/api/node' })

/** Sends the frames on one connection. The dispatcher answers with the principal that it sees. */
async function lastAnswer(frames: Buffer[], listenerName: string, port: { secret?: string } = {}) {
  const start = (_: Buffer, { session, httpHandler }: ConnectionContext) => ({
    response: [Buffer.from(httpHandler ? `${session.principal} with routes` : session.principal)],
  })
  const options = {
    ...port,
    authorizer: null,
    interBrokerName: 'IN',
    httpHandler: () => new Response(),
  }
  const dispatch = withImpersonation({ start }, options)
  const origin = { session: anonymousSession(listenerName, '::1') } as ConnectionContext
  let last = ''
  for (const frame of frames)
    last = Buffer.concat((await dispatch.start(frame, origin).response) ?? []).toString()
  return last
}

test('without an authorizer, the inter-broker listener ignores the name and the others refuse it', async () => {
  expect(await lastAnswer([naming('x'), REQUEST], 'IN')).toBe('User:ANONYMOUS with routes')
  expect(await lastAnswer([REQUEST], 'OUT')).toBe('User:ANONYMOUS')
  await expect(lastAnswer([naming('x')], 'OUT')).rejects.toThrow('only nodes')
})

test('without an authorizer, the session keeps the name for the log', () => {
  const claims: unknown[] = []
  const start = (_: Buffer, { session }: ConnectionContext) => {
    claims.push(session.claimedUser)
    return { response: [] }
  }
  const dispatch = withImpersonation({ start }, { authorizer: null, interBrokerName: 'IN' })
  const origin = { session: anonymousSession('IN', '::2') } as ConnectionContext
  for (const frame of [naming(''), REQUEST]) dispatch.start(frame, origin)
  expect(claims).toEqual([{ principal: 'User:a', clientHost: '::1' }])
})

test('the private port serves only ApiVersions without its secret', async () => {
  const port = { secret: 's' }
  expect(await lastAnswer([naming('s'), REQUEST], 'IN', port)).toBe('User:a with routes')
  expect(await lastAnswer([frameOf(ApiVersionsRequest, {})], 'IN', port)).toBe('User:ANONYMOUS')
  for (const frame of [naming('x'), REQUEST, CALL])
    await expect(lastAnswer([frame], 'IN', port)).rejects.toThrow('only nodes')
})

test('a connection keeps its first user', async () => {
  const frames = [naming('s'), naming('s', 'User:admin'), REQUEST]
  expect(await lastAnswer(frames, 'IN', { secret: 's' })).toBe('User:a with routes')
})

test('only a connection that has named a user can call a route', async () => {
  expect(await lastAnswer([naming(''), CALL], 'IN')).toContain('routes')
  expect(await lastAnswer([CALL], 'IN')).not.toContain('routes')
})
