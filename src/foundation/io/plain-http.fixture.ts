/** Requests for a {@link PlainHandler}, without a socket. */
import type { HttpPeer, PlainRequest } from './plain-http.ts'

export interface Sender {
  /** With names in lower case. */
  readonly headers?: Readonly<Record<string, string>>
  /** Default: on loopback, without TLS. */
  readonly peer?: Partial<HttpPeer>
}

/** @param route a method and a target, such as `GET /subjects` */
export function plainRequest(route: string, body?: unknown, sender: Sender = {}): PlainRequest {
  const [method = '', target = ''] = route.split(' ')
  const bytes = Buffer.from(body === undefined ? '' : JSON.stringify(body))
  return {
    method,
    target,
    peer: { host: '127.0.0.1', isTls: false, certificate: null, ...sender.peer },
    header: (name) => sender.headers?.[name] ?? null,
    readBody: (mayTake) => Promise.resolve(mayTake(bytes.length) ? bytes : null),
  }
}
