import type { Socket } from 'node:net'
import type { TlsFailure, TlsPeer, TlsPeerEvents, TlsServerOptions } from '../../tls.ts'
import { isTlsError, tlsReason } from '../errors.ts'
import { realImmediate } from '../timers/index.ts'
import { remoteHostOf, TlsConnection } from './connection.ts'
import { newSink, receiveDecrypted } from './receive.ts'
import { usesReservedFd } from './refuse.ts'
import { acceptTls } from './tls-server.ts'

/** The first byte of a TLS handshake record (RFC 8446, 5.1). */
const HANDSHAKE_RECORD = 0x16

/** An accepted socket on its way to a {@link TlsConnection}. It must be paused. */
export class NodeTlsPeer implements TlsPeer {
  readonly remoteHost: string
  readonly remotePort: number
  readonly usesReservedFd: boolean
  readonly #raw: Socket
  /** Null before `watch`, after the handshake and after `destroy`. */
  #events: TlsPeerEvents | null = null
  #isSilent = true

  constructor(raw: Socket) {
    this.#raw = raw
    // An error before `watch` must not end the process.
    raw.on('error', () => {})
    this.remoteHost = remoteHostOf(raw)
    this.remotePort = raw.remotePort ?? 0
    this.usesReservedFd = usesReservedFd()
  }

  watch(events: TlsPeerEvents): void {
    const raw = this.#raw
    this.#events = events
    // Close at once if the peer leaves. The TLS socket inherits this until its handshake is done.
    raw.allowHalfOpen = false
    raw.on('error', ({ message }) => {
      this.#fail(this.#isSilent ? null : { kind: 'protocol', reason: message })
    })
    raw.once('readable', () => {
      const first = raw.read() as Buffer | null
      // A socket without an address was reset before we accepted it.
      if (first === null || this.remoteHost === '') return this.#fail(null)
      if (first[0] !== HANDSHAKE_RECORD) {
        return this.#fail({ kind: 'plaintext', reason: 'the client does not speak TLS' })
      }
      raw.unshift(first)
      this.#isSilent = false
      this.#events?.onHello()
    })
  }

  handshake(options: TlsServerOptions): void {
    if (this.#events === null) return
    acceptTls(this.#raw, options, {
      fail: (failure) => this.#fail(failure),
      secure: (socket, certificate) => {
        const events = this.#events
        if (events === null) return void socket.destroy()
        this.#events = null
        socket.allowHalfOpen = true
        socket.disableRenegotiation()
        socket.once('error', (error: Error) => {
          if (isTlsError(error)) events.onViolation({ kind: 'protocol', reason: tlsReason(error) })
        })
        const sink = newSink()
        receiveDecrypted(socket, sink)
        events.onSecure(new TlsConnection(socket, sink, certificate, this))
      },
    })
  }

  destroy(): void {
    this.#events = null
    // This may run inside a callback of OpenSSL. If the TCP socket closed before the TLS socket
    // there, Node would free the TLS session while OpenSSL uses it, and the process would crash.
    realImmediate(() => this.#raw.destroy())
  }

  #fail(failure: TlsFailure | null): void {
    const events = this.#events
    if (events === null) return
    this.destroy()
    events.onFailure(failure)
  }
}
