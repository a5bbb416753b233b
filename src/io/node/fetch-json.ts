import type { FetchJson } from '../fetch-json.ts'

export const nodeFetchJson: FetchJson = async (url, timeoutMs) => {
  try {
    const response = await fetch(url, { signal: AbortSignal.timeout(timeoutMs) })
    if (!response.ok) throw new Error(`it answered with status ${response.status}`)
    return await response.json()
  } catch (error) {
    // The error of `fetch` says only "fetch failed". The reason is in its cause.
    const { cause } = error as Error
    throw cause instanceof Error ? cause : error
  }
}
