/** The public keys of an identity provider: a JSON Web Key Set (RFC 7517) in a file or at a URL. */
import { fileURLToPath } from 'node:url'
import type { JSONWebKeySet } from 'jose'
import { LogLimiter } from '../../../io/index.ts'
import type { Io } from '../../../io/index.ts'
import { askProvider, parseObject } from './provider.ts'

/** Strangers choose the key ids in their tokens, and must not make us flood the provider. */
const ASK_AGAIN_MS = 60_000
/** The pause between reads of a file, and between requests while there are no keys at all. */
const SHORT_PAUSE_MS = 1_000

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
   * Reads a file at once, and throws if it has no keys. A URL is asked at the first login, unless
   * `previous` has the keys of the same URL: the provider may be down when the settings change.
   */
  constructor(io: Io, url: URL, refreshMs: number, previous?: SigningKeys) {
    const isFile = url.protocol === 'file:'
    this.#io = io
    this.#url = url
    this.#refreshMs = isFile ? SHORT_PAUSE_MS : refreshMs
    this.#askAgainMs = isFile ? SHORT_PAUSE_MS : ASK_AGAIN_MS
    this.#log = new LogLimiter(io.telemetry, io.clock, ASK_AGAIN_MS)
    if (isFile) this.#keys = keySetOf(this.#readFile())
    else if (previous !== undefined && previous.#url.href === url.href) {
      this.#keys = previous.#keys
      this.#triedAtMs = previous.#triedAtMs
      this.#hasFailed = previous.#hasFailed
    }
  }

  /**
   * The current keys; null if they could never be loaded. Loads them again if they are old, or if
   * `keyId` is not among them: the provider may have a new key. From half that age on, it loads
   * them in the background, so that steady logins never wait and a removed key is still gone in time.
   */
  async forKey(keyId: string | undefined): Promise<JSONWebKeySet | null> {
    const nowMs = this.#io.clock.monotonicMs()
    const ageMs = nowMs - this.#triedAtMs
    if (ageMs < (this.#keys === null ? SHORT_PAUSE_MS : this.#refreshMs)) {
      if (this.#keys === null) return null
      if (this.#keys.keys.some(({ kid }) => kid === keyId)) {
        const isRetryDue = this.#hasFailed && ageMs >= this.#askAgainMs
        if (isRetryDue || ageMs >= this.#refreshMs / 2) void this.#loadOnce()
        return this.#keys
      }
      if (this.#loading === null && nowMs - this.#missedAtMs < this.#askAgainMs) return this.#keys
      this.#missedAtMs = nowMs
    }
    await this.#loadOnce()
    return this.#keys
  }

  #loadOnce(): Promise<void> {
    return (this.#loading ??= this.#load().finally(() => (this.#loading = null)))
  }

  /** Keeps the old keys after a failure, so that an outage of the provider locks nobody out. */
  async #load(): Promise<void> {
    try {
      const isFile = this.#url.protocol === 'file:'
      this.#keys = keySetOf(isFile ? this.#readFile() : await askProvider(this.#io, this.#url))
      this.#hasFailed = false
    } catch (error) {
      this.#hasFailed = true
      const message = `Cannot load the keys of sasl.oauthbearer.jwks.endpoint.url: ${(error as Error).message}`
      this.#log.log('warn', 'sasl.keys_unavailable', message)
    }
    this.#triedAtMs = this.#io.clock.monotonicMs()
  }

  #readFile(): string {
    return this.#io.disk.readFile(fileURLToPath(this.#url)).toString()
  }
}

function keySetOf(text: string): JSONWebKeySet {
  const { keys } = parseObject(text)
  if (Array.isArray(keys) && keys.every((key) => typeof key?.kty === 'string')) return { keys }
  throw new Error('found no JSON Web Key Set, wanted {"keys":[...]}')
}
