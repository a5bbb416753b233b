import type { Server } from 'node:http'
import { createServer } from 'node:net'
import type { Server as NetServer, Socket } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { bindAll } from './bind.ts'
import { networkError } from '../errors.ts'
import { refuseIfOutOfFiles } from './refuse.ts'

export interface HttpServer {
  readonly host: string
  /** The port that was bound. */
  readonly port: number
  /** Stops accepting, lets requests under way finish for a moment, then closes what is left. */
  close(): Promise<void>
}

/** How long {@link HttpServer.close} waits for requests under way. */
const CLOSE_MS = 1_000

/**
 * Serves HTTP with a function from the Fetch standard's Request to Response. Port 0 picks a free
 * one. Rejects with {@link NetworkError} when the port cannot be bound.
 *
 * HTTP and the library behind it take ten megabytes, so they are loaded with the first connection:
 * a node that nobody looks at stays small.
 *
 * @param load gives the handler, once
 */
export async function serveHttp(
  options: { readonly host: string; readonly port: number },
  load: () => Promise<HttpHandler>,
): Promise<HttpServer> {
  const open = new Set<Socket>()
  const busy = new Set<Socket>()
  let http: Promise<Server> | null = null
  const accept = (socket: Socket): void => {
    if (refuseIfOutOfFiles(socket) !== null) return
    open.add(socket)
    socket.once('close', () => open.delete(socket))
    // Until the HTTP server has taken the socket over, a reset must not end the process.
    socket.on('error', () => socket.destroy())
    http ??= load().then((handler) => httpServer(handler, busy))
    http.then(
      (server) => server.emit('connection', socket),
      () => socket.destroy(),
    )
  }
  const make = (): NetServer => createServer({ noDelay: true }, accept)
  const { host, port, servers } = await bindAll(options.host, options.port, make).catch(
    (error: unknown) => {
      throw networkError(`serve HTTP on ${options.host}:${options.port}`, error)
    },
  )
  return { host, port, close: () => close(servers, open, busy) }
}

export type HttpHandler = (request: Request) => Response | Promise<Response>

/** @param busy collects the sockets that have a request in progress */
async function httpServer(fetch: HttpHandler, busy: Set<Socket>): Promise<Server> {
  await loadNodeModules()
  const { createAdaptorServer } = await import('@hono/node-server')
  // Without further options the adaptor makes a plain HTTP/1.1 server. It never listens:
  // connections are handed to it.
  const server = createAdaptorServer({ fetch, overrideGlobalObjects: false }) as Server
  server.on('request', ({ socket }, response) => {
    busy.add(socket)
    response.once('close', () => busy.delete(socket))
  })
  return server
}

/** The adaptor needs these parts of Node. Loading one blocks the event loop, so each gets its own turn. */
async function loadNodeModules(): Promise<void> {
  for (const name of ['node:http', 'node:tls', 'node:http2', 'node:stream/web']) {
    await nextTurn()
    process.getBuiltinModule(name)
  }
  await nextTurn()
  // Node loads its Fetch classes at their first use.
  void new Response()
  await nextTurn()
}

async function close(
  listeners: readonly NetServer[],
  open: ReadonlySet<Socket>,
  busy: ReadonlySet<Socket>,
): Promise<void> {
  const timer = setTimeout(() => destroyAll(open), CLOSE_MS)
  const closed = listeners.map(
    (listener) => new Promise<void>((resolve) => listener.close(() => resolve())),
  )
  destroyAll([...open].filter((socket) => !busy.has(socket)))
  await Promise.all(closed)
  clearTimeout(timer)
}

function destroyAll(sockets: Iterable<Socket>): void {
  for (const socket of sockets) socket.destroy()
}
