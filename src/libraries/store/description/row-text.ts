/** Quotes row keys and shortens texts, for display by the command line and the console. */

const PLAIN_KEY = /^(?!-$)[^\s"\\\p{C}]+$/u

/** Quotes a key that is empty, or has spaces or special characters. So no two keys look the same. */
export function keyText(key: string): string {
  return PLAIN_KEY.test(key) ? key : JSON.stringify(key)
}

/** At most `length` code units, and no half of a character. */
export function startOf(text: string, length: number): string {
  return text.length > length ? text.slice(0, length).replace(/\p{Surrogate}$/u, '') : text
}
