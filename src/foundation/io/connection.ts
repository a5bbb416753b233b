/**
 * The interfaces of a connection and a listener, their options, and the network's error class. Both
 * plain TCP (network.ts) and TLS (tls.ts) use them.
 */

export interface ListenOptions {
  readonly host: string
  readonly port: number
  /**
   * For an IPv4 address on loopback. If it is set, the listener admits only this process's user and
   * root, and calls it when it closes another user's connection. Only Linux obeys it.
   */
  readonly onOtherUser?: (reason: string) => void
}

export interface ConnectOptions {
  /** Says that the caller no longer waits. A network may then give up before the timeout. */
  readonly signal?: AbortSignal
  readonly host: string
  readonly port: number
  readonly timeoutMs: number
}

export interface Listener {
  /** The address; the first one where the host has several. */
  readonly host: string
  readonly port: number
  /** Only processes of this machine can connect. */
  readonly isLocal: boolean
  /** Stops accepting. Existing connections stay open. */
  close(): Promise<void>
}

/**
 * One connection. Set the handlers synchronously after getting it: data and close are delivered
 * from the next macrotask on. Exactly one `onClose` follows, after which nothing else does.
 */
export interface Connection {
  readonly remoteHost: string
  readonly remotePort: number
  readonly localPort: number
  /** It has one of the process's last descriptors, which are kept for nodes and health checks. */
  readonly usesReservedFd?: boolean
  /** The verified certificate of the other side of a TLS connection, in DER. */
  readonly peerCertificate?: Buffer | null
  /** The chunk is valid only during the call, because its memory is reused. Copy what you keep. */
  onData(handler: (chunk: Buffer) => void): void
  /**
   * `error` is null when the peer ended the stream in order, and after one's own {@link destroy}.
   * After {@link end} it is set only if the connection then fails.
   */
  onClose(handler: (error: NetworkError | null) => void): void
  /** Called when {@link bufferedBytes} falls to zero after {@link write} returned false. */
  onDrain(handler: () => void): void
  /**
   * Queues the buffers in order. Do not change them until `onSent` reports that the kernel has
   * taken them all. `onSent` never runs if the connection closes first. Returns false if the peer
   * is slow: wait for drain if you can.
   *
   * @param isLast no other write follows in this turn, so this one need not wait to share a system
   *   call. `onSent` may then run before this returns.
   */
  write(buffers: readonly Buffer[], onSent?: () => void, isLast?: boolean): boolean
  /** Bytes queued and not yet handed to the kernel. It falls while a long write proceeds. */
  readonly bufferedBytes: number
  /** Stops and restarts the delivery of data: back-pressure towards the peer. */
  pause(): void
  resume(): void
  /**
   * Asks for chunks of at most this size, so that what the owner has no room for stays with the
   * kernel. Call it from the data handler. TLS and some platforms cannot obey.
   */
  limitReads?(sizeBytes: number): void
  /**
   * Sends the queued bytes, then closes gracefully. Delivers no more data. Drops the connection if
   * the peer takes nothing for five seconds.
   */
  end(): void
  /** Drops what is queued and closes now. */
  destroy(): void
}

export type NetworkErrorCode =
  | 'REFUSED'
  | 'TIMED_OUT'
  | 'RESET'
  | 'ADDRESS_IN_USE'
  | 'UNREACHABLE'
  | 'TLS'
  | 'OTHER'

export class NetworkError extends Error {
  override readonly name = 'NetworkError'
  readonly code: NetworkErrorCode

  constructor(code: NetworkErrorCode, message: string, cause?: unknown) {
    super(message, { cause })
    this.code = code
  }
}
