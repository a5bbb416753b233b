/** Protobuf's string literals, which hold bytes and have the escapes of C. */

const LETTERS = 'abfnrtv\\\'"?'
const MEANINGS = '\x07\b\f\n\r\t\v\\\'"?'
const ESCAPE =
  /\\(?:([0-7]{1,3})|[xX](\p{AHex}{1,2})|((?:u\p{AHex}{4})(?:\\u[dD][c-fC-F]\p{AHex}{2})?|U\p{AHex}{8})|(.?))/gsu

// The console's page runs this too, and a browser has no Buffer.
const ENCODER = new TextEncoder()
const DECODER = new TextDecoder('utf-8', { ignoreBOM: true })

export function textOf(bytes: Uint8Array): string {
  return DECODER.decode(bytes)
}

export function bytesOf(text: string): Uint8Array {
  return ENCODER.encode(text)
}

/** Decoding puts U+FFFD in the place of what is no UTF-8, which then encodes to other bytes. */
export function isUtf8(bytes: Uint8Array): boolean {
  const again = bytesOf(textOf(bytes))
  return again.length === bytes.length && again.every((byte, index) => byte === bytes[index])
}

/** One character for each byte. */
function latin1Of(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => String.fromCharCode(byte)).join('')
}

/** The bytes that the text between two quotes stands for. Null if it has an unknown escape. */
export function unescape(text: string): Uint8Array | null {
  if (!text.includes('\\')) return bytesOf(text)
  let isValid = true
  const asBytes = (unicode: string): string => latin1Of(bytesOf(unicode))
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
  return isValid ? Uint8Array.from(bytes, (it) => it.charCodeAt(0)) : null
}

function escapeOne(character: string): string {
  if ('\n\r\t\\\'"'.includes(character)) return `\\${LETTERS[MEANINGS.indexOf(character)]}`
  return `\\${character.charCodeAt(0).toString(8).padStart(3, '0')}`
}

/** Only ASCII, as a descriptor holds the default of a `bytes` field. */
export function escapeBytes(bytes: Uint8Array): string {
  return latin1Of(bytes).replace(/[^ -~]|["'\\]/g, escapeOne)
}

/** A literal with its quotes. Text in UTF-8 stays readable. */
export function quote(value: Uint8Array | string): string {
  if (typeof value !== 'string' && !isUtf8(value)) return `"${escapeBytes(value)}"`
  const text = typeof value === 'string' ? value : textOf(value)
  return `"${text.replace(/[^ -~\x80-\uffff]|["\\]/g, escapeOne)}"`
}
