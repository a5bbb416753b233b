/** Gets a client's token: from a file, or by the client credentials grant (RFC 6749, section 4.4). */
import { fileURLToPath } from 'node:url'
import type { Io } from '../../../io/index.ts'
import type { KeyLookup } from '../../../metadata/index.ts'
import { SecurityConfigError } from '../../config-error.ts'
import { askProvider, parseObject, readEndpoint } from './provider.ts'

export type TokenSource = () => Promise<string>
type TokenIo = Pick<Io, 'clock' | 'disk' | 'fetchText'>

const ENDPOINT = 'sasl.oauthbearer.token.endpoint.url'
const CLIENT_ID = 'sasl.oauthbearer.client.credentials.client.id'
const CLIENT_SECRET = 'sasl.oauthbearer.client.credentials.client.secret'

/** A token is reused for this share of its life, so that a re-authentication gets a newer one. */
const REUSED_SHARE = 0.5
/** Also bounds how long we keep trying a token that the cluster no longer accepts. */
const REUSED_MS_MAX = 60_000
/** Nodes reconnect many times a second. They must not ask a failing provider that often. */
const RETRY_MS = 1_000

/** Reads Java's keys, the JAAS options or librdkafka's keys. Throws SecurityConfigError. */
export function readTokenSource(
  lookup: KeyLookup,
  jaas: ReadonlyMap<string, string>,
  io: TokenIo,
): TokenSource {
  const url = readEndpoint(lookup, ENDPOINT)
  // Read the file for each login: another program replaces it before the token expires.
  if (url.protocol === 'file:')
    return async () => io.disk.readFile(fileURLToPath(url)).toString().trim()
  const id = lookup(CLIENT_ID) ?? jaas.get('clientId') ?? lookup('sasl.oauthbearer.client.id')
  const secret =
    lookup(CLIENT_SECRET) ?? jaas.get('clientSecret') ?? lookup('sasl.oauthbearer.client.secret')
  if (id === undefined || secret === undefined) {
    throw new SecurityConfigError(
      `Cannot use ${ENDPOINT} without ${CLIENT_ID} and ${CLIENT_SECRET}, or clientId and clientSecret in sasl.jaas.config`,
    )
  }
  const scope = (lookup('sasl.oauthbearer.scope') ?? jaas.get('scope') ?? '').trim()
  const encodes = lookup('sasl.oauthbearer.header.urlencode')?.trim().toLowerCase() === 'true'
  const pair = [id.trim(), secret.trim()].map((it) => (encodes ? encodeURIComponent(it) : it))
  const headers = { Authorization: `Basic ${Buffer.from(pair.join(':')).toString('base64')}` }
  const body = new URLSearchParams({
    grant_type: 'client_credentials',
    ...(scope !== '' && { scope }),
  })
  return reusing(io, () => askProvider(io, url, { headers, body }))
}

function reusing({ clock }: TokenIo, ask: () => Promise<string>): TokenSource {
  let current: Promise<string> | null = null
  let staleAtMs = Infinity
  const renew = async (): Promise<string> => {
    staleAtMs = Infinity
    try {
      const { access_token: token, expires_in: seconds } = parseObject(await ask())
      if (typeof token !== 'string') throw new Error('the response has no access_token')
      const lifeMs = (Number(seconds) || 0) * 1000
      staleAtMs = clock.monotonicMs() + Math.min(lifeMs * REUSED_SHARE, REUSED_MS_MAX)
      return token
    } catch (error) {
      staleAtMs = clock.monotonicMs() + RETRY_MS
      throw new Error(`got no token from ${ENDPOINT}: ${(error as Error).message}`, {
        cause: error,
      })
    }
  }
  return () => {
    if (current === null || clock.monotonicMs() >= staleAtMs) current = renew()
    return current
  }
}
