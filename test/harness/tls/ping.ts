/** A client made of `node:tls` alone, so that it shares no TLS code with the node under test. */
import { connect as connectTcp } from 'node:net'
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { connect } from 'node:tls'
import type { ConnectionOptions, TLSSocket } from 'node:tls'
import { ApiVersionsRequest, encodeRequest } from '#kafka/protocol'
import type { Identity } from './pki.ts'

export const PING = Buffer.concat(
  encodeRequest(ApiVersionsRequest, 0, { correlationId: 0, clientId: 'ping' }, {}),
)

export function dial(port: number, options: ConnectionOptions): TLSSocket {
  const socket = connect({ host: '127.0.0.1', port, ...options }).setNoDelay(true)
  return socket.on('error', () => socket.destroy())
}

/** True if the node answers a request, false if the connection closes. */
export function isAnswered(socket: Duplex): Promise<boolean> {
  return new Promise((resolve) => {
    socket.once('data', () => resolve(true)).once('close', () => resolve(false))
    socket.write(PING, (error) => error && resolve(false))
  })
}

/** The TLS alert with which the node ends the connection, such as `unknown ca`; null if it sends none. */
export function alertOn(socket: TLSSocket): Promise<string | null> {
  return new Promise((resolve) => {
    socket.once('error', ({ message }) => resolve(/alert ([a-z ]+)/.exec(message)?.[1] ?? null))
    socket.once('close', () => resolve(null)).resume()
  })
}

/** The first message of a TLS handshake. */
export function clientHello(): Promise<Buffer> {
  return new Promise((resolve) => {
    connect({ socket: new Duplex({ read() {}, write: resolve }) })
  })
}

/** Ways to send the last bytes of a connection. */
const ENDINGS: ((tcp: Socket, bytes: Buffer) => void)[] = [
  (tcp, bytes) => tcp.end(bytes),
  (tcp, bytes) => tcp.end(bytes.subarray(0, 9)),
  (tcp, bytes) => tcp.end(Buffer.concat([bytes, Buffer.alloc(100, 'not TLS')])),
  (tcp, bytes) => tcp.write(bytes, () => tcp.resetAndDestroy()),
]

/** Ends connections in each of those ways, at each of the client's first three writes. */
export async function breakOffEverywhere(port: number, ca: string, clients: Identity[]) {
  for (const { key, certificate: cert } of clients) {
    for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
      const options = { ca, key, cert, maxVersion }
      await Promise.all(
        ENDINGS.flatMap((end) => [1, 2, 3].map((at) => breakOff(port, options, at, end))),
      )
    }
  }
}

function breakOff(
  port: number,
  options: ConnectionOptions,
  lastWrite: number,
  end: (typeof ENDINGS)[number],
): Promise<unknown> {
  const tcp = connectTcp({ host: '127.0.0.1', port, noDelay: true }).on('error', () => {})
  let writes = 0
  const socket = new Duplex({
    read() {},
    write(bytes: Buffer, _encoding, done) {
      writes += 1
      if (writes < lastWrite) tcp.write(bytes)
      else if (writes === lastWrite) end(tcp, bytes)
      done()
    },
  })
  tcp.on('data', (bytes) => socket.push(bytes))
  const client = dial(port, { ...options, socket })
  client.on('data', () => client.write(PING)).write(PING)
  return new Promise((resolve) => tcp.on('close', resolve))
}
