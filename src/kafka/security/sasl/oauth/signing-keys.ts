/** The public keys of an identity provider: a JSON Web Key Set (RFC 7517) in a file or at a URL. */
import type { JSONWebKeySet, JWK } from 'jose'
import { LogLimiter } from '#foundation/io'
import type { Io } from '#foundation/io'
import { askProvider, parseObject, readFileAt, RETRY_MS, URGENT_RETRY_MS } from './provider.ts'

/** Strangers choose the key ids in their tokens, and must not make us flood the provider. */
const ASK_AGAIN_MS = 60_000
/** The pause between reads of a file. */
const FILE_PAUSE_MS = 1_000
/** The members by which a token's header can name its key (RFC 7515, 4.1). */
const NAMES = ['kid', 'x5t', 'x5t#S256']
/** The members that we keep. Web Crypto refuses to verify with a key that says it can also sign. */
const MEMBERS = [...NAMES, 'kty', 'alg', 'n', 'e', 'crv', 'x', 'y']

export class SigningKeys {
  readonly #io: Io
  readonly #url: URL
  readonly #refreshMs: number
  readonly #askAgainMs: number
  readonly #log: LogLimiter
  #keys: JSONWebKeySet | null = null
  #loading: Promise<void> | null = null
  /** When the last load ended, with or without success. */
  #triedAtMs = -Infinity
  #hasFailed = false
  #missedAtMs = -Infinity

  /**
   * Reads a file at once, and throws if it has no keys. For a URL, it takes over the keys of
   * `previous` if that has the same URL: the provider may be down when the settings change.
   */
  constructor(io: Io, url: URL, refreshMs: number, previous?: SigningKeys) {
    const isFile = url.protocol === 'file:'
    this.#io = io
    this.#url = url
    this.#refreshMs = isFile ? FILE_PAUSE_MS : refreshMs
    this.#askAgainMs = isFile ? FILE_PAUSE_MS : ASK_AGAIN_MS
    this.#log = new LogLimiter(io.telemetry, io.clock, ASK_AGAIN_MS)
    if (isFile) this.#keys = keySetOf(readFileAt(io, url))
    else if (previous !== undefined && previous.#url.href === url.href) {
      this.#keys = previous.#keys
      this.#triedAtMs = previous.#triedAtMs
      this.#hasFailed = previous.#hasFailed
    }
  }

  get isLoaded(): boolean {
    return this.#keys !== null
  }

  /** Asks a provider in the background if that is due. A node calls it often, so that logins need not wait. */
  keepFresh(): void {
    if (this.#url.protocol !== 'file:' && this.#isDue()) void this.#loadOnce()
  }

  /**
   * The current keys; null if they could never be loaded. Waits for a load if there are none, if
   * they are too old, or if `keyName` is not among them: the provider may have a new key.
   */
  async forKey(keyName: string | undefined): Promise<JSONWebKeySet | null> {
    if (this.#isDue()) void this.#loadOnce()
    const nowMs = this.#io.clock.monotonicMs()
    if (this.#keys !== null) {
      // During an outage old keys are the best there are, and waiting would only delay the login.
      const isTooOld = nowMs - this.#triedAtMs >= this.#refreshMs && !this.#hasFailed
      const isKnown = (key: JWK): boolean =>
        keyName === undefined || keyNamesOf(key).includes(keyName)
      if (!isTooOld && this.#keys.keys.some(isKnown)) return this.#keys
      if (!isTooOld && nowMs - this.#missedAtMs >= this.#askAgainMs) {
        this.#missedAtMs = nowMs
        void this.#loadOnce()
      }
    }
    await this.#loading
    return this.#keys
  }

  /** Keys are due at half their age, so that a removed key is gone in time. */
  #isDue(): boolean {
    const retryMs = this.#keys === null ? URGENT_RETRY_MS : RETRY_MS
    const pauseMs = Math.min(this.#refreshMs / 2, this.#hasFailed ? retryMs : Infinity)
    return this.#io.clock.monotonicMs() - this.#triedAtMs >= pauseMs
  }

  #loadOnce(): Promise<void> {
    return (this.#loading ??= this.#load().finally(() => (this.#loading = null)))
  }

  /** Keeps the old keys after a failure, so that an outage of the provider locks nobody out. */
  async #load(): Promise<void> {
    try {
      const isFile = this.#url.protocol === 'file:'
      this.#keys = keySetOf(
        isFile ? readFileAt(this.#io, this.#url) : await askProvider(this.#io, this.#url),
      )
      this.#hasFailed = false
    } catch (error) {
      this.#hasFailed = true
      const [level, effect] = this.isLoaded
        ? (['warn', 'The old keys stay'] as const)
        : (['error', 'Nobody can log in with a token until they are loaded'] as const)
      const message = `Cannot load the keys of sasl.oauthbearer.jwks.endpoint.url: ${(error as Error).message}. ${effect}`
      this.#log.log(level, 'sasl.keys_unavailable', message)
    }
    this.#triedAtMs = this.#io.clock.monotonicMs()
  }
}

/** The names in a key, or in a token's header. The key id comes first. */
export function keyNamesOf(members: object): string[] {
  return NAMES.map((name): unknown => Reflect.get(members, name)).filter(
    (it) => typeof it === 'string',
  )
}

/** Keeps the public keys that may verify signatures, and throws if there is none. */
function keySetOf(text: string): JSONWebKeySet {
  const { keys } = parseObject(text)
  if (!Array.isArray(keys)) throw new Error('found no JSON Web Key Set, wanted {"keys":[...]}')
  const usable = (keys as (JWK | null)[]).filter(canVerify)
  if (usable.length === 0) throw new Error('the key set has no public key for signatures')
  const kept = (key: JWK): JWK =>
    Object.fromEntries(Object.entries(key).filter(([member]) => MEMBERS.includes(member)))
  return { keys: usable.map(kept) }
}

function canVerify(key: JWK | null): key is JWK {
  const { kty = '', use = 'sig', key_ops: operations = ['verify'] } = key ?? {}
  const mayVerify = Array.isArray(operations) && operations.includes('verify')
  return ['RSA', 'EC', 'OKP'].includes(kty) && use === 'sig' && mayVerify
}
