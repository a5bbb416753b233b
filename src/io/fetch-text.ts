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
