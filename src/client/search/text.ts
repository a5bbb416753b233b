/**
 * Matches literal text and hex bytes for a record search. Every regular expression here is made of
 * literal text, so none backtracks. Pure.
 */

/** What a text that was copied from the screen may be in a record: the page indents JSON, and escapes control characters. */
export function spellingsOf(search: string): string[] {
  const unescaped = search.replaceAll(/\\u([\da-f]{4})/g, (_, digits: string) =>
    String.fromCharCode(Number.parseInt(digits, 16)),
  )
  return [...new Set([search, search.replaceAll('": ', '":'), unescaped])]
}

function literal(text: string): string {
  return text.replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&')
}

/** Finds any spelling of the text. Its one group is what it found. */
export function finderOf(text: string, ignoresCase = false): RegExp {
  return new RegExp(`(${spellingsOf(text).map(literal).join('|')})`, ignoresCase ? 'iu' : '')
}

/** Tells whether a text is the wanted one, whole. */
export function equalTo(wanted: string, ignoresCase = false): (text: string) => boolean {
  if (!ignoresCase) return (text) => text === wanted
  const pattern = new RegExp(`^${literal(wanted)}$`, 'iu')
  return (text) => pattern.test(text)
}

/** The bytes of hex as the page shows it, `00 ff`. Null for other text. */
export function parseShownHex(text: string): number[] | null {
  if (!/^[\da-f]{2}( [\da-f]{2})*$/.test(text)) return null
  return text.split(' ').map((pair) => Number.parseInt(pair, 16))
}

export function hasBytes(bytes: Uint8Array, wanted: readonly number[]): boolean {
  const first = wanted[0] ?? 0
  for (let at = bytes.indexOf(first); at >= 0; at = bytes.indexOf(first, at + 1)) {
    if (wanted.every((byte, index) => bytes[at + index] === byte)) return true
  }
  return false
}
