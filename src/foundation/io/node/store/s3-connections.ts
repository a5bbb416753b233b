/**
 * Keeps the connections to an S3 endpoint open between requests, and turns their failures into
 * errors that an operator can act on.
 */
import { Agent } from 'node:http'
import { Agent as TlsAgent } from 'node:https'
import { ObjectStoreError } from '../../object-store.ts'
import { networkError } from '../errors.ts'
import { HttpError, sendHttp } from '../network/http-client.ts'
import type { HttpAnswer, HttpRequest } from '../network/http-client.ts'

/** A request ends when no byte has moved for this long. */
const SILENCE_MS = 30_000
/** Ends even a transfer that moves. A pack of 16 MiB needs 5 kB a second. */
const TRANSFER_MS_MAX = 3_600_000

export class S3Connections {
  readonly #origin: string
  readonly #silenceMs: number
  readonly #agent: Agent
  #isClosed = false

  constructor(url: URL, silenceMs = SILENCE_MS) {
    const options = { keepAlive: true, timeout: silenceMs }
    this.#origin = url.origin
    this.#silenceMs = silenceMs
    this.#agent = url.protocol === 'https:' ? new TlsAgent(options) : new Agent(options)
  }

  /** Resolves with any status. Rejects with a ObjectStoreError that gives only the cause. */
  async send(request: Omit<HttpRequest, 'timeoutMs'>): Promise<HttpAnswer> {
    if (this.#isClosed) throw closed()
    try {
      return await sendHttp({
        ...request,
        timeoutMs: TRANSFER_MS_MAX,
        silenceMs: this.#silenceMs,
        agent: this.#agent,
        isWanted: () => !this.#isClosed,
      })
    } catch (error) {
      throw this.#failureOf(error as NodeJS.ErrnoException)
    }
  }

  close(): void {
    this.#isClosed = true
    this.#agent.destroy()
  }

  #failureOf(error: NodeJS.ErrnoException): ObjectStoreError {
    if (this.#isClosed) return closed()
    if (error instanceof HttpError) {
      const code = error.code === 'TOO_LARGE' ? 'OTHER' : 'UNAVAILABLE'
      return new ObjectStoreError(code, `${this.#origin} ${error.predicate}`)
    }
    const code = error.code ?? ''
    const wrong = (cause: string) => new ObjectStoreError('INVALID', `${this.#origin} ${cause}`)
    if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') {
      return wrong('has a certificate for another name; check backup.s3.{endpoint,addressing}')
    }
    if (/CERT|UNABLE_TO_VERIFY/.test(code)) {
      const advice = 'NODE_EXTRA_CA_CERTS can name the file of a private authority'
      return wrong(`has a certificate that is not trusted (${error.message}); ${advice}`)
    }
    if (code === 'EPROTO' || code === 'ERR_SSL_WRONG_VERSION_NUMBER') {
      return wrong('fails to speak TLS; should backup.s3.endpoint begin with http://?')
    }
    if (code.startsWith('HPE_')) return wrong('does not speak HTTP; check backup.s3.endpoint')
    const cause = networkError('connect', error).message.replace('Cannot connect: ', '')
    const advice = 'check that it runs, and backup.s3.endpoint'
    return new ObjectStoreError(
      'UNAVAILABLE',
      `no answer from ${this.#origin} (${cause}); ${advice}`,
    )
  }
}

function closed(): ObjectStoreError {
  return new ObjectStoreError('CLOSED', 'the store is closed')
}
