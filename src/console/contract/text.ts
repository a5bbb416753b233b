/** How stored text differs from the text on the screen. The page shows by these rules, and both sides search by them. Pure. */

/** The page shows and decodes this much of a key or value. */
export const SHOWN_BYTES_MAX = 300_000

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

/** What a text that was copied from the screen may be in a record: the page indents JSON, and escapes control characters. */
export function spellingsOf(search: string): string[] {
  const unescaped = search.replaceAll(/\\u([\da-f]{4})/g, (_, digits: string) =>
    String.fromCharCode(Number.parseInt(digits, 16)),
  )
  return [...new Set([search, search.replaceAll('": ', '":'), unescaped])]
}
