/**
 * The server's side of a TLS handshake. It goes through `tls.Server`, because a `TLSSocket` that is
 * made by hand admits client certificates of any CA.
 */
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import type { Server, TLSSocket } from 'node:tls'
import { imitatesNode } from '#foundation/base'
import type { TlsClientOptions, TlsFailure, TlsServerOptions } from '../../tls.ts'
import { tlsReason } from '../errors.ts'
import { realImmediate } from '../timers/index.ts'
import { ClientTrust } from './client-trust.ts'
import { ALERTS, canSendAlerts, noteSecret, sendAlert } from './tls-alert.ts'
import type { AlertChannel } from './tls-alert.ts'
import { connectionOptions, secureContextOptions } from './tls-context.ts'

/** A handshake ends with one call of either. */
export interface HandshakeOutcome {
  secure(socket: TLSSocket, peerCertificate: Buffer | null): void
  fail(failure: TlsFailure): void
}

interface Handshake extends AlertChannel {
  readonly outcome: HandshakeOutcome
}

const NO_CERTIFICATE: TlsFailure = {
  kind: 'certificate',
  reason: 'the client sent no certificate, but ssl.client.auth is required',
}
const CLOSED: TlsFailure = {
  kind: 'protocol',
  reason: 'the client closed the connection; perhaps it does not trust our certificate',
  isAbandoned: true,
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

const acceptors = new WeakMap<TlsServerOptions, Acceptor>()

/** Runs the handshake on an accepted socket. The caller sets the deadline. */
export function acceptTls(raw: Socket, options: TlsServerOptions, outcome: HandshakeOutcome): void {
  let acceptor = acceptors.get(options)
  if (acceptor === undefined || acceptor.isOutOfDate) {
    acceptors.set(options, (acceptor = new Acceptor(options)))
  }
  acceptor.accept(raw, outcome)
}

/**
 * A `tls.Server` that does not listen, and its unfinished handshakes. The server's events name a TLS
 * socket, but not the socket below it, so the first event matches the two by their addresses.
 */
class Acceptor {
  readonly #server: Server
  readonly #trust: ClientTrust
  readonly #needsCertificate: boolean
  /** By {@link addressesOf}. A handshake is in at most one of these two maps. */
  readonly #unmatched = new Map<string, Handshake>()
  readonly #matched = new WeakMap<TLSSocket, Handshake>()

  /** Throws if OpenSSL refuses the options, for example a key that is too short. */
  constructor(options: TlsServerOptions) {
    const requestCert = options.clientAuth !== 'none'
    this.#needsCertificate = options.clientAuth === 'required'
    this.#trust = new ClientTrust(options.trusted ?? [], Date.now())
    this.#server = process.getBuiltinModule('node:tls').createServer({
      ...secureContextOptions({ ...options, trusted: this.#trust.ca }),
      requestCert,
      // With this, OpenSSL sends an alert to a client without a certificate. But Node would close
      // on others before we can send one, also on a pinned certificate, and Deno would not tell why.
      rejectUnauthorized:
        this.#needsCertificate && !canSendAlerts && !this.#trust.hasPinned && !imitatesNode(),
    })
    // A closed socket has no addresses. This is the only event before Node closes one whose
    // certificate it refuses.
    if (requestCert) {
      this.#server.on('keylog', (line, socket) => {
        const handshake = this.#match(socket)
        if (handshake !== undefined && canSendAlerts) noteSecret(handshake, line)
      })
    }
    this.#server.on('tlsClientError', (error, socket) => {
      this.#fail(socket, failureOf(error, socket))
    })
    this.#server.on('secureConnection', (socket) => this.#finish(socket))
  }

  get isOutOfDate(): boolean {
    return Date.now() >= this.#trust.untilMs
  }

  accept(raw: Duplex, outcome: HandshakeOutcome): void {
    const addresses = addressesOf(raw)
    this.#unmatched.set(addresses, { outcome, raw, secret: null })
    // After a reset, no event can be matched.
    raw.once('close', () => {
      if (this.#unmatched.get(addresses)?.outcome !== outcome) return
      this.#unmatched.delete(addresses)
      outcome.fail(CLOSED)
    })
    this.#server.emit('connection', raw)
  }

  #finish(socket: TLSSocket): void {
    // An error without a listener would end the process, and a refused socket gets no other.
    socket.on('error', () => {})
    const certificate = socket.getPeerX509Certificate()
    if (certificate) {
      const verdict = socket.authorized ? null : String(socket.authorizationError)
      const code = this.#trust.refusalOf(certificate, verdict, Date.now())
      if (code !== null) return this.#fail(socket, badCertificate(code), problemOf(code).alert)
    } else if (this.#needsCertificate) {
      const isOld = socket.getProtocol() === 'TLSv1.2'
      const alert = isOld ? ALERTS.handshakeFailure : ALERTS.certificateRequired
      return this.#fail(socket, NO_CERTIFICATE, alert)
    }
    const outcome = this.#take(socket)?.outcome
    if (outcome === undefined) socket.destroy()
    else outcome.secure(socket, certificate?.raw ?? null)
  }

  #fail(socket: TLSSocket, failure: TlsFailure, alert?: number): void {
    const handshake = this.#take(socket)
    if (handshake !== undefined && alert !== undefined) sendAlert(socket, handshake, alert)
    handshake?.outcome.fail(failure)
    socket.destroy()
  }

  #match(socket: TLSSocket): Handshake | undefined {
    if (this.#matched.has(socket)) return this.#matched.get(socket)
    const addresses = addressesOf(socket)
    const handshake = this.#unmatched.get(addresses)
    this.#unmatched.delete(addresses)
    if (handshake !== undefined) this.#matched.set(socket, handshake)
    return handshake
  }

  #take(socket: TLSSocket): Handshake | undefined {
    const handshake = this.#match(socket)
    this.#matched.delete(socket)
    return handshake
  }
}

/** Both ends of a TCP connection, which tell it from all other open ones. A stream in memory has none. */
function addressesOf(stream: Duplex): string {
  const { localAddress, localPort, remoteAddress, remotePort } = stream as Socket
  return [localAddress, localPort, remoteAddress, remotePort].join(' ')
}

function failureOf(error: NodeJS.ErrnoException, { authorizationError }: TLSSocket): TlsFailure {
  if (authorizationError) return badCertificate(String(authorizationError))
  if (error.code === 'ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE') return NO_CERTIFICATE
  return error.code === 'ECONNRESET' ? CLOSED : { kind: 'protocol', reason: tlsReason(error) }
}

function badCertificate(code: string): TlsFailure {
  return {
    kind: 'certificate',
    reason: `the client's certificate ${problemOf(code).text} (${code})`,
  }
}

function problemOf(code: string): { text: string; alert: number } {
  return CERTIFICATE_PROBLEMS[code] ?? UNTRUSTED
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
    new Acceptor(served).accept(far, outcome)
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
        realImmediate(() => other().push(chunk))
        done()
      },
    })
  const pair: [Duplex, Duplex] = [writingTo(() => pair[1]), writingTo(() => pair[0])]
  return pair
}
