/**
 * Decodes text files in UTF-8, or in UTF-16 with a byte order mark, which PowerShell's `>` and
 * "Unicode" in Windows' Save dialogs write. Does no I/O, so the console's page uses it too.
 */

export interface Saved {
  readonly encoding: 'utf-8' | 'utf-16le' | 'utf-16be' | 'utf-32'
  /** The size of the byte order mark. */
  readonly markBytes: number
}

const MARKS: ReadonlyArray<readonly [mark: readonly number[], encoding: Saved['encoding']]> = [
  [[0xef, 0xbb, 0xbf], 'utf-8'],
  // Before UTF-16, whose mark is the beginning of this one.
  [[0xff, 0xfe, 0, 0], 'utf-32'],
  [[0, 0, 0xfe, 0xff], 'utf-32'],
  [[0xff, 0xfe], 'utf-16le'],
  [[0xfe, 0xff], 'utf-16be'],
]

const PLAIN: Saved = { encoding: 'utf-8', markBytes: 0 }

/** What a zero byte in a text usually means. */
export const UNMARKED_UTF16 = 'as UTF-16 without a byte order mark does: save it as UTF-8'

/** The text without its mark. What is no character becomes U+FFFD. Throws for a zero byte. */
export function textOfFile(bytes: Uint8Array): string {
  const text = decodeByMark(bytes)
  if (text.includes('\0')) throw new Error(`the file holds a zero byte, ${UNMARKED_UTF16}`)
  return text
}

/** Like {@link textOfFile}, for a file that may be binary. */
export function decodeByMark(bytes: Uint8Array): string {
  const { encoding } = savedAs(bytes)
  return new TextDecoder(encoding === 'utf-32' ? 'utf-8' : encoding).decode(bytes)
}

export function savedAs(bytes: Uint8Array): Saved {
  const [first = 1] = bytes
  // No byte order mark starts with this byte.
  if (first !== 0 && first < 0xef) return PLAIN
  for (const [mark, encoding] of MARKS) {
    if (mark.every((byte, at) => bytes[at] === byte)) return { encoding, markBytes: mark.length }
  }
  return PLAIN
}

/** The beginning of a byte order mark, but not all of it. */
export function isPartOfMark(bytes: Uint8Array): boolean {
  return MARKS.some(
    ([mark]) => bytes.length < mark.length && bytes.every((it, at) => it === mark[at]),
  )
}
