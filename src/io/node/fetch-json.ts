import type { FetchJson } from '../fetch-json.ts'

export const nodeFetchJson: FetchJson = async (
  url,
  timeoutMs,
  method = 'GET',
  redirect = 'follow',
) => {
  try {
    // A node accepts a POST only with these headers, which a foreign web page cannot send.
    const headers =
      method === 'POST' ? { Origin: new URL(url).origin, 'Content-Type': 'application/json' } : {}
    const signal = AbortSignal.timeout(timeoutMs)
    const response = await fetch(url, { method, headers, redirect, signal })
    if (!response.ok) throw new Error(await refusalOf(response))
    return await response.json()
  } catch (error) {
    // The error of `fetch` says only "fetch failed". The reason is in its cause.
    const { cause } = error as Error
    throw cause instanceof Error ? cause : error
  }
}

async function refusalOf(response: Response): Promise<string> {
  const body = (await response.json().catch(() => null)) as { error?: unknown } | null
  const reason = typeof body?.error === 'string' ? ` (${body.error})` : ''
  return `it answered with status ${response.status}${reason}`
}
