/**
 * A limit and a check that the page and the back end share: how many bytes of a key or value are
 * shown, and whether a retention setting was typed without a unit.
 */

/** The page shows and decodes this much of a key or value. */
export const SHOWN_BYTES_MAX = 300_000

/** Whoever types 7 for a retention does not mean milliseconds, and the mistake deletes records. */
export function lacksUnit(key: string, text: string): boolean {
  return /(^|\.)retention\.(ms|bytes)$/.test(key) && Number(text) > 0
}
