/** Opens outgoing connections. */
import { connect, isIP } from 'node:net'
import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { NetworkError } from '../../network.ts'
import type { Connection, ConnectOptions } from '../../network.ts'
import type { TlsClientOptions } from '../../tls.ts'
import { networkError } from '../errors.ts'
import { SocketConnection, TlsConnection } from './connection.ts'
import { newSink, receiveByEvents, receiveOptions } from './receive.ts'
import { canShareBuffer } from './socket-hooks.ts'
import { connectionOptions } from './tls-context.ts'

/** Idle time before the kernel sends keep-alive probes (ten, one per second). */
const KEEP_ALIVE_AFTER_MS = 60_000

export const SOCKET_OPTIONS = {
  allowHalfOpen: true,
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: KEEP_ALIVE_AFTER_MS,
} as const

export function dial(to: ConnectOptions): Promise<Connection> {
  const { host, port } = to
  const sink = newSink()
  let socket: Socket
  try {
    socket = connect({ host, port, ...SOCKET_OPTIONS, ...receiveOptions(sink) })
  } catch (error) {
    // Node throws at once for some addresses, and a broker may register any.
    return Promise.reject(networkError(`connect to ${host}:${port}`, error))
  }
  return whenOpen(socket, 'connect', to, () => {
    if (!canShareBuffer) receiveByEvents(socket, sink)
    return new SocketConnection(socket, sink)
  })
}

export async function dialTls(to: ConnectOptions, tls: TlsClientOptions): Promise<Connection> {
  const { host, port } = to
  const sink = newSink()
  let socket: TLSSocket
  try {
    socket = process.getBuiltinModule('node:tls').connect({
      host,
      port,
      // Proxies route by this name (SNI). RFC 6066 does not allow an address there.
      ...(isIP(host) === 0 ? { servername: host } : {}),
      ...SOCKET_OPTIONS,
      ...connectionOptions(tls),
      ...receiveOptions(sink),
    })
  } catch (error) {
    throw networkError(`connect to ${host}:${port}`, error)
  }
  // `tls.connect` ignores these two options.
  socket.setNoDelay(true).setKeepAlive(true, KEEP_ALIVE_AFTER_MS)
  const open = (): Connection => {
    if (!canShareBuffer) receiveByEvents(socket, sink)
    return new TlsConnection(socket, sink, socket.getPeerX509Certificate()?.raw ?? null)
  }
  return whenOpen(socket, 'secureConnect', to, open).catch((error: NetworkError) => {
    throw withAdvice(error, socket)
  })
}

function withAdvice(error: NetworkError, { authorizationError }: TLSSocket): NetworkError {
  const { code, message, cause } = error
  if (authorizationError) {
    const advice = String(authorizationError).includes('ALTNAME')
      ? 'the certificate must name this host, unless ssl.endpoint.identification.algorithm is empty'
      : "the server's certificate must be valid, and its CA must be in ssl.truststore.location"
    // Node's own advice follows a semicolon, and names a flag that does not apply here.
    return new NetworkError('TLS', `${message.split(';')[0]} (${advice})`, cause)
  }
  if (code !== 'RESET') return error
  return new NetworkError(code, `${message} (does the port use TLS? See security.protocol)`, cause)
}

function whenOpen(
  socket: Socket,
  event: 'connect' | 'secureConnect',
  { host, port, timeoutMs, signal }: ConnectOptions,
  open: () => Connection,
): Promise<Connection> {
  return new Promise((resolve, reject) => {
    const action = `connect to ${host}:${port}`
    const timer = setTimeout(() => {
      socket.destroy()
      reject(new NetworkError('TIMED_OUT', `Cannot ${action}: no answer within ${timeoutMs} ms`))
    }, timeoutMs)
    const refuse = (error: Error): void => {
      clearTimeout(timer)
      socket.destroy()
      reject(networkError(action, error))
    }
    const abort = (): void => refuse(new Error('it is no longer needed'))
    signal?.addEventListener('abort', abort)
    socket.on('error', refuse)
    socket.once(event, () => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', abort)
      socket.off('error', refuse)
      resolve(open())
    })
  })
}
