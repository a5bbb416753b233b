import { expect, test } from 'vitest'
import { CreateTopicsRequest, CreateTopicsResponse } from '#kafka/protocol'
import { RpcError } from '#kafka/rpc'
import type { ControllerChannel } from './controller-channel.ts'
import { Forwarder } from './forwarder.ts'

test.each([
  ['the time that the client gives it', 5_000, 5_000],
  ['no more than a minute', 0x7fff_ffff, 60_000],
  ['half a minute when the client does not want to wait', 0, 30_000],
])('a forwarded request has %s', async (_what, timeoutMs, expected) => {
  const asked: number[] = []
  const channel = {
    ask(question: { timeoutMs: number }) {
      asked.push(question.timeoutMs)
      return Promise.reject(new RpcError('TIMED_OUT', 'Nobody is there'))
    },
  } as unknown as ControllerChannel
  const forwarder = new Forwarder(channel, () => false)
  const answer = await forwarder.forward({
    request: CreateTopicsRequest,
    response: CreateTopicsResponse,
    body: { topics: [], timeoutMs, validateOnly: false },
    info: { apiVersion: 7, session: { principal: 'User:a' } },
    timeoutMs,
    here: () => Promise.resolve('refused'),
  })
  expect([answer, asked]).toEqual(['refused', [expected]])
})
