import type { Server } from 'node:http'
import { createServer } from 'node:net'
import type { Server as NetServer, Socket } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { present } from '#foundation/base'
import type { ListenOptions } from '../../connection.ts'
import type { HttpPeer, PlainHandler } from '../../plain-http.ts'
import type { TlsServerOptions } from '../../tls.ts'
import { networkError } from '../errors.ts'
import { remoteHostOf } from './connection.ts'
import { defaultHttpLimits, HttpConnections } from './http-connections.ts'
import type { HttpLimits } from './http-connections.ts'
import { bindForUsers } from './own-user.ts'
import { answerPlainly } from './plain-http.ts'
import { refuseIfOutOfFiles } from './refuse.ts'
import { acceptTls } from './tls-server.ts'

export interface HttpServer {
  readonly host: string
  /** The port that was bound. */
  readonly port: number
  /** Stops accepting, lets requests under way finish for a moment, then closes what is left. */
  close(): Promise<void>
}

interface HttpOptions extends ListenOptions {
  /** For HTTPS. Read for each connection, because certificates can be replaced. */
  readonly tls?: { readonly options: TlsServerOptions } | null
  readonly limits?: HttpLimits
}

const peers = new WeakMap<Socket, HttpPeer>()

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
export function serveHttp(
  options: HttpOptions,
  load: () => Promise<HttpHandler>,
): Promise<HttpServer> {
  return listen(options, () => load().then(fetchServer))
}

/** Like {@link serveHttp}, without the Fetch standard's classes and the library. */
export function servePlainHttp(
  options: HttpOptions,
  load: () => Promise<PlainHandler>,
): Promise<HttpServer> {
  return listen(options, async () => {
    const handle = await load()
    return process.getBuiltinModule('node:http').createServer((request, response) => {
      const peer = present(peers.get(request.socket), 'Every connection has a peer')
      void answerPlainly(handle, request, response, peer)
    })
  })
}

/** @param makeServer its server never listens: connections are handed to it */
async function listen(
  options: HttpOptions,
  makeServer: () => Promise<Server>,
): Promise<HttpServer> {
  const connections = new HttpConnections(options.limits ?? defaultHttpLimits())
  let http: Promise<Server> | null = null
  const serve = (socket: Socket, peer: HttpPeer): void => {
    peers.set(socket, peer)
    http ??= makeServer().then((server) =>
      server.on('request', (request, response) => connections.onRequest(request, response)),
    )
    http.then(
      (server) => server.emit('connection', socket),
      () => socket.destroy(),
    )
  }
  const accept = (raw: Socket): void => {
    connections.add(raw)
    const host = remoteHostOf(raw)
    if (!options.tls) return serve(raw, { host, isTls: false, certificate: null })
    acceptTls(raw, options.tls.options, {
      // `acceptTls` closes the socket, and the client learns the reason from TLS itself.
      fail: () => {},
      secure(socket, certificate) {
        socket.disableRenegotiation()
        connections.replace(raw, socket)
        serve(socket, { host, isTls: true, certificate })
      },
    })
  }
  const make = (onConnection: (socket: Socket) => void): NetServer =>
    createServer({ noDelay: true }, (raw) => {
      if (refuseIfOutOfFiles(raw) === null) onConnection(raw)
    })
  const { host, port, servers } = await bindForUsers(options, make, accept).catch(
    (error: unknown) => {
      throw networkError(`serve HTTP on ${options.host}:${options.port}`, error)
    },
  )
  return { host, port, close: () => close(servers, connections) }
}

export type HttpHandler = (request: Request, peer?: HttpPeer) => Response | Promise<Response>

async function fetchServer(handle: HttpHandler): Promise<Server> {
  await loadNodeModules()
  const { createAdaptorServer } = await import('@hono/node-server')
  // Without further options the adaptor makes a plain HTTP/1.1 server.
  return createAdaptorServer({
    fetch: (request, { incoming }) => handle(request, peers.get(incoming.socket)),
    overrideGlobalObjects: false,
  }) as Server
}

/** The adaptor needs these parts of Node. Loading one blocks the event loop, so each gets its own turn. */
async function loadNodeModules(): Promise<void> {
  for (const name of ['node:http', 'node:tls', 'node:http2', 'node:stream/web']) {
    await nextTurn()
    process.getBuiltinModule(name)
  }
  await nextTurn()
  // Node loads its Fetch classes at their first use.
  Response.error()
  await nextTurn()
}

async function close(listeners: readonly NetServer[], connections: HttpConnections): Promise<void> {
  const timer = setTimeout(() => connections.closeAll(), CLOSE_MS)
  const closed = listeners.map(
    (listener) => new Promise<void>((resolve) => listener.close(() => resolve())),
  )
  connections.closeIdle()
  await Promise.all(closed)
  clearTimeout(timer)
}
