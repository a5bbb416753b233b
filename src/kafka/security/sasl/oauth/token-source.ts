/** Gets a client's token: from a file, or by the client credentials grant (RFC 6749, section 4.4). */
import type { Io } from '#foundation/io'
import type { KeyLookup } from '#kafka/metadata'
import { SecurityConfigError } from '../../config-error.ts'
import type { NamedFileIo } from '../../named-file.ts'
import {
  askProvider,
  parseObject,
  readEndpoint,
  readFileAt,
  RETRY_MS,
  URGENT_RETRY_MS,
} from './provider.ts'

export interface TokenSource {
  (): Promise<string>
  /** Renews the token if that is due. Rejects while the provider fails, even if the old token is valid. */
  keepFresh?(): Promise<unknown>
  /** Tells the source that a server has refused its token. */
  onRefused?(): void
}

type TokenIo = NamedFileIo & Pick<Io, 'clock' | 'fetchText'>

const ENDPOINT = 'sasl.oauthbearer.token.endpoint.url'
const CLIENT_ID = 'sasl.oauthbearer.client.credentials.client.id'
const CLIENT_SECRET = 'sasl.oauthbearer.client.credentials.client.secret'

/** A token is renewed after this share of its life. The rest is the outage that it outlasts. */
const RENEWED_SHARE = 0.5
/** The life that we assume if the provider does not tell it. */
const UNKNOWN_LIFE_MS = 60_000

/** Reads Java's keys, the JAAS options or librdkafka's keys. Throws SecurityConfigError. */
export function readTokenSource(
  lookup: KeyLookup,
  jaas: ReadonlyMap<string, string>,
  io: TokenIo,
): TokenSource {
  const url = readEndpoint(lookup, ENDPOINT)
  // Read the file for each login: another program replaces it before the token expires.
  if (url.protocol === 'file:') return async () => checked(readFileAt(io, url).trim())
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

/** Keeps a token while it is valid, and renews it in the background. Only a call without one waits. */
function reusing({ clock }: TokenIo, ask: () => Promise<string>): TokenSource {
  let kept = { token: '', endMs: -Infinity }
  /** The newest request. It may have failed or still run. */
  let renewal: Promise<string> | null = null
  /** When that request ended; Infinity while it runs. */
  let triedAtMs = -Infinity
  let pauseMs = 0
  const renew = async (): Promise<string> => {
    const askedAtMs = clock.monotonicMs()
    triedAtMs = Infinity
    try {
      const { token, lifeMs } = readGrant(await ask(), clock.wallMs())
      kept = { token, endMs: askedAtMs + lifeMs }
      pauseMs = Math.max(lifeMs * RENEWED_SHARE, URGENT_RETRY_MS)
      return token
    } catch (error) {
      pauseMs = RETRY_MS
      throw new Error(`got no token from ${ENDPOINT}: ${(error as Error).message}`, {
        cause: error,
      })
    } finally {
      triedAtMs = clock.monotonicMs()
    }
  }
  const current = async (): Promise<string> => {
    const nowMs = clock.monotonicMs()
    const isValid = nowMs < kept.endMs
    if (renewal === null || nowMs - triedAtMs >= (isValid ? pauseMs : URGENT_RETRY_MS)) {
      renewal = renew()
      // Nobody waits for it while the old token is valid.
      renewal.catch(() => {})
    }
    return isValid ? kept.token : renewal
  }
  return Object.assign(current, {
    keepFresh: () => current().then(() => renewal),
    onRefused: () => void (pauseMs = Math.min(pauseMs, RETRY_MS)),
  })
}

/** Reads the provider's response. Without `expires_in`, a JSON Web Token tells its own life. */
function readGrant(response: string, wallMs: number): { token: string; lifeMs: number } {
  const { access_token: token, expires_in: seconds } = parseObject(response)
  if (typeof token !== 'string') throw new Error('the response has no access_token')
  const { exp } = parseObject(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString())
  const lives = [Number(seconds ?? Number.NaN) * 1000, Number(exp) * 1000 - wallMs]
  return { token: checked(token), lifeMs: lives.find(Number.isFinite) ?? UNKNOWN_LIFE_MS }
}

/** Other text would break the login's message, and `fetch` quotes a header that it refuses. */
function checked(token: string): string {
  if (/^[!-~]+$/.test(token)) return token
  throw new Error(`wanted one token from ${ENDPOINT}, without blanks or line ends`)
}
