/** Protobuf's string literals, which hold bytes and have the escapes of C. */
import { isUtf8 } from 'node:buffer'

const LETTERS = 'abfnrtv\\\'"?'
const MEANINGS = '\x07\b\f\n\r\t\v\\\'"?'
const ESCAPE =
  /\\(?:([0-7]{1,3})|[xX](\p{AHex}{1,2})|((?:u\p{AHex}{4})(?:\\u[dD][c-fC-F]\p{AHex}{2})?|U\p{AHex}{8})|(.?))/gsu

export function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString()
}

/** The bytes that the text between two quotes stands for. Null if it has an unknown escape. */
export function unescape(text: string): Uint8Array | null {
  let isValid = true
  const asBytes = (unicode: string): string => Buffer.from(unicode).toString('latin1')
  const bytes = asBytes(text).replace(
    ESCAPE,
    (_, octal?: string, hex?: string, unicode?: string, letter?: string) => {
      if (octal !== undefined) return String.fromCharCode(Number.parseInt(octal, 8) & 0xff)
      if (hex !== undefined) return String.fromCharCode(Number.parseInt(hex, 16))
      const points = unicode?.split('\\').map((it) => Number.parseInt(it.slice(1), 16))
      if (points?.every((it) => it <= 0x10_ffff)) return asBytes(String.fromCodePoint(...points))
      const meaning = letter ? MEANINGS[LETTERS.indexOf(letter)] : undefined
      isValid &&= meaning !== undefined
      return meaning ?? ''
    },
  )
  return isValid ? Buffer.from(bytes, 'latin1') : null
}

function escapeOne(character: string): string {
  if ('\n\r\t\\\'"'.includes(character)) return `\\${LETTERS[MEANINGS.indexOf(character)]}`
  return `\\${character.charCodeAt(0).toString(8).padStart(3, '0')}`
}

/** Only ASCII, as a descriptor holds the default of a `bytes` field. */
export function escapeBytes(bytes: Uint8Array): string {
  return Buffer.from(bytes)
    .toString('latin1')
    .replace(/[^ -~]|["'\\]/g, escapeOne)
}

/** A literal with its quotes. Text in UTF-8 stays readable. */
export function quote(value: Uint8Array | string): string {
  if (typeof value !== 'string' && !isUtf8(value)) return `"${escapeBytes(value)}"`
  const text = typeof value === 'string' ? value : textOf(value)
  return `"${text.replace(/[^ -~\x80-\uffff]|["\\]/g, escapeOne)}"`
}
