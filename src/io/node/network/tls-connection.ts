import type { TLSSocket } from 'node:tls'
import { NodeConnection } from './connection.ts'
import type { RemoteAddress } from './connection.ts'
import type { ByteSink } from './receive.ts'

/** A connection whose TLS handshake is done. */
export class TlsConnection extends NodeConnection {
  readonly peerCertificate: Buffer | null

  constructor(socket: TLSSocket, sink: ByteSink, certificate: Buffer | null, at?: RemoteAddress) {
    super(socket, sink, at)
    this.peerCertificate = certificate
    // Node leaves the socket open after a TLS error.
    socket.on('error', () => this.destroy())
  }
}
