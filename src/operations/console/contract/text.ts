/** Limits and checks on text that both the page and the back end apply. */

/** The page shows and decodes this much of a key or value. */
export const SHOWN_BYTES_MAX = 300_000

/** Whoever types 7 for a retention does not mean milliseconds, and the mistake deletes records. */
export function lacksUnit(key: string, text: string): boolean {
  return /(^|\.)retention\.(ms|bytes)$/.test(key) && Number(text) > 0
}
