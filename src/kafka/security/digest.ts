import { createHash, hash as hashOnce } from 'node:crypto'

/** The hash of all parts in a row, in hexadecimal digits. Texts count as UTF-8. */
export function digestOf(algorithm: 'md5' | 'sha256', parts: Iterable<string | Buffer>): string {
  const hash = createHash(algorithm)
  for (const part of parts) hash.update(part)
  return hash.digest('hex')
}

/** In hex. For a short text it is much faster than {@link digestOf}. */
export function sha256Of(text: string): string {
  return hashOnce('sha256', text)
}
