import type { FetchText } from '../fetch-text.ts'

const BODY_BYTES_MAX = 1024 * 1024

export const nodeFetchText: FetchText = async ({ url, timeoutMs, headers = {}, body }) => {
  const response = await fetch(url, {
    headers,
    ...(body !== undefined && { method: 'POST', body }),
    // Talk only to the address that the operator has configured.
    redirect: 'manual',
    signal: AbortSignal.timeout(timeoutMs),
  }).catch((error: Error) => {
    // The error of `fetch` says only "fetch failed". The reason is in its cause.
    throw error.cause instanceof Error ? error.cause : error
  })
  if (!response.ok) {
    await response.body?.cancel()
    throw new Error(`it answered with status ${response.status}`)
  }
  const chunks: Uint8Array[] = []
  let sizeBytes = 0
  for await (const chunk of (response.body ?? []) as AsyncIterable<Uint8Array>) {
    sizeBytes += chunk.length
    if (sizeBytes > BODY_BYTES_MAX) throw new Error(`it sent more than ${BODY_BYTES_MAX} bytes`)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks).toString()
}
