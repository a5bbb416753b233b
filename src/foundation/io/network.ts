import { NetworkError } from './connection.ts'
import type { Connection, ConnectOptions, Listener, ListenOptions } from './connection.ts'
import type { TlsNetwork } from './tls.ts'

export { NetworkError }
export type {
  Connection,
  ConnectOptions,
  Listener,
  ListenOptions,
  NetworkErrorCode,
} from './connection.ts'

/** Byte streams between nodes and clients. */
export interface Network {
  /**
   * Resolves when the port is bound, at every address that the host has. Port 0 picks a free one.
   * Rejects with {@link NetworkError}.
   */
  listen(options: ListenOptions, accept: (connection: Connection) => void): Promise<Listener>
  /** Resolves when connected. Rejects with {@link NetworkError} on refusal or after `timeoutMs`. */
  connect(options: ConnectOptions): Promise<Connection>
  /**
   * The name or address under which other machines find this one. Rejects with {@link NetworkError}
   * when it has none.
   */
  ownName(): Promise<string>
  /** Absent on a simulated network. */
  readonly tls?: TlsNetwork
}

/** True for a host that is always the machine itself, whoever asks. */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^127\.\d+\.\d+\.\d+$/.test(host)
}

/** Throws {@link NetworkError} for a network without TLS, so that nothing is sent in plain text. */
export function tlsOf({ tls }: Network): TlsNetwork {
  if (tls === undefined) throw new NetworkError('TLS', 'Cannot use TLS on a simulated network')
  return tls
}
