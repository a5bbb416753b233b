import { isUtf8 } from 'node:buffer'
import { decodeSecretText, SAVE_AS_UTF8 } from './decode.ts'
import { InputError } from './input-error.ts'

/** The text of a file of java.util.Properties. Throws an InputError that quotes nothing. */
export function decodeProperties(bytes: Buffer): string {
  // UTF-16 has a zero byte at each line end.
  if (isUtf8(bytes) || bytes.includes(0)) return decodeSecretText(bytes)
  const lines = bytes.toString('latin1').split('\n')
  return lines
    .map(decodeLine)
    .join('\n')
    .replace(/^\ufeff/, '')
}

function decodeLine(latin1: string, index: number): string {
  const bytes = Buffer.from(latin1, 'latin1')
  if (isUtf8(bytes)) return bytes.toString()
  // Windows-1252 and the code pages of DOS have letters where Latin-1 has control characters.
  if (!/^\s*[^#!\s].*?[\u0080-\u009f]/.test(latin1)) return latin1
  throw new InputError(
    `line ${index + 1} has a byte that is no letter in Latin-1, as Kafka reads such files, but is one in ` +
      `Windows-1252: ${SAVE_AS_UTF8}`,
  )
}
