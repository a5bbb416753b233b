import { once } from 'node:events'
import { connect } from 'node:net'
import type { Socket } from 'node:net'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { serveHttp } from './http.ts'

const HOST = '127.0.0.1'

describe('serveHttp()', () => {
  it('answers with what the handler returns', async () => {
    const server = await serveHttp({ host: HOST, port: 0 }, async () => async (request) => {
      const { pathname } = new URL(request.url)
      return new Response(`${request.method} ${pathname} ${await request.text()}`, { status: 201 })
    })
    const url = `http://${server.host}:${server.port}/a`
    const response = await fetch(url, { method: 'POST', body: 'body' })
    expect([response.status, await response.text()]).toEqual([201, 'POST /a body'])
    await server.close()
    await expect(fetch(url)).rejects.toThrow()
  })

  it('turns a failing handler into a 500, and keeps serving', async () => {
    let calls = 0
    const server = await serveHttp({ host: HOST, port: 0 }, async () => () => {
      if (calls++ === 0) throw new Error('bug')
      return new Response('fine')
    })
    const url = `http://${server.host}:${server.port}/`
    expect((await fetch(url)).status).toBe(500)
    expect((await fetch(url)).status).toBe(200)
    await server.close()
  })

  it('says when the port is taken', async () => {
    const server = await serveHttp({ host: HOST, port: 0 }, async () => () => new Response(''))
    const again = serveHttp({ host: HOST, port: server.port }, async () => () => new Response(''))
    await expect(again).rejects.toMatchObject({ code: 'ADDRESS_IN_USE' })
    await server.close()
  })

  it('closes although a client keeps a connection open', async () => {
    const server = await serveHttp({ host: HOST, port: 0 }, async () => () => new Response(''))
    const socket = connect(server.port, HOST)
    socket.on('error', () => {})
    await new Promise((resolve) => socket.once('connect', resolve))
    socket.write('GET / HTTP/1.1\r\n')
    await new Promise((done) => setTimeout(done, 50))
    await server.close()
    socket.destroy()
  })
})

describe('open connections', () => {
  const GET = 'GET / HTTP/1.1\r\nHost: a\r\n\r\n'
  /** Bodies that have no end: one flows, the other sends a line and then waits. */
  const bodies: Record<string, () => ReadableStream> = {
    '/flood': () => new ReadableStream({ pull: (it) => it.enqueue(new Uint8Array(1 << 20)) }),
    '/events': () => new ReadableStream({ start: (it) => it.enqueue(Buffer.from('event\n')) }),
  }

  async function start(limits: { headMs: number; stallMs: number; connectionsMax: number }) {
    const server = await serveHttp({ host: HOST, port: 0, limits }, async () => async (request) => {
      await request.text()
      return new Response(bodies[new URL(request.url).pathname]?.() ?? 'fine')
    })
    onTestFinished(() => server.close())
    const open = async (text = ''): Promise<Socket> => {
      const socket = connect(server.port, HOST).on('error', () => {})
      onTestFinished(() => void socket.destroy())
      await once(socket, 'connect')
      socket.write(text)
      return socket
    }
    return { open, url: `http://${HOST}:${server.port}/` }
  }

  /** Keeps sending `drip`, which also reveals a close to a socket that reads nothing. */
  async function closed(socket: Socket, drip: string): Promise<void> {
    const timer = setInterval(() => socket.write(drip), 20)
    await new Promise((resolve) => socket.once('close', resolve))
    clearInterval(timer)
  }

  it(
    'closes those whose peer makes no progress, and keeps a response that only waits',
    { tags: 'ci' },
    async () => {
      const { open } = await start({ headMs: 500, stallMs: 100, connectionsMax: 100 })
      const events = await vi.waitFor(async () => {
        const socket = await open(GET.replace('/', '/events'))
        await once(socket, 'data', { signal: AbortSignal.timeout(1_000) })
        return socket
      }, 120_000)
      const closings = [
        closed((await open()).resume(), ''),
        closed((await open('GET / HTTP/1.1\r\nA: ')).resume(), 'a'),
        closed((await open(`${GET}GET / HTTP/1.1\r\nA: `)).resume(), 'a'),
        closed(
          (await open('POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 99999\r\n\r\n')).resume(),
          'a',
        ),
        closed(await open(GET.replace('/', '/flood')), '\r\n'),
      ]
      await Promise.all(closings)
      expect(events.resume().closed).toBe(false)
    },
  )

  it('makes room for a new one by closing the oldest that has no request', async () => {
    const { open, url } = await start({ headMs: 60_000, stallMs: 60_000, connectionsMax: 3 })
    const events = await open(GET.replace('/', '/events'))
    await once(events, 'data')
    const [older, newer] = [(await open()).resume(), (await open()).resume()]
    const evicted = closed(older, '')
    expect(await (await fetch(url)).text()).toBe('fine')
    await evicted
    expect([events.closed, newer.closed]).toEqual([false, false])
  })
})
