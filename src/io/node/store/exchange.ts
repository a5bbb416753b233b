/** HTTP requests to one server, on connections that stay open. Redirects are not followed. */
import { Agent, request as send } from 'node:http'
import type { ClientRequest, IncomingHttpHeaders, IncomingMessage } from 'node:http'
import { Agent as TlsAgent } from 'node:https'
import { StoreError } from '../../object-store.ts'
import { networkError } from '../errors.ts'

export interface HttpRequest {
  readonly method: 'GET' | 'PUT' | 'DELETE'
  readonly url: URL
  readonly headers: Readonly<Record<string, string>>
  readonly body: readonly Uint8Array[]
  /** A longer answer is an error. */
  readonly answerBytesMax: number
}

export interface HttpAnswer {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly body: Buffer
}

/** A request ends when no byte has moved for this long. */
const SILENCE_MS = 30_000
/** Ends even a transfer that moves. A pack of 16 MiB needs 5 kB a second. */
const TRANSFER_MS_MAX = 3_600_000
const FAILURE_BYTES_MAX = 1024 * 1024

export class HttpClient {
  readonly #origin: string
  readonly #silenceMs: number
  readonly #agent: Agent

  constructor(url: URL, silenceMs = SILENCE_MS) {
    const options = { keepAlive: true, timeout: silenceMs }
    this.#origin = url.origin
    this.#silenceMs = silenceMs
    this.#agent = url.protocol === 'https:' ? new TlsAgent(options) : new Agent(options)
  }

  /** Resolves with any status. Rejects with a StoreError that gives only the cause. */
  exchange(request: HttpRequest, isWanted: () => boolean): Promise<HttpAnswer> {
    return new Promise((resolve, reject) => {
      if (!isWanted()) throw new StoreError('CLOSED', 'the store is closed')
      const { method, url, headers, body } = request
      const outgoing = send(url, { method, headers, agent: this.#agent, timeout: this.#silenceMs })
      const giveUp = (cause: string): void => {
        reject(new StoreError('UNAVAILABLE', `${this.#origin} ${cause}`))
        isSettled = true
        outgoing.destroy()
      }
      const timer = setTimeout(() => giveUp('took more than an hour'), TRANSFER_MS_MAX).unref()
      let isSettled = false
      outgoing.on('close', () => clearTimeout(timer))
      outgoing.on('timeout', () => giveUp(`was silent for ${this.#silenceMs / 1000} s`))
      outgoing.on('error', (error: NodeJS.ErrnoException) => {
        if (isSettled) return
        isSettled = true
        // The server had closed an idle connection. This ends, because each try uses one up.
        const isStale = outgoing.reusedSocket && ['ECONNRESET', 'EPIPE'].includes(error.code ?? '')
        if (isStale) resolve(this.exchange(request, isWanted))
        else reject(this.#failureOf(error))
      })
      outgoing.on('response', (incoming) => {
        isSettled = true
        this.#read(outgoing, incoming, request.answerBytesMax).then(resolve, reject)
      })
      for (const part of body) outgoing.write(part)
      outgoing.end()
    })
  }

  close(): void {
    this.#agent.destroy()
  }

  async #read(
    outgoing: ClientRequest,
    incoming: IncomingMessage,
    answerBytesMax: number,
  ): Promise<HttpAnswer> {
    const { statusCode: status = 0, headers } = incoming
    const bytesMax = status < 300 ? answerBytesMax : FAILURE_BYTES_MAX
    const promisedBytes = Number(headers['content-length'] ?? 0)
    // With a known length each chunk is copied at once, so a large object is in memory only once.
    const whole =
      promisedBytes > 0 && promisedBytes <= bytesMax && Buffer.allocUnsafe(promisedBytes)
    const chunks: Buffer[] = []
    let sizeBytes = 0
    try {
      for await (const chunk of incoming as AsyncIterable<Buffer>) {
        if (whole) chunk.copy(whole, sizeBytes)
        else chunks.push(chunk)
        sizeBytes += chunk.length
        if (sizeBytes > bytesMax) break
      }
    } catch {
      throw new StoreError('UNAVAILABLE', `the answer of ${this.#origin} broke off`)
    } finally {
      // A refusal may come before the body is sent.
      if (!outgoing.writableFinished) outgoing.destroy()
    }
    if (sizeBytes > bytesMax) {
      throw new StoreError('OTHER', `${this.#origin} answered with more than ${bytesMax} bytes`)
    }
    return { status, headers, body: whole ? whole.subarray(0, sizeBytes) : Buffer.concat(chunks) }
  }

  #failureOf(error: NodeJS.ErrnoException): StoreError {
    const code = error.code ?? ''
    const wrong = (cause: string) => new StoreError('INVALID', `${this.#origin} ${cause}`)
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
    return new StoreError('UNAVAILABLE', `no answer from ${this.#origin} (${cause}); ${advice}`)
  }
}
