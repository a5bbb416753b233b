import type { RequestOptions } from 'node:https'
import type { FetchJson } from '../fetch-json.ts'
import { isLoopback } from '../network.ts'
import type { TlsClientOptions } from '../tls.ts'
import { connectionOptions } from './network/tls-context.ts'

interface Credentials {
  readonly tls?: TlsClientOptions | null
  readonly sasl?: { httpAuthorization(): Promise<string> } | null
}

interface Call {
  readonly method: string
  readonly headers: Readonly<Record<string, string>>
  readonly redirect: 'follow' | 'error'
  readonly signal: AbortSignal
}

interface Answer {
  readonly status: number
  readonly text: string
}

/** Sends a password or token only when the server asks for it, and only over HTTPS or loopback. */
export function nodeFetchJsonAs({ tls, sasl }: Credentials = {}): FetchJson {
  // `fetch` takes neither a trust store nor a client certificate.
  return fetchJsonBy(
    (url, call) =>
      url.protocol === 'https:' && tls
        ? sendPlainly(url, { ...call, ...connectionOptions(tls), agent: false })
        : sendByFetch(url, call),
    sasl,
  )
}

export const nodeFetchJson = nodeFetchJsonAs()

/** Follows no redirect. It is for a new thread, which would need longer to load `fetch` than to get its answer. */
export const nodeFetchJsonPlainly = fetchJsonBy(sendPlainly, null)

function fetchJsonBy(
  send: (url: URL, call: Call) => Promise<Answer>,
  sasl: Credentials['sasl'],
): FetchJson {
  return async (address, timeoutMs, method = 'GET', redirect = 'follow', given = {}) => {
    try {
      const url = new URL(address)
      // A node accepts a POST only with these headers, which a foreign web page cannot send.
      const headers =
        method === 'POST'
          ? { ...given, Origin: url.origin, 'Content-Type': 'application/json' }
          : given
      const call: Call = { method, headers, redirect, signal: AbortSignal.timeout(timeoutMs) }
      let answer = await send(url, call)
      if (answer.status === 401 && sasl && isPrivate(url)) {
        const withLogin = { ...headers, Authorization: await sasl.httpAuthorization() }
        answer = await send(url, { ...call, headers: withLogin, redirect: 'error' })
      }
      const { status, text } = answer
      if (status >= 200 && status < 300) return JSON.parse(text) as unknown
      throw Object.assign(new Error(`it answered with status ${status}${reasonIn(text)}`), {
        status,
      })
    } catch (error) {
      // The error of `fetch` says only "fetch failed". The reason is in its cause.
      const { cause } = error as Error
      throw cause instanceof Error ? cause : error
    }
  }
}

function isPrivate({ protocol, hostname }: URL): boolean {
  return protocol === 'https:' || isLoopback(hostname.replaceAll(/[[\]]/g, ''))
}

async function sendByFetch(url: URL, call: Call): Promise<Answer> {
  const response = await fetch(url, call)
  return { status: response.status, text: await response.text() }
}

function sendPlainly(url: URL, options: RequestOptions): Promise<Answer> {
  const { request } = process.getBuiltinModule(
    url.protocol === 'https:' ? 'node:https' : 'node:http',
  )
  return new Promise((resolve, reject) => {
    request(url, options, (incoming) => {
      const status = incoming.statusCode ?? 500
      incoming
        .toArray()
        .then((chunks: Buffer[]) => ({
          status,
          text: new TextDecoder().decode(Buffer.concat(chunks)),
        }))
        .then(resolve, reject)
    })
      .on('error', reject)
      .end()
  })
}

function reasonIn(text: string): string {
  try {
    const { error } = JSON.parse(text) as { error?: unknown }
    return typeof error === 'string' ? ` (${error})` : ''
  } catch {
    return ''
  }
}
