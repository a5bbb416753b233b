/** Decodes text files in UTF-8 and UTF-16. Refuses other encodings rather than replace characters. */
import { isUtf8 } from 'node:buffer'
import { TextDecoder } from 'node:util'
import { isPartOfMark, savedAs, UNMARKED_UTF16 } from '../text/index.ts'
import { InputError } from './input-error.ts'

export const SAVE_AS_UTF8 =
  "save it as UTF-8, for example by 'iconv -f WINDOWS-1252 -t UTF-8', with the encoding it has"

/** The whole text, without its mark. Throws {@link InputError}. */
export function decodeText(bytes: Buffer): string {
  const { encoding, markBytes } = readableAs(bytes)
  const body = bytes.subarray(markBytes)
  // Before the decoding, which would blame the first letter that is not ASCII.
  if (encoding === 'utf-8') refuseUnmarkedUtf16(body)
  const text = encoding === 'utf-8' ? decodeUtf8(body) : new Utf16Decoder(encoding).decode(body)
  const zeroAt = text.indexOf('\0')
  if (zeroAt < 0) return text
  const line = text.slice(0, zeroAt).split('\n').length
  throw new InputError(`line ${line} holds a zero byte, ${UNMARKED_UTF16}`)
}

/** UTF-16 has a zero byte in its first line or right after it, because a line end has one. */
function refuseUnmarkedUtf16(head: Buffer): void {
  const lineLast = head.indexOf('\n')
  if (!head.subarray(0, lineLast < 0 ? head.length : lineLast + 2).includes(0)) return
  throw new InputError(`it begins with a line that holds a zero byte, ${UNMARKED_UTF16}`)
}

/** Like {@link decodeText}, but no error quotes any of the text. */
export function decodeSecretText(bytes: Buffer): string {
  if (savedAs(bytes).encoding !== 'utf-8' || isUtf8(bytes)) return decodeText(bytes)
  refuseUnmarkedUtf16(bytes)
  const line = bytes
    .toString('latin1')
    .split('\n')
    .findIndex((it) => !isUtf8(Buffer.from(it, 'latin1')))
  throw new InputError(`line ${line + 1} is no UTF-8: ${SAVE_AS_UTF8}`)
}

/** Decodes UTF-8. Throws an {@link InputError} that names the first invalid byte. */
export function decodeUtf8(bytes: Buffer): string {
  const text = bytes.toString()
  if (!text.includes(REPLACEMENT) || isUtf8(bytes)) return text
  const position = firstInvalid(bytes, text)
  const byte = (bytes[position] ?? 0).toString(16)
  const lines = bytes.toString('utf8', 0, position).split('\n')
  const place = lines.length > 1 ? ` in line ${lines.length}` : ''
  const words = JSON.stringify(lines.at(-1)?.slice(-20))
  throw new InputError(`found the byte 0x${byte}${place} after ${words}, no UTF-8: ${SAVE_AS_UTF8}`)
}

/** The position of the first invalid byte. Skips any U+FFFD that the input really contains. */
function firstInvalid(bytes: Buffer, text: string): number {
  let position = 0
  let from = 0
  for (;;) {
    const at = text.indexOf(REPLACEMENT, from)
    position += Buffer.byteLength(text.slice(from, at))
    if (!bytes.subarray(position, position + 3).equals(REPLACEMENT_BYTES)) return position
    position += REPLACEMENT_BYTES.length
    from = at + 1
  }
}

const REPLACEMENT = '\ufffd'
const REPLACEMENT_BYTES = Buffer.from(REPLACEMENT)

/**
 * The text of a stream as UTF-8 without its mark. Bytes that are not UTF-8 pass as they are. Throws
 * {@link InputError} for UTF-32, and for UTF-16 that has no mark or is cut short.
 *
 * @param expectsZeros true if zero bytes separate fields, so that they are no sign of UTF-16
 */
export async function* toUtf8(
  chunks: AsyncIterable<Buffer>,
  expectsZeros = false,
): AsyncGenerator<Buffer> {
  let utf16: Utf16Decoder | null = null
  let isFirst = true
  for await (const chunk of withWholeMark(chunks)) {
    let bytes = chunk
    if (isFirst) {
      const { encoding, markBytes } = readableAs(chunk)
      if (encoding !== 'utf-8') utf16 = new Utf16Decoder(encoding)
      else if (!expectsZeros) refuseUnmarkedUtf16(chunk)
      bytes = chunk.subarray(markBytes)
      isFirst = false
    }
    yield utf16 === null ? bytes : Buffer.from(utf16.part(bytes))
  }
  utf16?.end()
}

/** Passes the bytes through, but joins the first chunks if they split a byte order mark. */
async function* withWholeMark(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let head: Buffer | null = NOTHING
  for await (const chunk of chunks) {
    if (head === null) {
      yield chunk
    } else {
      head = Buffer.concat([head, chunk])
      if (isPartOfMark(head)) continue
      yield head
      head = null
    }
  }
  if (head !== null) yield head
}

const NOTHING = Buffer.alloc(0)

function readableAs(bytes: Buffer) {
  const { encoding, markBytes } = savedAs(bytes)
  if (encoding === 'utf-32') throw new InputError('it is UTF-32: save it as UTF-8')
  return { encoding, markBytes }
}

class Utf16Decoder {
  readonly #decoder: TextDecoder

  constructor(encoding: 'utf-16le' | 'utf-16be') {
    this.#decoder = new TextDecoder(encoding, { fatal: true })
  }

  decode(bytes: Buffer): string {
    return this.part(bytes) + this.end()
  }

  part(bytes: Buffer): string {
    return this.#attempt(bytes, true)
  }

  end(): string {
    return this.#attempt(NOTHING, false)
  }

  #attempt(bytes: Buffer, stream: boolean): string {
    try {
      return this.#decoder.decode(bytes, { stream })
    } catch {
      throw new InputError('it is UTF-16 with half a character in it: save it as UTF-8')
    }
  }
}
