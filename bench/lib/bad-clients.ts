/**
 * A program for ../cases/neighbours.ts: a thousand clients that the bench's own node on loopback
 * must refuse. Each tries again when its connection closes. It prints one line per refusal.
 */
import { once } from 'node:events'
import { existsSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import type { Socket } from 'node:net'
import { connect as connectTls, createSecureContext } from 'node:tls'
import type { SecureContext } from 'node:tls'
import { encodeRequest, SaslAuthenticateRequest, SaslHandshakeRequest } from '#kafka/protocol'
import { clientHello, PING } from '../../test/harness/tls/ping.ts'

const CLIENTS = 1_000
const LIFETIME_MS = 120_000
/** The default of `reconnect.backoff.ms` in Java's client. */
const BACKOFF_MS = 50
const HEADER = { correlationId: 0, clientId: 'bad' }

export type Misbehaviour = keyof typeof attempts

export interface Plan {
  readonly kind: Misbehaviour
  readonly localAddress: string
  readonly sslPort: number
  readonly saslPort: number
  readonly ca: string
  readonly stranger: { readonly key: string; readonly certificate: string }
  readonly token: string
}

const plan = JSON.parse(process.argv[2] ?? '') as Plan
const { ca, stranger, localAddress } = plan
const anonymous = createSecureContext({ ca })
const foreign = createSecureContext({ ca, key: stranger.key, cert: stranger.certificate })
const renegotiating = createSecureContext({ ca, maxVersion: 'TLSv1.2' })
const hello = await clientHello()

const addressOf = (port: number) => ({ host: '127.0.0.1', port, localAddress })
const open = (port: number, secureContext: SecureContext) =>
  connectTls({ ...addressOf(port), secureContext })

/** Sends the first frame at once, and each further one after an answer. */
function talk(socket: Socket, ...frames: Buffer[]): Socket {
  const sendNext = (): void => {
    const frame = frames.shift()
    if (frame !== undefined) socket.write(frame)
  }
  sendNext()
  return socket.on('data', sendNext)
}

function logIn(mechanism: string, ...messages: string[]): Socket {
  const frames = [
    encodeRequest(SaslHandshakeRequest, 1, HEADER, { mechanism }),
    ...messages.map((text) =>
      encodeRequest(SaslAuthenticateRequest, 1, HEADER, { authBytes: Buffer.from(text) }),
    ),
  ]
  return talk(open(plan.saslPort, anonymous), ...frames.map((parts) => Buffer.concat(parts)))
}

const attempts = {
  'half-open handshakes': (): Socket => talk(connect(addressOf(plan.sslPort)), hello),
  'certificates of another CA': (): Socket => talk(open(plan.sslPort, foreign), PING),
  renegotiation(): Socket {
    const socket = open(plan.sslPort, renegotiating)
    return talk(socket, PING).once('data', () => socket.renegotiate({}, () => {}))
  },
  'wrong passwords': (): Socket => logIn('PLAIN', '\0app\0wrong'),
  'tokens of another issuer': (): Socket =>
    logIn('OAUTHBEARER', `n,,\x01auth=Bearer ${plan.token}\x01\x01`, '\x01'),
  // The start of a frame of 16 MiB.
  'oversized SASL frames': (): Socket =>
    talk(open(plan.saslPort, anonymous), Buffer.alloc(16 * 1024, '01000000', 'hex')),
}

function tryAgainAndAgain(): Socket {
  const socket = attempts[plan.kind]()
  socket.on('error', () => socket.destroy())
  return socket.on('close', () => {
    console.log('refused')
    setTimeout(tryAgainAndAgain, BACKOFF_MS)
  })
}

// Linux compares priorities only within a session, so lower that of this program's own session too.
if (existsSync('/proc/self/autogroup')) writeFileSync('/proc/self/autogroup', '19')
setTimeout(() => process.exit(), LIFETIME_MS)
for (let count = 0; count < CLIENTS; count++) await once(tryAgainAndAgain(), 'connect')
console.log('started')
