/**
 * The one HTTP client: for object stores, schema registries, OAuth providers and other nodes' ports.
 * It follows no redirect. It uses `node:http`, loaded at the first request, since `fetch` takes
 * neither a trust store nor a client certificate, and a new thread needs longer to load it than to
 * get its answer.
 */
import type { Agent, ClientRequest, IncomingHttpHeaders, IncomingMessage } from 'node:http'
import type { TlsClientOptions } from '../../tls.ts'
import { connectionOptions } from './tls-context.ts'

export interface HttpRequest {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE'
  readonly url: URL
  readonly headers: Readonly<Record<string, string>>
  readonly body?: readonly Uint8Array[]
  /** A longer answer is an error. */
  readonly answerBytesMax: number
  /** Until the last byte of the answer. */
  readonly timeoutMs: number
  /** Gives up sooner if no byte has moved for this long. */
  readonly silenceMs?: number
  /** Keeps the connections. Default: that of the process, which obeys NODE_USE_ENV_PROXY. */
  readonly agent?: Agent
  /** The trust store and the client's certificate. They get a connection of their own. */
  readonly tls?: TlsClientOptions | null | undefined
  /** Asked before the request is sent again on another connection. */
  readonly isWanted?: () => boolean
}

export interface HttpAnswer {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly body: Buffer
}

/** The server was too slow, or its answer is of no use. The message calls the server "it". */
export class HttpError extends Error {
  override readonly name = 'HttpError'
  readonly code: 'TIMED_OUT' | 'BROKE_OFF' | 'TOO_LARGE'
  /** The message without its subject. */
  readonly predicate: string

  constructor(code: HttpError['code'], predicate: string) {
    super(`it ${predicate}`)
    this.code = code
    this.predicate = predicate
  }
}

const FAILURE_BYTES_MAX = 1024 * 1024

/** Resolves with any status. Rejects with {@link HttpError}, or with Node's error of the connection. */
export async function sendHttp(request: HttpRequest): Promise<HttpAnswer> {
  const deadlineMs = performance.now() + request.timeoutMs
  for (;;) {
    const outgoing = open(request)
    try {
      return await exchange(outgoing, request, deadlineMs - performance.now())
    } catch (error) {
      // The server had closed an idle connection. This ends, because each try uses one up.
      const { code = '' } = error as NodeJS.ErrnoException
      const isStale = outgoing.reusedSocket && ['ECONNRESET', 'EPIPE'].includes(code)
      if (!isStale || request.isWanted?.() === false) throw withMessage(error)
    }
  }
}

/** Decodes UTF-8, and drops a byte order mark. */
export function textOf({ body }: HttpAnswer): string {
  return new TextDecoder().decode(body)
}

export function isSuccess({ status }: HttpAnswer): boolean {
  return status >= 200 && status < 300
}

function open({ method, url, headers, agent, tls, silenceMs }: HttpRequest): ClientRequest {
  const isSecure = url.protocol === 'https:'
  return process.getBuiltinModule(isSecure ? 'node:https' : 'node:http').request(url, {
    method,
    // Some firewalls refuse a request that names no program.
    headers: { 'User-Agent': 'highwater', ...headers },
    ...(silenceMs !== undefined && { timeout: silenceMs }),
    ...(isSecure && tls ? { ...connectionOptions(tls), agent: false } : { agent }),
  })
}

function exchange(
  outgoing: ClientRequest,
  { body = [], answerBytesMax, silenceMs }: HttpRequest,
  timeoutMs: number,
): Promise<HttpAnswer> {
  const { promise, resolve, reject } = Promise.withResolvers<HttpAnswer>()
  const giveUp = (predicate: string): void => {
    reject(new HttpError('TIMED_OUT', predicate))
    outgoing.destroy()
  }
  const timer = setTimeout(
    giveUp,
    Math.max(0, timeoutMs),
    'gave no whole answer before the timeout',
  )
  if (silenceMs !== undefined) {
    outgoing.on('timeout', () => giveUp(`was silent for ${silenceMs / 1000} s`))
  }
  let isAnswered = false
  // An error during the answer also ends `readAnswer`, and is no reason to send again.
  outgoing.on('error', (error) => isAnswered || reject(error))
  outgoing.on('response', (incoming) => {
    isAnswered = true
    readAnswer(incoming, answerBytesMax)
      .finally(() => {
        // A refusal may come before the body is sent.
        if (!outgoing.writableFinished) outgoing.destroy()
      })
      .then(resolve, reject)
  })
  for (const part of body) outgoing.write(part)
  outgoing.end()
  return promise.finally(() => clearTimeout(timer))
}

async function readAnswer(incoming: IncomingMessage, answerBytesMax: number): Promise<HttpAnswer> {
  const { statusCode: status = 0, headers } = incoming
  const bytesMax = status < 300 ? answerBytesMax : FAILURE_BYTES_MAX
  const promisedBytes = Number(headers['content-length'] ?? 0)
  // With a known length each chunk is copied at once, so a large object is in memory only once.
  const whole = promisedBytes > 0 && promisedBytes <= bytesMax && Buffer.allocUnsafe(promisedBytes)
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
    throw new HttpError('BROKE_OFF', 'broke off its answer')
  }
  if (sizeBytes > bytesMax) {
    throw new HttpError('TOO_LARGE', `answered with more than ${bytesMax} bytes`)
  }
  return { status, headers, body: whole ? whole.subarray(0, sizeBytes) : Buffer.concat(chunks) }
}

/** If a name has several addresses and all fail, Node's error has no message. Its parts do. */
function withMessage(error: unknown): unknown {
  return error instanceof AggregateError ? ((error.errors[0] as unknown) ?? error) : error
}
