/**
 * Sends an HTTP request without a body and parses the response as JSON. Rejects with an Error whose message gives the
 * reason: no connection, a timeout, a status other than 2xx, or a body that is not JSON. The error for a status has
 * it as `status`.
 */
export type FetchJson = (
  url: string,
  timeoutMs: number,
  method?: 'GET' | 'POST',
  redirect?: 'follow' | 'error',
  headers?: Readonly<Record<string, string>>,
) => Promise<unknown>
