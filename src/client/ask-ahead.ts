/**
 * Wraps a request that is sent before its response is needed, so that it shares a round trip with
 * other requests. A failure is thrown only where the response is awaited, and is dropped if an
 * earlier check has failed. So the caller sees errors in the same order as with sequential
 * requests.
 */
export function askAhead<T>(answer: Promise<T>): Promise<T> {
  answer.catch(() => {})
  return answer
}
