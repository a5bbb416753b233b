/**
 * Decodes text files: UTF-8 with or without a byte order mark, and UTF-16 (written by PowerShell's
 * `>` and by "Unicode" in Windows' Save dialogs). Refuses other encodings rather than replace
 * characters.
 */
import { isUtf8 } from 'node:buffer'
import { TextDecoder } from 'node:util'
import { InputError } from './input-error.ts'

interface Saved {
  readonly encoding: 'utf-8' | 'utf-16le' | 'utf-16be'
  /** The size of the byte order mark. */
  readonly markBytes: number
}

const MARKS: ReadonlyArray<readonly [mark: Buffer, encoding: Saved['encoding'] | 'utf-32']> = [
  [Buffer.of(0xef, 0xbb, 0xbf), 'utf-8'],
  // Before UTF-16, whose mark is the beginning of this one.
  [Buffer.of(0xff, 0xfe, 0, 0), 'utf-32'],
  [Buffer.of(0, 0, 0xfe, 0xff), 'utf-32'],
  [Buffer.of(0xff, 0xfe), 'utf-16le'],
  [Buffer.of(0xfe, 0xff), 'utf-16be'],
]

const PLAIN: Saved = { encoding: 'utf-8', markBytes: 0 }

/** How many bytes are examined to recognize UTF-16 without a byte order mark. */
const HEAD_BYTES = 4096

export const SAVE_AS_UTF8 =
  "save it as UTF-8, for example by 'iconv -f WINDOWS-1252 -t UTF-8', with the encoding it has"

/** The whole text, without its mark. Throws {@link InputError}. */
export function decodeText(bytes: Buffer): string {
  const { encoding, markBytes } = savedAs(bytes)
  const body = bytes.subarray(markBytes)
  const text = encoding === 'utf-8' ? decodeUtf8(body) : new Utf16Decoder(encoding).decode(body)
  const zeroAt = text.indexOf('\0')
  if (zeroAt < 0) return text
  const line = text.slice(0, zeroAt).split('\n').length
  throw new InputError(`line ${line} holds a zero byte, so this is no text in UTF-8 or UTF-16`)
}

/** Like {@link decodeText}, but no error quotes any of the text. */
export function decodeSecretText(bytes: Buffer): string {
  if (savedAs(bytes).encoding !== 'utf-8' || isUtf8(bytes)) return decodeText(bytes)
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
 * {@link InputError} for UTF-32 and for UTF-16 that is cut short.
 */
export async function* toUtf8(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let utf16: Utf16Decoder | null = null
  let isFirst = true
  for await (const chunk of withWholeMark(chunks)) {
    let bytes = chunk
    if (isFirst) {
      const { encoding, markBytes } = savedAs(chunk)
      if (encoding !== 'utf-8') utf16 = new Utf16Decoder(encoding)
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

/** The beginning of a mark, but not all of it. */
function isPartOfMark(bytes: Buffer): boolean {
  return MARKS.some(([mark]) => bytes.length < mark.length && mark.indexOf(bytes) === 0)
}

function savedAs(bytes: Buffer): Saved {
  const [first = 1] = bytes
  // Fast path: no byte order mark starts with this byte, and UTF-16 would contain zero bytes.
  if (first !== 0 && first < 0xef && !bytes.includes(0)) return PLAIN
  for (const [mark, encoding] of MARKS) {
    if (!bytes.subarray(0, mark.length).equals(mark)) continue
    if (encoding === 'utf-32') throw new InputError('it is UTF-32: save it as UTF-8')
    return { encoding, markBytes: mark.length }
  }
  const head = bytes.subarray(0, HEAD_BYTES)
  if (looksLikeUtf16(head, 1)) return { encoding: 'utf-16le', markBytes: 0 }
  if (looksLikeUtf16(head, 0)) return { encoding: 'utf-16be', markBytes: 0 }
  return PLAIN
}

/**
 * In UTF-16 every ASCII character has a zero byte. Other input may contain zeros too, for example
 * between key and value, but not in every second position and not next to line ends.
 *
 * @param high index of the zero byte in a character: 0 for big-endian, 1 for little-endian
 */
function looksLikeUtf16(head: Buffer, high: 0 | 1): boolean {
  const units = head.length >> 1
  let zeros = 0
  for (let at = 0; at < units * 2; at += 2) {
    const highByte = head[at + high]
    const lowByte = head[at + 1 - high]
    if (lowByte === 0 || highByte === NEWLINE) return false
    if (highByte === 0) zeros += 1
    else if (lowByte === NEWLINE) return false
  }
  return units >= 4 && zeros * 2 > units
}

const NEWLINE = 10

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
