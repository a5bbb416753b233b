/**
 * Terminates the clients' TLS in the gateway, because the gateway must read their requests. Only a
 * cluster with the option `tls` loads this file.
 */
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { createSecureContext, TLSSocket } from 'node:tls'
import type { TlsServerOptions } from '#foundation/io'
import { issueCertificate, makeCa } from '#foundation/io/node/certificates'
import { realClock } from '../real-time.ts'

export interface GatewayTls {
  /** The certificate that clients must trust, in PEM. */
  readonly ca: string
  /** The same certificate, for the port of the schema registry. */
  readonly options: TlsServerOptions
  /** Returns the decrypted side. Calls `onFailure` if the connection ends during the handshake. */
  secure(socket: Socket, onFailure: () => void): Duplex
}

const DAYS = 365
/** Two RSA keys take longer than the start of a cluster, so all clusters use the same. */
let shared: Promise<GatewayTls> | null = null

export function gatewayTls(): Promise<GatewayTls> {
  return (shared ??= makeTls())
}

async function makeTls(): Promise<GatewayTls> {
  // OpenSSL judges by the real time, whatever a test has done to `Date`.
  const validity = { days: DAYS, nowMs: realClock.wallMs() }
  const ca = await makeCa({ name: 'Highwater test CA', ...validity })
  const hosts = ['127.0.0.1', 'localhost']
  const { key, certificate } = await issueCertificate(ca, { name: 'localhost', hosts, ...validity })
  const secureContext = createSecureContext({ key, cert: certificate })
  return {
    ca: ca.certificate,
    options: {
      identity: { key, chain: [certificate] },
      trusted: null,
      versions: ['TLSv1.2', 'TLSv1.3'],
      ciphers: [],
      clientAuth: 'none',
    },
    secure(socket, onFailure) {
      const secured = new TLSSocket(socket, { isServer: true, secureContext })
      return secured.once('close', onFailure).once('secure', () => secured.off('close', onFailure))
    },
  }
}
