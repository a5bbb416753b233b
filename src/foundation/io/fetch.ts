/**
 * Function types for sending an HTTP request and getting JSON or text back. The real
 * implementations send through `node/network/http-client.ts`.
 */

/**
 * Sends an HTTP request and parses the response as JSON. Rejects with an Error whose message gives the
 * reason: no connection, a timeout, a status other than 2xx, or a body that is not JSON. The error for a status has
 * it as `status`, and the response's JSON, if any, as `answer`.
 *
 * @param body is sent as JSON, and follows no redirect
 * @param mayLogIn gets the JSON of a 401, if any, and says whether that server may have the password or token. Default: yes
 */
export type FetchJson = (
  url: string,
  timeoutMs: number,
  method?: 'GET' | 'POST' | 'PUT' | 'DELETE',
  redirect?: 'follow' | 'error',
  headers?: Readonly<Record<string, string>>,
  body?: object,
  mayLogIn?: (answer: unknown) => boolean,
) => Promise<unknown>

export interface WebRequest {
  readonly url: URL
  readonly timeoutMs: number
  readonly headers?: Readonly<Record<string, string>>
  /** A form to POST. Without it the method is GET. */
  readonly body?: URLSearchParams
}

/**
 * Sends a request to another party's web service and returns the response body. Rejects after a
 * timeout, a status other than 2xx (redirects included), or a body above 1 MiB.
 */
export type FetchText = (request: WebRequest) => Promise<string>
