import { describe, expect, it } from 'vitest'
import type { Broker } from '../admin/brokers.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { findHttpNodes, httpAddressOf } from './node-http.ts'

it.each<[string | null, { host: string; port: number } | null]>([
  ['127.0.0.1:9644', { host: '127.0.0.1', port: 9644 }],
  ['[::1]:9644', { host: '::1', port: 9644 }],
  [':9644', { host: 'broker', port: 9644 }],
  ['0.0.0.0:9644', { host: 'broker', port: 9644 }],
  ['[::]:9644', { host: 'broker', port: 9644 }],
  ['127.0.0.1:0', null],
  ['', null],
  [null, null],
])('an http.listener of %j is reached at %j', (listener, wanted) => {
  expect(httpAddressOf(listener, 'broker')).toEqual(wanted)
})

describe('findHttpNodes', () => {
  const host = 'node.invalid'
  /** By port: what `/api/node` answers, or why the request fails. */
  const RESPONSES: Record<string, object> = {
    1: { clusterId: 'ours', nodeId: 0 },
    2: new Error('timeout'),
    3: new Error('status 401'),
    4: { clusterId: 'theirs', nodeId: 4 },
  }

  /** Broker `i` has `ports[i]` in its `http.listener`. */
  async function find(ports: number[], givenPorts?: number[]) {
    const askedPorts: string[] = []
    const fetchJson = async (url: string) => {
      const { port } = new URL(url)
      askedPorts.push(port)
      if (RESPONSES[port] instanceof Error) throw RESPONSES[port]
      return RESPONSES[port]
    }
    const node = async (id: number) => {
      const configs = [{ name: 'http.listener', value: `:${ports[id]}`, synonyms: [] }]
      return { send: async () => ({ results: [{ errorCode: 0, resourceName: `${id}`, configs }] }) }
    }
    const io = { fetchJson, clock: { wallMs: () => 0 } }
    const { found, missing } = await findHttpNodes(
      { node, io } as unknown as ClusterClient,
      'ours',
      ports.map((_, id) => ({ id, host }) as Broker),
      givenPorts?.map((port) => ({ host, port })) ?? null,
    )
    return { found: [...found.keys()], missing: Object.fromEntries(missing), askedPorts }
  }

  it('asks each address once, and gives each missing broker its own reason', async () => {
    expect(await find([1, 2, 2, 3, 4])).toEqual({
      found: [0],
      missing: {
        1: `Cannot read http://${host}:2/api/node: timeout`,
        2: `Cannot read http://${host}:2/api/node: timeout`,
        3: `Cannot read http://${host}:3/api/node: status 401`,
        4: 'another server answers at its http.listener',
      },
      askedPorts: ['1', '2', '3', '4'],
    })
  })

  it('does not blame http.listener if the caller has given the addresses', async () => {
    expect((await find([1, 3], [1])).missing).toEqual({
      1: 'it answers at none of the given HTTP addresses',
    })
    expect((await find([1, 3], [1, 2])).missing).toEqual({ 1: expect.stringMatching(/timeout$/) })
  })
})
