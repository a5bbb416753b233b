/**
 * The server's side of a TLS handshake. It goes through `tls.Server`, because a `TLSSocket` that is
 * made by hand admits client certificates of any CA.
 */
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import type { Server, TLSSocket } from 'node:tls'
import type { TlsClientOptions, TlsFailure, TlsServerOptions } from '../../tls.ts'
import { tlsReason } from '../errors.ts'
import { ALERTS, forgetSecret, rememberSecret, sendAlert } from './tls-alert.ts'
import { connectionOptions, secureContextOf } from './tls-context.ts'

export interface HandshakeOutcome {
  secure(socket: TLSSocket, peerCertificate: Buffer | null): void
  fail(failure: TlsFailure): void
}

const NO_CERTIFICATE: TlsFailure = {
  kind: 'certificate',
  reason: 'the client sent no certificate, but ssl.client.auth is required',
}

/** OpenSSL's verdicts on a certificate: what the log says, and what the client is told. */
const CERTIFICATE_PROBLEMS: Readonly<Record<string, { text: string; alert: number }>> = {
  CERT_HAS_EXPIRED: { text: 'has expired', alert: ALERTS.certificateExpired },
  CERT_NOT_YET_VALID: { text: 'is not valid yet', alert: ALERTS.badCertificate },
  INVALID_PURPOSE: {
    text: 'lacks the extended key usage clientAuth',
    alert: ALERTS.unsupportedCertificate,
  },
}
const UNTRUSTED = { text: 'does not pass the trust store', alert: ALERTS.unknownCa }

const servers = new WeakMap<TlsServerOptions, Server>()
const outcomes = new WeakMap<Socket, HandshakeOutcome>()

/** Runs the handshake on an accepted socket. The caller sets the deadline. */
export function acceptTls(raw: Socket, options: TlsServerOptions, outcome: HandshakeOutcome): void {
  const outcomeOf = (socket: TLSSocket) => outcomes.get(rawOf(socket) as Socket)
  const server = servers.get(options) ?? makeServer(options, outcomeOf)
  servers.set(options, server)
  outcomes.set(raw, outcome)
  server.emit('connection', raw)
}

/** Node's events name only the TLS socket. This is the socket below it; null for a stream in memory. */
function rawOf(socket: TLSSocket): Socket | null {
  return (Reflect.get(socket, '_parent') as Socket | undefined) ?? null
}

function makeServer(
  options: TlsServerOptions,
  outcomeOf: (socket: TLSSocket) => HandshakeOutcome | undefined,
): Server {
  const { clientAuth, trusted } = options
  const server = process.getBuiltinModule('node:tls').createServer({
    requestCert: clientAuth !== 'none',
    // Node would close the connection without an alert. The handler below refuses instead.
    rejectUnauthorized: false,
  })
  // `tls.Server` drops `allowPartialTrustChain` and takes no ready context, so replace its own.
  // If Node renames this field, the server has no key and every handshake fails.
  Reflect.set(server, '_sharedCreds', secureContextOf({ ...options, trusted: trusted ?? [] }))
  const fail = (socket: TLSSocket, failure: TlsFailure): void => {
    outcomeOf(socket)?.fail(failure)
    socket.destroy()
  }
  const refuse = (socket: TLSSocket, failure: TlsFailure, alert: number): void => {
    const raw = rawOf(socket)
    if (raw !== null && !socket.destroyed) sendAlert(socket, raw, alert)
    fail(socket, failure)
  }
  if (clientAuth !== 'none') server.on('keylog', rememberSecret)
  server.on('tlsClientError', (error, socket) => fail(socket, failureOf(error)))
  server.on('secureConnection', (socket) => {
    // Node 20 and 22 report bad bytes that came with the handshake even on a destroyed socket.
    socket.on('error', () => {})
    const certificate = socket.getPeerX509Certificate()?.raw ?? null
    if (certificate !== null && !socket.authorized) {
      const code = String(socket.authorizationError)
      const { text, alert } = CERTIFICATE_PROBLEMS[code] ?? UNTRUSTED
      const reason = `the client's certificate ${text} (${code})`
      refuse(socket, { kind: 'certificate', reason }, alert)
    } else if (certificate === null && clientAuth === 'required') {
      const isOld = socket.getProtocol() === 'TLSv1.2'
      refuse(socket, NO_CERTIFICATE, isOld ? ALERTS.handshakeFailure : ALERTS.certificateRequired)
    } else outcomeOf(socket)?.secure(socket, certificate)
    forgetSecret(socket)
  })
  return server
}

function failureOf(error: NodeJS.ErrnoException): TlsFailure {
  const closed = 'the client closed the connection; perhaps it does not trust our certificate'
  return { kind: 'protocol', reason: error.code === 'ECONNRESET' ? closed : tlsReason(error) }
}

/**
 * Tests TLS options by a handshake in memory, without a check of the host name. Resolves with the
 * reason why it fails, or with null. Without `client`, it tests only that the server's key, versions
 * and ciphers work together.
 */
export async function tryHandshake(
  server: TlsServerOptions,
  client: TlsClientOptions | null,
): Promise<string | null> {
  const [near, far] = streamPair()
  const { promise, resolve } = Promise.withResolvers<string | null>()
  try {
    const outcome: HandshakeOutcome = {
      // With TLS 1.2 the server finishes first, so the client's verdict needs this byte.
      secure: (socket) => socket.write('.'),
      fail: ({ reason }) => resolve(reason),
    }
    const served = client === null ? { ...server, clientAuth: 'none' as const } : server
    makeServer(served, () => outcome).emit('connection', far)
    const options = connectionOptions({ ...(client ?? server), checksHostName: false })
    process
      .getBuiltinModule('node:tls')
      .connect({ ...options, socket: near, rejectUnauthorized: client !== null })
      .on('error', (error: Error) => resolve(tlsReason(error)))
      .on('data', () => resolve(null))
    return await promise
  } catch (error) {
    return tlsReason(error as Error)
  } finally {
    near.destroy()
    far.destroy()
  }
}

/** Two connected streams. Bytes arrive in a later turn of the event loop, as on a network. */
function streamPair(): [Duplex, Duplex] {
  const streams = process.getBuiltinModule('node:stream')
  const writingTo = (other: () => Duplex): Duplex =>
    new streams.Duplex({
      read() {},
      write(chunk: Buffer, _encoding, done) {
        setImmediate(() => other().push(chunk))
        done()
      },
    })
  const pair: [Duplex, Duplex] = [writingTo(() => pair[1]), writingTo(() => pair[0])]
  return pair
}
