/** The one reading of a number that a user has typed. Null unless it is only digits, and exact. */
export function wholeNumber(text: string): number | null {
  return /^\s*\d+\s*$/.test(text) && Number.isSafeInteger(Number(text)) ? Number(text) : null
}

/** Null for a whole number, and for an empty field. */
export function whyNoNumber(text: string): string | null {
  if (text === '' || wholeNumber(text) !== null) return null
  return `Cannot use "${text}": wanted a whole number in digits, such as 1000`
}
