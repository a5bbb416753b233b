/** Quotes parts of a user's schema in messages, which must stay short whatever it contains. */
import { printJson } from '../json-text.ts'
import type { Json } from '../json-text.ts'

const LENGTH_MAX = 200

export function shortened(text: string): string {
  if (text.length <= LENGTH_MAX) return text
  return `${text.slice(0, LENGTH_MAX / 2)}…${text.slice(-LENGTH_MAX / 2)}`.toWellFormed()
}

export function excerpt(value: Json): string {
  return shortened(printJson(value))
}
