import { expect, it } from 'vitest'
import type { FetchJson } from '#foundation/io'
import type { ClusterClient } from '../cluster-client.ts'
import { UnreachableError } from '../errors.ts'
import { findRegistry } from './index.ts'

/**
 * Searches a cluster whose broker `kafka-N` has the Nth listener. No request leaves the process.
 *
 * @param listeners null for a broker that is down, undefined for one of Apache Kafka
 * @param refusals by host, the error code for a request without a login
 */
async function search(
  listeners: ReadonlyArray<string | null | undefined>,
  foreignHost = '',
  refusals: Readonly<Record<string, number>> = {},
) {
  const client = {
    security: { sasl: { httpAuthorization: () => Promise.resolve('Basic secret') } },
    metadata: () =>
      Promise.resolve({
        clusterId: 'ours',
        brokers: listeners.map((_, nodeId) => ({ nodeId, host: `kafka-${nodeId}` })),
      }),
    node(id: number) {
      const value = listeners[id]
      if (value === null) return Promise.reject(new UnreachableError('It is down'))
      const configs =
        value === undefined ? [] : [{ name: 'schema.registry.listener', value, synonyms: [] }]
      return Promise.resolve({
        send: () =>
          Promise.resolve({ results: [{ errorCode: 0, resourceName: String(id), configs }] }),
      })
    },
  } as unknown as ClusterClient
  const requests: Array<[string, string | undefined]> = []
  const fetchJson: FetchJson = (url, _timeoutMs, _method, _redirect, headers) => {
    const { origin, hostname } = new URL(url)
    requests.push([origin, headers?.['Authorization']])
    const answer = { error_code: refusals[hostname], message: 'Who are you?' }
    if (answer.error_code !== undefined && headers?.['Authorization'] === undefined)
      return Promise.reject(Object.assign(new Error('refused'), { status: 401, answer }))
    return Promise.resolve({
      scope: { clusters: { 'kafka-cluster': hostname === foreignHost ? 'other' : 'ours' } },
    })
  }
  const bootstrap = [{ host: 'kafka-0', port: 9092 }]
  const found = await findRegistry(client, {
    bootstrap,
    login: {},
    fetchJson,
    timeoutMs: 1,
    loginAdvice: '',
  })
  return { reason: typeof found === 'string' ? found : null, requests }
}

it('passes over brokers without a registry, and over the registry of another cluster', async () => {
  expect(
    await search([null, '', undefined, '127.0.0.1:1', ':2', 'https://elsewhere:3'], 'kafka-4'),
  ).toEqual({
    reason: null,
    requests: [
      ['http://kafka-4:2', undefined],
      ['https://kafka-5:3', undefined],
    ],
  })
})

it('sends the login only to a private port that asks for it as our registry does', async () => {
  const listeners = ['https://:1', 'https://:2', 'https://:3']
  expect(await search(listeners, 'kafka-0', { 'kafka-1': 401, 'kafka-2': 40_101 })).toEqual({
    reason: null,
    requests: [
      ['https://kafka-0:1', undefined],
      ['https://kafka-1:2', undefined],
      ['https://kafka-2:3', undefined],
      ['https://kafka-2:3', 'Basic secret'],
    ],
  })
  await expect(search([':1'], '', { 'kafka-0': 40_101 })).rejects.toThrow('wants a login')
})

it.each([
  [[undefined], 'only brokers of Highwater'],
  [['', null], 'It is down'],
  [[':1'], 'http://kafka-0:1 is the registry of another cluster'],
])('says why %j has none', async (listeners, reason) => {
  expect((await search(listeners, 'kafka-0')).reason).toContain(reason)
})
