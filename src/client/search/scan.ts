/**
 * Excludes keys and values from a text search without converting each to a string. The keys and
 * values of a batch lie in one buffer, and one pass over that buffer finds the few positions where
 * the text may occur. Does no I/O.
 */
import { fromText, toChars } from '../decoding/index.ts'
import type { LineRecord } from '../decoding/index.ts'
import { spellingsOf } from './text.ts'

/** So much is turned into text at once. Larger strings keep the garbage collector busy. */
const WINDOW_BYTES = 32 * 1024
/** These can stand for any character. */
const ESCAPES = ['\\u', '\\/']
/** The long s and the Kelvin sign, the only other characters that equal ASCII if case is ignored. */
const LIKE_ASCII = ['\u017f', '\u212a']

/** False only if the bytes have no spelling of the text, neither plainly nor in JSON's escapes. */
export type MayHaveText = (bytes: Uint8Array) => boolean

/** The test that a scan returns holds while the records' bytes do not change. It passes bytes from elsewhere. */
export function scannerOf(
  text: string,
  ignoresCase = false,
): (records: readonly LineRecord[]) => MayHaveText {
  // What can be stored as more than one sequence of bytes is left out.
  const uncertain = ignoresCase ? /\P{ASCII}/u : /[\ufffd\p{Surrogate}]/u
  const pieces = spellingsOf(text).map((it) => it.split(uncertain).reduce(longer))
  const charsOf = ignoresCase ? (bytes: Uint8Array) => toChars(bytes).toLowerCase() : toChars
  const signs = [...pieces, ...ESCAPES, ...(ignoresCase ? LIKE_ASCII : [])].map((it) =>
    charsOf(fromText(it)),
  )
  return (records) => {
    const span = spanOf(records)
    return span === null ? () => true : testWithin(span, signs, charsOf)
  }
}

function longer(a: string, b: string): string {
  return b.length > a.length ? b : a
}

/** From the first record's key to the last one's value. Null unless they lie in one buffer. */
function spanOf(records: readonly LineRecord[]): Uint8Array | null {
  const first = records[0]?.key ?? records[0]?.value
  const last = records.at(-1)?.value ?? records.at(-1)?.key
  if (!first || first.buffer !== last?.buffer) return null
  const size = last.byteOffset + last.length - first.byteOffset
  if (size < 0) return null
  return new Uint8Array(first.buffer, first.byteOffset, size)
}

function testWithin(
  span: Uint8Array,
  signs: readonly string[],
  charsOf: (bytes: Uint8Array) => string,
): MayHaveText {
  const { buffer, byteOffset, length } = span
  // All positions are those of the span. `next` is where a sign first stands from `lastStart` on.
  const searches = signs.map((sign) => ({ sign, next: -1 }))
  let window = ''
  let windowStart = 0
  let lastStart = 0
  return (bytes) => {
    const start = bytes.byteOffset - byteOffset
    const end = start + bytes.length
    if (bytes.buffer !== buffer || start < 0 || end > length) return true
    if (start < lastStart || end > windowStart + window.length) {
      window = charsOf(span.subarray(start, Math.max(end, start + WINDOW_BYTES)))
      windowStart = start
      for (const search of searches) search.next = -1
    }
    lastStart = start
    for (const search of searches) {
      if (search.next < start) {
        const found = window.indexOf(search.sign, start - windowStart)
        search.next = windowStart + (found < 0 ? window.length : found)
      }
      if (search.next < end) return true
    }
    return false
  }
}
