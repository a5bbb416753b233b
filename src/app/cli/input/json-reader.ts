/**
 * Reads JSON objects from a stream in any layout: one per line, over several lines, side by side,
 * or in an array. Keeps only the current object in memory.
 */
import { decodeUtf8, InputError } from '#foundation/base/text-files'
import { parseJson } from '../text/json-lines.ts'
import type { JsonItem } from '../text/json-row.ts'

const NEWLINE = 0x0a
const RETURN = 0x0d
const QUOTE = 0x22
const HASH = 0x23
const COMMA = 0x2c
const SLASH = 0x2f
const COLON = 0x3a
const LIST_BEGIN = 0x5b
const BACKSLASH = 0x5c
const LIST_END = 0x5d
const OBJECT_BEGIN = 0x7b
const OBJECT_END = 0x7d
/** Bytes skipped between objects. Joining files leaves the last four: Ctrl-Z, and a byte order mark. */
const BLANK = new Set([0x20, 0x09, RETURN, NEWLINE, COMMA, 0x1a, 0xef, 0xbb, 0xbf])

/** An object is parsed as a whole, which takes many times its size. */
const OBJECT_BYTES_MAX = 64 * 1024 * 1024

/** Where the reader is, for messages. */
export interface InputPosition {
  /** The line or record number, from 1; 0 before the first. */
  number: number
}

export class JsonReader {
  /** Holds the line in which the last object begins. */
  readonly #place: InputPosition
  #line = 1
  #isInList = false
  /** Between objects, `#` and `//` begin a comment that ends with its line. */
  #comment: 'none' | 'one slash' | 'open' = 'none'
  // The current object's bytes from earlier chunks.
  #parts: Buffer[] = []
  #partsBytes = 0
  #depth = 0
  #isInText = false
  #isEscaped = false
  /** The last significant byte outside a string. */
  #last = 0

  constructor(place: InputPosition) {
    this.#place = place
  }

  /** Yields the objects that end in `chunk`. Throws {@link InputError} at the first bad one. */
  *read(chunk: Buffer): Generator<JsonItem> {
    let newline = -1
    for (let at = 0; at < chunk.length;) {
      if (this.#depth === 0) {
        at = this.#skipBlank(chunk, at)
        if (at === chunk.length) return
        this.#place.number = this.#line
        if (newline < at) {
          newline = endOfLine(chunk, at)
          // Fast path: most inputs have one object per line, which needs no byte-by-byte scan.
          const item = tryLine(chunk.subarray(at, newline))
          if (item !== null) {
            yield item
            at = newline
            continue
          }
        }
      }
      const end = this.#findEnd(chunk, at)
      this.#parts.push(chunk.subarray(at, end))
      this.#partsBytes += end - at
      if (this.#partsBytes > OBJECT_BYTES_MAX)
        throw new InputError(
          `the object that begins there has over ${OBJECT_BYTES_MAX} bytes. If it wraps an array of rows, give only that array`,
        )
      at = end
      if (this.#depth > 0) return
      const bytes = this.#parts.length === 1 ? this.#parts[0] : Buffer.concat(this.#parts)
      this.#parts = []
      this.#partsBytes = 0
      if (bytes === undefined) continue
      const text = decodeUtf8(bytes)
      yield { bytes, text, value: parseJson(text) }
    }
  }

  /** Call at the end of input. Throws {@link InputError} if an object or array is still open. */
  end(): void {
    if (this.#depth > 0) throw new InputError('the object that begins there does not end')
    if (this.#isInList) throw new InputError("the list does not end: wanted a ']'")
  }

  /** The position of the next object, or the end of `chunk`. */
  #skipBlank(chunk: Buffer, from: number): number {
    for (let at = from; at < chunk.length; at++) {
      const byte = chunk[at] ?? 0
      if (this.#passComment(byte)) continue
      if (byte === OBJECT_BEGIN || (byte === LIST_BEGIN && this.#isInList)) return at
      if (byte === NEWLINE) this.#line += 1
      else if (byte === LIST_BEGIN) this.#isInList = true
      else if (byte === LIST_END && this.#isInList) this.#isInList = false
      else if (!BLANK.has(byte)) {
        this.#place.number = this.#line
        const found = chunk.toString('utf8', at, Math.min(endOfLine(chunk, at), at + 20))
        throw new InputError(`found ${JSON.stringify(found)}, wanted a JSON object`)
      }
    }
    return chunk.length
  }

  /** Returns true if the byte belongs to a comment. */
  #passComment(byte: number): boolean {
    if (this.#comment === 'one slash') {
      this.#place.number = this.#line
      if (byte !== SLASH)
        throw new InputError('found "/", wanted a JSON object or a comment after //')
      this.#comment = 'open'
    } else if (this.#comment === 'open') {
      if (byte === NEWLINE || byte === RETURN) this.#comment = 'none'
    } else if (byte === HASH) this.#comment = 'open'
    else if (byte === SLASH) this.#comment = 'one slash'
    return this.#comment !== 'none'
  }

  /** The position after the current object, or the length of `chunk` if the object continues. */
  #findEnd(chunk: Buffer, from: number): number {
    for (let at = from; at < chunk.length; at++) {
      const byte = chunk[at] ?? 0
      if (this.#isInText) {
        this.#passText(byte)
      } else if (byte === NEWLINE) {
        this.#line += 1
      } else if (byte > 0x20) {
        this.#passOutsideText(byte)
        if (this.#depth === 0) return at + 1
      }
    }
    return chunk.length
  }

  #passText(byte: number): void {
    if (this.#isEscaped) this.#isEscaped = false
    else if (byte === BACKSLASH) this.#isEscaped = true
    else if (byte === QUOTE) this.#isInText = false
    else if (byte === NEWLINE) throw new InputError('the line ends within a text')
  }

  #passOutsideText(byte: number): void {
    if (byte === QUOTE) this.#isInText = true
    else if (byte === LIST_BEGIN) this.#depth += 1
    else if (byte === LIST_END || byte === OBJECT_END) this.#depth -= 1
    else if (byte === OBJECT_BEGIN) {
      // Without this check, a truncated object would swallow all that follow it.
      const isPart = this.#last === COLON || this.#last === COMMA || this.#last === LIST_BEGIN
      if (this.#depth > 0 && !isPart)
        throw new InputError('another object begins before this one ends')
      this.#depth += 1
    }
    this.#last = byte
  }
}

function endOfLine(chunk: Buffer, from: number): number {
  const at = chunk.indexOf(NEWLINE, from)
  return at < 0 ? chunk.length : at
}

/** Returns null unless the line is exactly one valid object. */
function tryLine(line: Buffer): JsonItem | null {
  let end = line.length
  while (end > 0 && (line[end - 1] ?? 0) <= 0x20) end -= 1
  if (line[0] !== OBJECT_BEGIN || line[end - 1] !== OBJECT_END) return null
  const bytes = end === line.length ? line : line.subarray(0, end)
  try {
    const text = decodeUtf8(bytes)
    return { bytes, text, value: JSON.parse(text) }
  } catch {
    return null
  }
}
