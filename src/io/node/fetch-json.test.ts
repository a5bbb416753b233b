import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, describe, expect, test } from 'vitest'
import { nodeFetchJson, nodeFetchJsonPlainly } from './fetch-json.ts'

const server = createServer(({ url, method, headers }, response) => {
  if (url === '/refused') response.writeHead(403).end('{"error":"no right"}')
  else if (url === '/proxy') response.writeHead(502).end('<html>')
  else if (url === '/half') response.write('[1')
  else if (url === '/cut') response.write('1', () => response.destroy())
  else if (url === '/') response.end(`\uFEFF${JSON.stringify([method, headers.origin, 'ü'])}`)
}).listen(0, '127.0.0.1')
await once(server, 'listening')
const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
afterAll(() => server.close().closeAllConnections())

describe.for(Object.entries({ nodeFetchJson, nodeFetchJsonPlainly }))('%s', ([, fetchJson]) => {
  test('parses the answer, and names its origin in a POST', async () => {
    expect(await fetchJson(origin, 30_000)).toEqual(['GET', null, 'ü'])
    expect(await fetchJson(origin, 30_000, 'POST')).toEqual(['POST', origin, 'ü'])
  })

  test('gives the status and the reason of a refusal', async () => {
    await expect(fetchJson(`${origin}/refused`, 30_000)).rejects.toMatchObject({
      status: 403,
      message: 'it answered with status 403 (no right)',
    })
    await expect(fetchJson(`${origin}/proxy`, 30_000)).rejects.toThrow(/status 502$/)
  })

  test.for(['/silent', '/half'])('names the timeout of %s', async (path) => {
    await expect(fetchJson(origin + path, 50)).rejects.toThrow('timeout')
  })

  test('does not take a cut answer for a whole one', async () => {
    await expect(fetchJson(`${origin}/cut`, 30_000)).rejects.toThrow(/aborted|closed/)
  })
})
