/**
 * Parses and validates the URLs and credentials of a schema registry. No error message quotes a URL
 * or a login, because both can hold a secret. Pure.
 */
import { ArgumentError } from '../errors.ts'

/** A token comes first if there are both. */
export interface RegistryLogin {
  /** `user:password` */
  readonly userInfo?: string | null | undefined
  readonly token?: string | null | undefined
}

/** One address for each server of the registry. */
export type RegistryAccess = ReadonlyArray<{
  /** Without credentials and without a final slash. */
  readonly url: string
  /** The header's value, or where to get one that has not expired. */
  readonly authorization: string | (() => Promise<string>) | null
}>

/**
 * @param urls separated by commas. The `user:password@` of a URL comes before `login`.
 * @throws ArgumentError
 */
export function registryAccess(urls: string, login: RegistryLogin = {}): RegistryAccess {
  return parseRegistryUrls(urls).map((url) => ({
    url: `${url.origin}${url.pathname.replace(/\/+$/, '')}`,
    authorization: authorizationOf(url.username || url.password ? loginOf(url) : login),
  }))
}

/** Throws ArgumentError. */
export function parseRegistryUrls(urls: string): URL[] {
  return urls.split(/,\s*(?=https?:\/\/)/i).map((text) => {
    const url = URL.canParse(text) ? new URL(text) : null
    // A slash in a password would make the user the host, and the rest of the password the path.
    const isPlain = url !== null && !url.search && !url.hash && !url.pathname.includes('@')
    if (isPlain && /^https?:$/.test(url.protocol)) return url
    throw new ArgumentError(
      'Cannot use the URL of the schema registry: wanted http://host:port or https://host:port; in a password, write / ? # as %2F %3F %23',
    )
  })
}

function loginOf({ username, password }: URL): RegistryLogin {
  const userInfo = `${username}:${password}`
  try {
    return { userInfo: decodeURIComponent(userInfo) }
  } catch {
    // A percent sign that begins no escape stands for itself.
    return { userInfo }
  }
}

/** Throws ArgumentError. */
export function authorizationOf({ userInfo, token }: RegistryLogin): string | null {
  if (!token) return userInfo ? `Basic ${Buffer.from(userInfo).toString('base64')}` : null
  // `fetch` would refuse such a header too, but quote it.
  if (/^[!-~]+$/.test(token)) return `Bearer ${token}`
  throw new ArgumentError(
    'Cannot use the token for the schema registry: it holds a blank or a character beyond ASCII',
  )
}
