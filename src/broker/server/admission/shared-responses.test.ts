import { expect, test } from 'vitest'
import { decodeRequest, encodeRequest, MetadataRequest } from '#kafka/protocol'
import type { RequestFrame } from '#kafka/protocol'
import { anonymousSession } from '#kafka/security'
import { requestKeyOf, RequestCoalescer } from './shared-responses.ts'

const USUAL = {
  ...anonymousSession('PLAINTEXT', '10.0.0.1'),
  topic: 'a',
  version: 12,
  clientId: 'one',
  hasAuthorizer: true,
}

function requestKey(changes: Partial<typeof USUAL> = {}) {
  const { topic, version, clientId, hasAuthorizer, ...session } = { ...USUAL, ...changes }
  const header = { correlationId: 1, clientId }
  const frame = encodeRequest(MetadataRequest, version, header, { topics: [{ name: topic }] })
  const request = decodeRequest(Buffer.concat(frame).subarray(4)) as RequestFrame
  return requestKeyOf(request, request.body.position, session, hasAuthorizer)
}

const build = () => Promise.resolve({ message: {}, frame: [] })

test('a request shares only a response whose building began after it had arrived', () => {
  const answers = new RequestCoalescer(100)
  const early = answers.beginRequest()
  const answer = answers.build(requestKey(), 10, build)
  const late = answers.beginRequest()
  expect(answers.find(early, requestKey({ clientId: 'another' }))).toBe(answer)
  expect(answers.find(late, requestKey())).toBeUndefined()
})

test.each([
  { topic: 'b' },
  { version: 13 },
  { listenerName: 'SSL' },
  { principal: 'User:eve' },
  { clientHost: '10.0.0.2' },
])('a request that differs in %o gets a response of its own', (changes) => {
  const answers = new RequestCoalescer(100)
  const arrival = answers.beginRequest()
  void answers.build(requestKey(), 10, build)
  expect(answers.find(arrival, requestKey(changes))).toBeUndefined()
})

test('without an authorizer, clients on different hosts share a response', () => {
  const answers = new RequestCoalescer(100)
  const arrival = answers.beginRequest()
  const answer = answers.build(requestKey({ hasAuthorizer: false }), 10, build)
  const other = requestKey({ hasAuthorizer: false, clientHost: '10.0.0.2' })
  expect(answers.find(arrival, other)).toBe(answer)
})

test('only the newest shared responses that fit are kept, and none after the last request has left', () => {
  const answers = new RequestCoalescer(100)
  const arrival = answers.beginRequest()
  const topics = ['a', 'b', 'c']
  const kept = () =>
    topics.filter((topic) => answers.find(arrival, requestKey({ topic })) !== undefined)
  for (const topic of topics) void answers.build(requestKey({ topic }), 40, build)
  expect(kept()).toEqual(['b', 'c'])
  answers.endRequest()
  expect(kept()).toEqual([])
})
