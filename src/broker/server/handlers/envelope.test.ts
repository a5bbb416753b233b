import { describe, expect, it } from 'vitest'
import type { Draft } from '#kafka/codec'
import {
  CreateTopicsRequest,
  CreateTopicsResponse,
  decodeResponse,
  encodePrincipal,
  encodeRequest,
  errorCodes,
  errorName,
  openResponse,
} from '#kafka/protocol'
import type { EnvelopeResponse } from '#kafka/protocol'
import type { RequestContext } from '../handler.ts'
import type { ControllerServices } from '../services.ts'
import { envelope } from './envelope.ts'
import { topicHandlers } from './topics.ts'

const VERSION = 7
const handler = envelope(topicHandlers)

/** The frame of a request to create topic `a`, without its length. */
function creation(): Buffer {
  const topic = { name: 'a', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
  const body = { topics: [topic], timeoutMs: 1000, validateOnly: false }
  const frame = encodeRequest(
    CreateTopicsRequest,
    VERSION,
    { correlationId: 77, clientId: 'app' },
    body,
  )
  return Buffer.concat(frame).subarray(4)
}

const context = {
  session: { listenerName: 'CONTROLLER', principal: 'User:broker' },
} as RequestContext

async function send(
  overrides: { requestData?: Buffer; requestPrincipal?: Buffer | null; clientHostAddress?: Buffer },
  leaderId = 1,
  answeredName = 'a',
  errorCode = 36,
) {
  const asked: unknown[] = []
  const services = {
    io: { telemetry: { log: () => {} } },
    nodeId: 1,
    quorum: { leaderId },
    controller: {
      submit(_what: unknown, request: { topics: Array<{ name: string }> }, info: RequestContext) {
        const { clientId, apiVersion } = info
        const { principal, clientHost } = info.session
        asked.push({ principal, clientId, apiVersion, clientHost, topic: request.topics[0]?.name })
        return Promise.resolve({
          topics: [{ name: answeredName, errorCode, errorMessage: null, configs: [] }],
        })
      },
    },
    quotas: { hasQuotas: false },
  } as unknown as ControllerServices
  const request = {
    requestData: creation(),
    requestPrincipal: encodePrincipal('User:alice'),
    clientHostAddress: Buffer.from([10, 0, 0, 7]),
    ...overrides,
  }
  const answer = (await handler.handle(services, request, context)) as Draft<
    typeof EnvelopeResponse
  >
  return { asked, error: errorName(answer.errorCode), data: answer.responseData ?? null }
}

describe('an envelope', () => {
  it('runs the inner request as its client, and returns the whole response', async () => {
    const { asked, error, data } = await send({})
    expect(error).toBe('NONE')
    expect(asked).toEqual([
      {
        principal: 'User:alice',
        clientId: 'app',
        apiVersion: VERSION,
        clientHost: '10.0.0.7',
        topic: 'a',
      },
    ])
    const opened = openResponse(data as Buffer)
    expect(opened.correlationId).toBe(77)
    const { topics } = decodeResponse(CreateTopicsResponse, VERSION, opened)
    expect(topics[0]).toMatchObject({ name: 'a', errorCode: 36 })
  })

  it("carries a client's IPv6 address", async () => {
    const clientHostAddress = Buffer.from('20010db8000000000000000000000001', 'hex')
    const { asked } = await send({ clientHostAddress })
    expect(asked).toMatchObject([{ clientHost: '2001:db8:0:0:0:0:0:1' }])
  })

  it.each([
    [
      'a principal that cannot be read',
      { requestPrincipal: Buffer.from([9, 9]) },
      'PRINCIPAL_DESERIALIZATION_FAILURE',
    ],
    ['no principal', { requestPrincipal: null }, 'PRINCIPAL_DESERIALIZATION_FAILURE'],
    ['an address that is none', { clientHostAddress: Buffer.alloc(5) }, 'INVALID_REQUEST'],
    ['bytes that are no request', { requestData: Buffer.from([1, 2, 3]) }, 'UNSUPPORTED_VERSION'],
    ['half a request', { requestData: creation().subarray(0, 20) }, 'UNSUPPORTED_VERSION'],
    ['an API that is not for clients', { requestData: otherApi(62) }, 'INVALID_REQUEST'],
  ])('is refused with %s', async (_what, overrides, error) => {
    const result = await send(overrides)
    expect([result.error, result.data, result.asked]).toEqual([error, null, []])
  })

  it('is refused as a whole when the controller loses its leadership during the request', async () => {
    expect(await send({}, 1, 'a', errorCodes.NOT_CONTROLLER)).toMatchObject({
      error: 'NOT_CONTROLLER',
      data: null,
    })
  })

  it('is refused by a controller that does not lead', async () => {
    expect(await send({}, 2)).toEqual({ asked: [], error: 'NOT_CONTROLLER', data: null })
  })
})

it('an envelope gets a response even if the inner response cannot be encoded, because the connection is shared', async () => {
  const { error, data } = await send({}, 1, 'x'.repeat(40_000))
  expect([error, data]).toEqual(['UNKNOWN_SERVER_ERROR', null])
})

/** A request of another API, as far as its header says. */
function otherApi(key: number): Buffer {
  const frame = Buffer.from(creation())
  frame.writeInt16BE(key, 0)
  frame.writeInt16BE(4, 2)
  return frame
}
