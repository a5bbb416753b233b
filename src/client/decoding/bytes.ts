/** Converts between bytes and text, JSON or hex. Pure. */

const INDENT_MAX = 40

/** Undefined in a browser. Node's own functions are many times faster than the portable ones. */
const NODE = globalThis.process?.getBuiltinModule('node:buffer')

const UTF8 = new TextDecoder('utf-8', { ignoreBOM: true })
const LATIN1 = NODE ? null : new TextDecoder('latin1')

/** Bytes that the caller must fill. Node cuts small ones from a pool, so they share their `buffer`. */
export function allocate(size: number): Uint8Array {
  return NODE ? NODE.Buffer.allocUnsafe(size) : new Uint8Array(size)
}

export function fromText(text: string): Uint8Array {
  return NODE ? NODE.Buffer.from(text) : new TextEncoder().encode(text)
}

/** Bytes that are no UTF-8 become U+FFFD, and the text between them stays as it is. */
export function lossyText(bytes: Uint8Array): string {
  return UTF8.decode(bytes)
}

/** One character for each byte, so that positions agree. Which one differs above 127 between runtimes. */
export function toChars(bytes: Uint8Array): string {
  return LATIN1?.decode(bytes) ?? asBuffer(bytes).toString('latin1')
}

/** Only in Node. */
function asBuffer(bytes: Uint8Array) {
  if (NODE.Buffer.isBuffer(bytes)) return bytes
  return NODE.Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}

export function fromBase64(base64: string): Uint8Array<ArrayBuffer> {
  const binary = atob(base64)
  const bytes = new Uint8Array(binary.length)
  for (let index = 0; index < bytes.length; index++) bytes[index] = binary.charCodeAt(index)
  return bytes
}

export function toBase64(bytes: Uint8Array): string {
  if (NODE) return asBuffer(bytes).toString('base64')
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''))
}

export function toHex(bytes: Uint8Array, separator = ' '): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join(separator)
}

/** 16 bytes as a UUID. */
export function toUuid(bytes: Uint8Array): string {
  return toHex(bytes, '').replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}

export function fromHex(text: string): Uint8Array {
  const digits = text.replaceAll(/\s/g, '')
  if (/[^\da-f]/i.test(digits) || digits.length % 2 === 1) {
    throw new Error('Cannot read hex: wanted pairs of the digits 0 to 9 and a to f')
  }
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16))
}

/** Null unless the bytes are UTF-8. If they were cut, the last character may be incomplete. */
export function toText(bytes: Uint8Array, isCut = false): string | null {
  if (NODE && !isCut) {
    if (!NODE.isUtf8(bytes)) return null
    return asBuffer(bytes).toString()
  }
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes, {
      stream: isCut,
    })
  } catch {
    return null
  }
}

export function isJson(text: string): boolean {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}

/**
 * Replaces the escapes that JSON allows but does not need, such as `\u00fc` and `\/`, with their
 * characters. Valid JSON stays valid and means the same.
 */
export function unescapeJson(json: string): string {
  return json.replaceAll(/\\ud[89ab]..\\ud[c-f]..|\\u.{4}|\\./gi, (escape) => {
    if (!/^(\\\/|(\\u[\da-fA-F]{4})+)$/.test(escape)) return escape
    const char = JSON.parse(`"${escape}"`) as string
    return JSON.stringify(char) === `"${char}"` ? char : escape
  })
}

/** Puts valid JSON on one line, and changes only white space. */
export function compactJson(json: string): string {
  if (!json.includes('\n') && !json.includes('\r')) return json
  return json.replaceAll(/("[^"\\]*(?:\\.[^"\\]*)*")|\s+/g, '$1')
}

/** Indents valid JSON and changes only white space. So numbers keep every digit, and keys their order. */
export function indentJson(json: string): string {
  let depth = 0
  const newline = (): string => `\n${'  '.repeat(Math.min(depth, INDENT_MAX))}`
  return json.replaceAll(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    if (token === '{' || token === '[') {
      depth += 1
      return token + newline()
    }
    if (token === '}' || token === ']') {
      depth -= 1
      return newline() + token
    }
    if (token === ',') return token + newline()
    return token === ':' ? ': ' : token.trim()
  })
}
