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

/** Sends a password or token only when the server asks for it, and only over HTTPS or loopback. */
export function nodeFetchJsonAs({ tls, sasl }: Credentials = {}): FetchJson {
  return async (address, timeoutMs, method = 'GET', redirect = 'follow', given = {}) => {
    try {
      const url = new URL(address)
      const isTls = url.protocol === 'https:'
      const send = (it: Call) => (isTls && tls ? fetchWithStores(url, it, tls) : fetch(url, it))
      // A node accepts a POST only with these headers, which a foreign web page cannot send.
      const headers =
        method === 'POST'
          ? { ...given, Origin: url.origin, 'Content-Type': 'application/json' }
          : given
      const call: Call = { method, headers, redirect, signal: AbortSignal.timeout(timeoutMs) }
      let response = await send(call)
      if (
        response.status === 401 &&
        sasl &&
        (isTls || isLoopback(url.hostname.replaceAll(/[[\]]/g, '')))
      ) {
        await response.body?.cancel()
        const withLogin = { ...headers, Authorization: await sasl.httpAuthorization() }
        response = await send({ ...call, headers: withLogin, redirect: 'error' })
      }
      if (!response.ok)
        throw Object.assign(new Error(await refusalOf(response)), { status: response.status })
      return await response.json()
    } catch (error) {
      // The error of `fetch` says only "fetch failed". The reason is in its cause.
      const { cause } = error as Error
      throw cause instanceof Error ? cause : error
    }
  }
}

export const nodeFetchJson = nodeFetchJsonAs()

/** `fetch` takes neither a trust store nor a client certificate. This follows no redirect. */
function fetchWithStores(url: URL, call: Call, tls: TlsClientOptions): Promise<Response> {
  return new Promise((resolve, reject) => {
    process
      .getBuiltinModule('node:https')
      .request(url, { ...call, ...connectionOptions(tls), agent: false }, (incoming) => {
        const status = incoming.statusCode ?? 500
        incoming
          .toArray()
          .then((chunks: Buffer[]) => new Response(Buffer.concat(chunks), { status }))
          .then(resolve, reject)
      })
      .on('error', reject)
      .end()
  })
}

async function refusalOf(response: Response): Promise<string> {
  const body = (await response.json().catch(() => null)) as { error?: unknown } | null
  const reason = typeof body?.error === 'string' ? ` (${body.error})` : ''
  return `it answered with status ${response.status}${reason}`
}
