/**
 * Exponential backoff: the delay before the next attempt. It starts at `firstMs` and doubles with
 * each retry, up to `msMax`.
 *
 * @param retryCount how many retries there have been since the last success
 */
export function retryDelayMs(retryCount: number, msMax: number, firstMs = 20): number {
  return Math.min(firstMs * 2 ** retryCount, msMax)
}
