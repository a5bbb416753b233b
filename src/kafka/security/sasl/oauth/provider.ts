/**
 * Shared code for calling an identity provider's two endpoints: the key set and the token endpoint.
 */
import { fileURLToPath } from 'node:url'
import { textOfFile } from '#foundation/base'
import type { Io, WebRequest } from '#foundation/io'
import type { KeyLookup } from '#kafka/metadata'
import { SecurityConfigError } from '../../config-error.ts'
import { readNamedFile } from '../../named-file.ts'
import type { NamedFileIo } from '../../named-file.ts'

/** Half of the time that a connection has for its login. */
const TIMEOUT_MS = 5_000
/** The pause after a failed request, if logins fail meanwhile. */
export const URGENT_RETRY_MS = 1_000
/** The same while the old keys or the old token still serve. */
export const RETRY_MS = 10_000

/** Throws SecurityConfigError. The message does not quote the URL, which may hold a password. */
export function readEndpoint(lookup: KeyLookup, key: string): URL {
  const text = lookup(key)?.trim() ?? ''
  if (text === '') {
    throw new SecurityConfigError(
      `Cannot use OAUTHBEARER without ${key}: unsigned tokens are not supported`,
    )
  }
  const url = URL.canParse(text) ? new URL(text) : null
  if (url !== null && /^(file|https?):$/.test(url.protocol) && url.username + url.password === '')
    return url
  throw new SecurityConfigError(
    `Cannot set ${key}: wanted a file:, https: or http: URL without a user or password`,
  )
}

export async function askProvider(
  { fetchText }: Pick<Io, 'fetchText'>,
  url: URL,
  content: Pick<WebRequest, 'headers' | 'body'> = {},
): Promise<string> {
  if (fetchText === undefined) throw new Error('a simulated node can use only file: URLs')
  return fetchText({ url, timeoutMs: TIMEOUT_MS, ...content })
}

export function readFileAt({ disk }: NamedFileIo, url: URL): string {
  return textOfFile(readNamedFile(disk, fileURLToPath(url)))
}

/** Returns an empty object for invalid JSON, because the parser's error would quote the text. */
export function parseObject(text: string): Record<string, unknown> {
  try {
    return Object(JSON.parse(text)) as Record<string, unknown>
  } catch {
    return {}
  }
}
