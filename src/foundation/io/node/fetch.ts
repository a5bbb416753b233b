/**
 * Implements `FetchJson` and `FetchText`: HTTP requests that return parsed JSON or text, and that
 * log in when a server asks for it.
 */
import type { FetchJson, FetchText } from '../fetch.ts'
import { isLoopback } from '../network.ts'
import type { TlsClientOptions } from '../tls.ts'
import { isSuccess, sendHttp, textOf } from './network/http-client.ts'
import type { HttpAnswer, HttpRequest } from './network/http-client.ts'

interface Credentials {
  readonly tls?: TlsClientOptions | null
  readonly sasl?: { httpAuthorization(): Promise<string> } | null
}

const TEXT_BYTES_MAX = 1024 * 1024
/** About the longest string that V8 can hold. */
const JSON_BYTES_MAX = 500 * 1024 * 1024
/** As in the Fetch standard. */
const REDIRECTS_MAX = 20
const NO_CONTENT = 204
const REDIRECT_STATUSES = [301, 302, 303, 307, 308]

export const nodeFetchText: FetchText = async ({ url, timeoutMs, headers = {}, body }) => {
  const get = { method: 'GET', url, headers, timeoutMs, answerBytesMax: TEXT_BYTES_MAX } as const
  const answer = await sendHttp(body === undefined ? get : withForm(get, body))
  if (!isSuccess(answer)) throw new Error(`it answered with status ${answer.status}`)
  return textOf(answer)
}

function withForm(request: HttpRequest, form: URLSearchParams): HttpRequest {
  const type = 'application/x-www-form-urlencoded;charset=UTF-8'
  return withBody({ ...request, method: 'POST' }, type, form.toString())
}

function withBody<R extends Call>(request: R, type: string, text: string): R {
  const bytes = Buffer.from(text)
  const headers = {
    'Content-Type': type,
    'Content-Length': String(bytes.length),
    ...request.headers,
  }
  return { ...request, headers, body: [bytes] }
}

/** Sends a password or token only when the server asks for it, and only over HTTPS or loopback. */
export function nodeFetchJsonAs({ tls, sasl }: Credentials = {}): FetchJson {
  return async (
    address,
    timeoutMs,
    method = 'GET',
    redirect = 'follow',
    given = {},
    body,
    mayLogIn = () => true,
  ) => {
    const deadlineMs = performance.now() + timeoutMs
    const send = (request: Call): Promise<HttpAnswer> =>
      sendHttp({
        ...request,
        headers: { ...request.headers, ...commandHeaders(request) },
        answerBytesMax: JSON_BYTES_MAX,
        timeoutMs: deadlineMs - performance.now(),
      })
    const bare: Call = { method, url: new URL(address), headers: given, tls }
    const call = body ? withBody(bare, 'application/json', JSON.stringify(body)) : bare
    let answer = await send(call)
    if (redirect === 'follow' && !body) answer = await followRedirects(call, answer, send)
    if (
      answer.status === 401 &&
      sasl &&
      isPrivateUrl(call.url) &&
      mayLogIn(jsonOrNull(textOf(answer)))
    ) {
      const headers = { ...call.headers, Authorization: await sasl.httpAuthorization() }
      answer = await send({ ...call, headers })
    }
    if (answer.status === NO_CONTENT) return null
    if (isSuccess(answer)) return JSON.parse(textOf(answer)) as unknown
    if (locationOf(answer) !== undefined) throw new Error('it answered with an unexpected redirect')
    throw refusalOf(answer)
  }
}

export const nodeFetchJson = nodeFetchJsonAs()

type Call = Pick<HttpRequest, 'method' | 'url' | 'headers' | 'tls' | 'body'>

/** Headers and the client's certificate stay with the origin that they were meant for. */
async function followRedirects(
  first: Call,
  firstAnswer: HttpAnswer,
  send: (call: Call) => Promise<HttpAnswer>,
): Promise<HttpAnswer> {
  let [call, answer] = [first, firstAnswer]
  for (let count = 0; count < REDIRECTS_MAX; count++) {
    const location = locationOf(answer)
    if (location === undefined) break
    const url = new URL(location, call.url)
    const method = answer.status >= 307 ? call.method : 'GET'
    call = url.origin === call.url.origin ? { ...call, method, url } : { method, url, headers: {} }
    answer = await send(call)
  }
  return answer
}

function locationOf({ status, headers }: HttpAnswer): string | undefined {
  return REDIRECT_STATUSES.includes(status) ? headers.location : undefined
}

/** A node's commands are POSTs without a body. They need these headers, which a foreign web page cannot send. */
function commandHeaders({ method, url, body }: Call): Record<string, string> {
  return method === 'POST' && !body
    ? { Origin: url.origin, 'Content-Type': 'application/json' }
    : {}
}

/** Whether a password may go there: nobody on the way can read it. */
export function isPrivateUrl({ protocol, hostname }: URL): boolean {
  return protocol === 'https:' || isLoopback(hostname.replaceAll(/[[\]]/g, ''))
}

function refusalOf(response: HttpAnswer): Error {
  const { status } = response
  const answer = jsonOrNull(textOf(response)) as { error?: unknown } | null
  const reason = typeof answer?.error === 'string' ? ` (${answer.error})` : ''
  return Object.assign(new Error(`it answered with status ${status}${reason}`), { status, answer })
}

function jsonOrNull(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return null
  }
}
