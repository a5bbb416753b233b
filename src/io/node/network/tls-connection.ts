import type { TLSSocket } from 'node:tls'
import { NodeConnection } from './connection.ts'
import type { RemoteAddress } from './connection.ts'
import type { ByteSink } from './receive.ts'

/** Node encrypts a whole write into memory before it sends the first byte. This bounds that copy. */
const PIECE_BYTES_MAX = 256 * 1024
/** Every write takes a turn of the event loop, so buffers below this size are joined. */
const SMALL_BYTES = 64 * 1024

/** A connection whose TLS handshake is done. */
export class TlsConnection extends NodeConnection {
  readonly peerCertificate: Buffer | null
  readonly #socket: TLSSocket

  constructor(socket: TLSSocket, sink: ByteSink, certificate: Buffer | null, at?: RemoteAddress) {
    super(socket, sink, at)
    this.peerCertificate = certificate
    this.#socket = socket
    // Without `_writev`, the stream writes queued pieces one by one, and does not join them again.
    Reflect.set(socket, '_writev', null)
    // Node leaves the socket open after a TLS error.
    socket.on('error', () => this.destroy())
  }

  /** Includes the encrypted copy of the piece that is being sent. */
  override get bufferedBytes(): number {
    return super.bufferedBytes + Math.min(this.#socket.writableLength, PIECE_BYTES_MAX)
  }

  protected override piecesOf(buffers: Buffer[]): Buffer[] {
    const pieces: Buffer[] = []
    let small: Buffer[] = []
    let smallBytes = 0
    const joinSmall = (): void => {
      if (small.length > 0) pieces.push(Buffer.concat(small, smallBytes))
      small = []
      smallBytes = 0
    }
    for (const buffer of buffers) {
      if (buffer.length < SMALL_BYTES) {
        if (smallBytes + buffer.length > PIECE_BYTES_MAX) joinSmall()
        small.push(buffer)
        smallBytes += buffer.length
        continue
      }
      joinSmall()
      for (let start = 0; start < buffer.length; start += PIECE_BYTES_MAX) {
        pieces.push(buffer.subarray(start, start + PIECE_BYTES_MAX))
      }
    }
    joinSmall()
    return pieces
  }
}
