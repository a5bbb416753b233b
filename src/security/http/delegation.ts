/**
 * Lets the web console send requests with the rights of its user. A certificate cannot be passed
 * on, so the node vouches for the user, as it does in an Envelope (KIP-590). Envelopes reach only
 * controllers; here a prefix in front of the request's header names the user to a broker.
 *
 * Both messages are Highwater's own and are not advertised. Any other broker closes the connection.
 */
import { assert } from '../../base/index.ts'
import { tlsOf } from '../../io/index.ts'
import type { Connection, Network } from '../../io/index.ts'
import {
  ApiVersionsRequest,
  SaslAuthenticateRequest,
  SaslHandshakeRequest,
} from '../../protocol/index.ts'
import { bytes, int16, message, Reader, string } from '../../wire/index.ts'
import type { Decoded } from '../../wire/index.ts'

const PREFIX_KEY = 32_000
const LENGTH_SIZE = 4
/** These set up the node's own connection, so they have no prefix. */
const SETUP_KEYS = [ApiVersionsRequest.key, SaslHandshakeRequest.key, SaslAuthenticateRequest.key]

const Prefix = message(
  { name: 'DelegationPrefix', versions: [0, 0] },
  {
    apiKey: int16,
    principal: string,
    clientHost: string,
    /** Opens a standalone node's private port. Empty on the inter-broker listener. */
    secret: string,
  },
)
type Delegation = Omit<Decoded<typeof Prefix>, 'apiKey'>

/** Calls one of the broker's HTTP routes. Valid only behind a prefix. */
export const HttpCallRequest = message(
  { name: 'HttpCallRequest', key: 32_001, versions: [0, 0] },
  { method: string, path: string },
)
export const HttpCallResponse = message(
  { name: 'HttpCallResponse', key: 32_001, versions: [0, 0] },
  { status: int16, body: bytes },
)

/** Splits a frame into prefix and request; null if it has no prefix. Throws WireError. */
export function unwrap(frame: Buffer): (Delegation & { readonly request: Buffer }) | null {
  if (frame.length < 2 || frame.readInt16BE(0) !== PREFIX_KEY) return null
  const reader = new Reader(frame)
  const prefix = Prefix.decode(reader, 0)
  return { ...prefix, request: frame.subarray(reader.position) }
}

/** A network that puts the prefix on every request, so no code above it can use the node's rights. */
export function actingFor(network: Network, delegation: Delegation): Network {
  const prefix = Prefix.toBuffer(0, { ...delegation, apiKey: PREFIX_KEY })
  const bareKeys = delegation.secret === '' ? SETUP_KEYS : []
  const wrap = (connection: Connection): Connection => {
    const write = connection.write.bind(connection)
    connection.write = (buffers, onSent) => {
      const frame = Buffer.concat(buffers)
      const request = frame.subarray(LENGTH_SIZE)
      assert(frame.readInt32BE(0) === request.length, 'Each write must be exactly one request')
      if (bareKeys.includes(request.readInt16BE(0))) return write([frame], onSent)
      frame.writeInt32BE(prefix.length + request.length)
      return write([frame.subarray(0, LENGTH_SIZE), prefix, request], onSent)
    }
    return connection
  }
  const tls = tlsOf(network)
  return {
    ...network,
    connect: (options) => network.connect(options).then(wrap),
    tls: { ...tls, connect: (to, options) => tls.connect(to, options).then(wrap) },
  }
}
