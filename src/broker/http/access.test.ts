import { describe, expect, it } from 'vitest'
import { nodeIo } from '#foundation/io'
import { loadConsole } from '#operations/console'
import type { AccessRules } from './access.ts'
import { routerOf } from './router.ts'
import { servedNode } from './served-node.fixture.ts'

const OWN = 'http://127.0.0.1:9644'
const JSON_POST = { origin: OWN, 'content-type': 'application/json' }
/** The node of these tests is no broker. So a request that passes every check ends with this status. */
const PASSED = 503

/** Calls the router as a function. No socket is opened. */
async function statusOf(
  rules: Partial<AccessRules>,
  url: string,
  init: RequestInit = {},
): Promise<number> {
  const node = servedNode({
    rules: { access: 'full', boundHost: '127.0.0.1', ownNames: ['Broker-1'], ...rules },
    console: () => web,
  })
  const web: ReturnType<typeof loadConsole> = loadConsole({
    node,
    telemetry: nodeIo().telemetry,
    http: { host: '127.0.0.1', port: 9644 },
    registryUrl: null,
    startAgain: null,
    kafka: () => [],
  })
  return (await routerOf(node)(new Request(new URL(url, OWN), init), null)).status
}

describe("the console's rules", () => {
  it.each([
    ['full', '127.0.0.1', PASSED, PASSED, PASSED],
    ['full', '::1', PASSED, PASSED, PASSED],
    ['read', '127.0.0.1', PASSED, PASSED, 403],
    ['full', '0.0.0.0', PASSED, 403, 403],
    ['full', '', PASSED, 403, 403],
    ['read', '192.0.2.1', PASSED, 403, 403],
    ['off', '127.0.0.1', 404, 404, 404],
  ])(
    'with access %s on %j: views %i, messages %i, changes %i',
    async (access, boundHost, views, messages, changes) => {
      const post = (path: string): Promise<number> =>
        statusOf({ access, boundHost }, path, { method: 'POST', headers: JSON_POST })
      expect(await statusOf({ access, boundHost }, '/console/live')).toBe(views)
      expect(await post('/console/messages/scan')).toBe(messages)
      for (const path of [
        '/console/change/produce',
        '/console/%63hange/produce',
        '/api/flush',
        '/console/node/watch/t/0',
      ]) {
        expect(await post(path)).toBe(changes)
      }
    },
  )

  it.each([
    ['localhost:8000', '127.0.0.1', PASSED],
    ['[::1]:9644', '::1', PASSED],
    ['broker-1:9644', '0.0.0.0', PASSED],
    ['192.0.2.1:9644', '0.0.0.0', PASSED],
    ['0.0.0.0:9644', '127.0.0.1', 403],
    ['192.0.2.1.other.example', '0.0.0.0', 403],
    ['other.example:9644', '0.0.0.0', 403],
    ['127.0.0.1.other.example', '127.0.0.1', 403],
  ])('answer Host %s on %s with %i', async (host, boundHost, status) => {
    expect(await statusOf({ boundHost }, `http://${host}/console/live`)).toBe(status)
  })

  it.each([
    { 'content-type': 'application/json' },
    { ...JSON_POST, origin: 'null' },
    { ...JSON_POST, origin: 'http://127.0.0.1:3000' },
    { ...JSON_POST, 'content-type': 'text/plain; application/json' },
    { ...JSON_POST, 'sec-fetch-site': 'same-site' },
  ])('refuse a change with the headers %j', async (headers) => {
    expect(await statusOf({}, '/console/change/flush', { method: 'POST', headers })).toBe(403)
  })

  it.each(['/%63onsole/node/sizes', '/console%2Fnode/sizes'])(
    'do not serve %s, for which the guard asks for no console login',
    async (path) => {
      expect(await statusOf({}, path)).toBe(404)
    },
  )

  it('take no change by GET, and no huge body', async () => {
    expect(await statusOf({}, '/api/flush')).toBe(404)
    const huge = { method: 'POST', headers: JSON_POST, body: 'x'.repeat(5_000_000) }
    expect(await statusOf({}, '/console/change/produce', huge)).toBe(413)
  })
})
