/** A registry of its own for each test, and schemas to send to it. */
import { expect, onTestFinished } from 'vitest'
import { present, ZERO_UUID } from '#foundation/base'
import { connectTo, endOf } from '../../harness/client.ts'
import { startTestCluster } from '../../harness/test-cluster.ts'

export interface Registered {
  readonly id: number
  readonly version: number
  readonly guid: string
  readonly schema: string
  readonly metadata?: object
  readonly references?: readonly object[]
}

/** A request is written as `METHOD /path`. A body that is a Buffer is sent as it is. */
export async function startRegistry() {
  const kafka = await startTestCluster({ schemaRegistry: true, brokers: 1 })
  const broker = await connectTo(kafka.bootstrap)
  onTestFinished(async () => {
    broker.close()
    await kafka.close()
  })
  const url = present(kafka.schemaRegistryUrl, 'The cluster has a registry')
  const topicEnd = () => endOf(broker, { name: '_schemas', topicId: ZERO_UUID })

  const send = (request: string, body?: unknown, headers = {}): Promise<Response> => {
    const [method = '', path = ''] = request.split(' ')
    return fetch(url + path, {
      method,
      headers: { 'content-type': 'application/vnd.schemaregistry.v1+json', ...headers },
      ...(body !== undefined && {
        body: Buffer.isBuffer(body) ? new Uint8Array(body) : JSON.stringify(body),
      }),
    })
  }

  const text = async (request: string, body?: unknown): Promise<string> => {
    const response = await send(request, body)
    const answer = await response.text()
    expect(response.status, `${request}: ${answer.slice(0, 500)}`).toBe(200)
    return answer
  }

  const ask = async <T>(request: string, body?: unknown): Promise<T> =>
    JSON.parse(await text(request, body)) as T

  /** Resolves with `code message`, after checking the status and that nothing was stored. */
  const refusal = async (request: string, body?: unknown, headers = {}): Promise<string> => {
    const endBefore = await topicEnd()
    const response = await send(request, body, headers)
    const { error_code: code, message } = (await response.json()) as Record<string, unknown>
    expect(String(code).slice(0, 3), request).toBe(String(response.status))
    expect(await topicEnd(), request).toBe(endBefore)
    return `${Number(code)} ${String(message)}`
  }

  return {
    send,
    text,
    ask,
    refusal,
    topicEnd,
    code: async (request: string, body?: unknown) => Number.parseInt(await refusal(request, body)),
    register: (subject: string, body: object) =>
      ask<Registered>(`POST /subjects/${subject}/versions`, body),
  }
}

/** The body for an Avro record. A field is a string, and has a default if its name ends in `?`. */
export function parcel(...names: string[]): { schema: string } {
  const fields = names.map((name) =>
    name.endsWith('?')
      ? { name: name.slice(0, -1), type: 'string', default: '' }
      : { name, type: 'string' },
  )
  return avro({ type: 'record', name: 'Parcel', fields })
}

export function avro(schema: unknown): { schema: string } {
  return { schema: JSON.stringify(schema) }
}

export function json(schema: unknown) {
  return { schemaType: 'JSON', schema: JSON.stringify(schema) }
}

export function protobuf(declarations: string) {
  return { schemaType: 'PROTOBUF', schema: `syntax = "proto3"; ${declarations}` }
}
