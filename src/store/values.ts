/** A store keeps each value as JSON text, so whoever reads one gets a copy of their own. */
import { lostByJson } from '../base/index.ts'
import { invalid } from './errors.ts'

/**
 * Throws LogError INVALID for what JSON cannot keep.
 *
 * @param action follows "Cannot"
 */
export function checkValue(value: unknown, action: string): void {
  const lost = lostByJson(value)
  if (lost !== null) throw invalid(action, `JSON cannot keep ${lost}`)
}

/** The value's JSON. Throws as {@link checkValue}. */
export function textOf(value: unknown, action: string): string {
  checkValue(value, action)
  return JSON.stringify(value)
}

/** The JSON of a checked value, with each object's fields sorted. */
export function canonicalTextOf(value: unknown): string {
  if (typeof value !== 'object' || value === null) return JSON.stringify(value)
  if (Array.isArray(value)) return `[${value.map(canonicalTextOf).join()}]`
  let text = ''
  for (const key of Object.keys(value).sort()) {
    const child = (value as Record<string, unknown>)[key]
    if (child !== undefined)
      text += `${text && ','}${JSON.stringify(key)}:${canonicalTextOf(child)}`
  }
  return `{${text}}`
}
