/**
 * Translates the patterns that Apache Kafka gives to java.util.regex: those of a node's own settings,
 * and of its scripts. They may use lookaround and backreferences, which RE2 lacks, so they become a
 * RegExp. A RegExp backtracks, so a client's pattern must go to `re2.ts` instead.
 */

/** Completes "wanted …" in a refusal. */
export const JAVA_PATTERN_WANTED =
  'a regular expression that means the same in Java and in JavaScript'

/** Returns null if the pattern is invalid, or if JavaScript would read it differently. */
export function javaRegExp(pattern: string): RegExp | null {
  if (/\[[^\]]*&&|\[\^?\]|\\[pP]\{\w{3}/.test(pattern)) return null
  const source = pattern
    .replace(/^(\^?)\(\?i\)/, '$1')
    .replaceAll(/\\Q(.*?)(?:\\E|$)|\\([^a-zA-Z\d])|(\\[wds])-/gu, (_, ...parts: string[]) => {
      const [quoted, escaped, shorthand = ''] = parts
      return shorthand + literal(quoted ?? escaped ?? '-')
    })
  try {
    // With the flag u, unknown escapes are errors instead of plain letters.
    return new RegExp(source, /^\^?\(\?i\)/.test(pattern) ? 'iu' : 'u')
  } catch (error) {
    if (error instanceof SyntaxError) return null
    throw error
  }
}

/** The same expression for a whole text, as Java's `matches` uses it. */
export function anchored({ source, flags }: RegExp): RegExp {
  return new RegExp(`^(?:${source})$`, flags)
}

function literal(text: string): string {
  return text.replaceAll(/./gsu, (one) => `\\u{${one.codePointAt(0)?.toString(16)}}`)
}
