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
  #staleAtMs = -Infinity
  #missedAtMs = -Infinity

  /** Reads a file at once, and throws if it has no keys. A URL is asked at the first login. */
  constructor(io: Io, url: URL, refreshMs: number) {
    const isFile = url.protocol === 'file:'
    this.#io = io
    this.#url = url
    this.#refreshMs = isFile ? SHORT_PAUSE_MS : refreshMs
    this.#askAgainMs = isFile ? SHORT_PAUSE_MS : ASK_AGAIN_MS
    this.#log = new LogLimiter(io.telemetry, io.clock, ASK_AGAIN_MS)
    if (isFile) this.#keys = keySetOf(this.#readFile())
  }

  /**
   * The current keys; null if they could never be loaded. Loads them again if they are old, or if
   * `keyId` is not among them: the provider may have a new key.
   */
  async forKey(keyId: string | undefined): Promise<JSONWebKeySet | null> {
    const nowMs = this.#io.clock.monotonicMs()
    if (nowMs < this.#staleAtMs) {
      if (this.#keys === null || this.#keys.keys.some(({ kid }) => kid === keyId)) return this.#keys
      if (this.#loading === null && nowMs - this.#missedAtMs < this.#askAgainMs) return this.#keys
      this.#missedAtMs = nowMs
    }
    this.#loading ??= this.#load().finally(() => (this.#loading = null))
    await this.#loading
    return this.#keys
  }

  /** Keeps the old keys after a failure, so that an outage of the provider locks nobody out. */
  async #load(): Promise<void> {
    let pauseMs = this.#refreshMs
    try {
      const isFile = this.#url.protocol === 'file:'
      this.#keys = keySetOf(isFile ? this.#readFile() : await askProvider(this.#io, this.#url))
    } catch (error) {
      pauseMs = this.#keys === null ? SHORT_PAUSE_MS : Math.min(pauseMs, this.#askAgainMs)
      const message = `Cannot load the keys of sasl.oauthbearer.jwks.endpoint.url: ${(error as Error).message}`
      this.#log.log('warn', 'sasl.keys_unavailable', message)
    }
    this.#staleAtMs = this.#io.clock.monotonicMs() + pauseMs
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
