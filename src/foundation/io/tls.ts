/** The interfaces and options with which a network opens and accepts TLS connections. */
import type { Connection, ConnectOptions, Listener, ListenOptions } from './connection.ts'

export interface TlsNetwork {
  /** As `Network.listen`. The caller decides whether and when each handshake runs. */
  listen(options: ListenOptions, accept: (peer: TlsPeer) => void): Promise<Listener>
  /** As `Network.connect`. The timeout includes the handshake. */
  connect(options: ConnectOptions, tls: TlsClientOptions): Promise<Connection>
  /**
   * Runs a handshake in memory, without a check of the host name. Resolves with the reason why it
   * fails, or with null.
   *
   * @param client null tests only that the server's key, versions and ciphers work together
   */
  tryHandshake(server: TlsServerOptions, client: TlsClientOptions | null): Promise<string | null>
}

export type TlsVersion = 'TLSv1.2' | 'TLSv1.3'

/** Plain, immutable data. The network caches its work per object, so reuse the object. */
export interface TlsOptions {
  /** Our private key (not encrypted) and our certificates, the key's own first. All in PEM. */
  readonly identity: { readonly key: string; readonly chain: readonly string[] } | null
  /** Trusted certificates in PEM. With null, a client trusts the public CAs and a server nobody. */
  readonly trusted: readonly string[] | null
  /** At least one. */
  readonly versions: readonly TlsVersion[]
  /** OpenSSL's names. Empty: the defaults of Node.js. */
  readonly ciphers: readonly string[]
}

export interface TlsClientOptions extends TlsOptions {
  readonly checksHostName: boolean
}

export interface TlsServerOptions extends TlsOptions {
  /** `requested` admits a client without a certificate, but none with a bad one. */
  readonly clientAuth: 'none' | 'requested' | 'required'
}

/** An accepted TCP connection before the end of its handshake. It reads nothing before `watch`. */
export interface TlsPeer {
  readonly remoteHost: string
  readonly remotePort: number
  /** As for a {@link Connection}. */
  readonly usesReservedFd?: boolean
  watch(events: TlsPeerEvents): void
  /**
   * Starts the handshake; call `watch` first. Until then the connection costs no TLS memory and no
   * CPU time.
   */
  handshake(options: TlsServerOptions): void
  /** Closes the connection. No event follows. */
  destroy(): void
}

/** The handshake ends with either `onSecure` or `onFailure`. */
export interface TlsPeerEvents {
  /** The peer has sent its first bytes, and they look like TLS. */
  onHello(): void
  onSecure(connection: Connection): void
  /** The connection is closed. `failure` is null if the peer has never sent a byte. */
  onFailure(failure: TlsFailure | null): void
  /** After `onSecure`, the peer has broken the rules of TLS or tried to renegotiate. We close. */
  onViolation(failure: TlsFailure): void
}

export interface TlsFailure {
  /** `certificate`: we refused the peer's certificate, or it had none. */
  readonly kind: 'plaintext' | 'certificate' | 'protocol'
  readonly reason: string
  /** The peer closed the connection, and gave no reason. */
  readonly isAbandoned?: boolean
}
