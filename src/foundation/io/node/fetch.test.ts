import { once } from 'node:events'
import { createServer } from 'node:http'
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { afterAll, describe, expect, test } from 'vitest'
import { nodeFetchJson as fetchJson, nodeFetchText } from './fetch.ts'

const used = new WeakSet<Socket>()

function serve(request: IncomingMessage, response: ServerResponse): void {
  const { url, method, headers, socket } = request
  const redirect = (status: number, location: string) =>
    response.writeHead(status, { location }).end()
  if (url === '/refused') response.writeHead(403).end('{"error":"no permission"}')
  else if (url === '/proxy') response.writeHead(502).end('<html>')
  else if (url === '/half') response.write('[1')
  else if (url === '/cut') response.write('1', () => response.destroy())
  else if (url === '/large') response.end(' '.repeat(1024 * 1024 + 1))
  else if (url === '/loop') redirect(302, '/loop')
  else if (url === '/near') redirect(307, '/login')
  else if (url === '/far') redirect(302, `${otherOrigin}/login`)
  else if (url === '/login') response.end(JSON.stringify([method, headers.authorization]))
  else if (url === '/stale' && used.has(socket)) socket.destroy()
  else if (url === '/stale') response.end('"fresh"')
  else if (url === '/form') {
    void text(request).then((form) =>
      response.end(`${headers['content-type']} ${headers['content-length']} ${form}`),
    )
  } else if (url === '/') response.end(`\uFEFF${JSON.stringify([method, headers.origin, 'ü'])}`)
  used.add(socket)
}

async function listen(): Promise<string> {
  const server = createServer(serve).listen(0, '127.0.0.1')
  afterAll(() => server.close().closeAllConnections())
  await once(server, 'listening')
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

const origin = await listen()
const otherOrigin = await listen()

describe('fetchJson', () => {
  test('parses the answer, and names its origin in a POST', async () => {
    expect(await fetchJson(origin, 30_000)).toEqual(['GET', null, 'ü'])
    expect(await fetchJson(origin, 30_000, 'POST')).toEqual(['POST', origin, 'ü'])
  })

  test('gives the status and the reason of a refusal', async () => {
    await expect(fetchJson(`${origin}/refused`, 30_000)).rejects.toMatchObject({
      status: 403,
      message: 'it answered with status 403 (no permission)',
    })
    await expect(fetchJson(`${origin}/proxy`, 30_000)).rejects.toThrow(/status 502$/)
  })

  test.for(['/silent', '/half'])('names the timeout of %s', async (path) => {
    await expect(fetchJson(origin + path, 50)).rejects.toThrow('timeout')
  })

  test('does not take a cut answer for a whole one', async () => {
    await expect(fetchJson(`${origin}/cut`, 30_000)).rejects.toThrow('broke off')
  })

  test('follows a redirect, and keeps a login from another origin', async () => {
    const post = (path: string, redirect: 'follow' | 'error') =>
      fetchJson(origin + path, 30_000, 'POST', redirect, { Authorization: 'secret' })
    expect(await post('/near', 'follow')).toEqual(['POST', 'secret'])
    expect(await post('/far', 'follow')).toEqual(['GET', null])
    await expect(post('/near', 'error')).rejects.toThrow('redirect')
    await expect(post('/loop', 'follow')).rejects.toThrow('redirect')
  })

  test('asks again if the server has closed a kept connection', async () => {
    await fetchJson(origin, 30_000)
    expect(await fetchJson(`${origin}/stale`, 30_000)).toBe('fresh')
  })
})

describe('fetchText', () => {
  const at = (path: string) => ({ url: new URL(path, origin), timeoutMs: 30_000 })

  test('posts a form with its length', async () => {
    expect(await nodeFetchText({ ...at('/form'), body: new URLSearchParams({ a: 'ü' }) })).toBe(
      'application/x-www-form-urlencoded;charset=UTF-8 8 a=%C3%BC',
    )
  })

  test('refuses a redirect and a long answer', async () => {
    await expect(nodeFetchText(at('/near'))).rejects.toThrow('status 307')
    await expect(nodeFetchText(at('/large'))).rejects.toThrow('more than 1048576 bytes')
  })
})
