/**
 * Validates the values, times and topic names that a program passes to a store, and encodes values
 * as JSON. A store keeps each value as JSON text, so each reader gets its own copy.
 */
import { lostByJson } from '#foundation/base'
import { invalid } from './errors.ts'

const TIME_MS_MAX = 8.64e15
/** From 1973 to 9999. Any other number is a duration, or has another unit. */
const LIKELY_TIME_MS = { min: 1e11, end: Date.UTC(10_000, 0) }
const TOPIC_NAME = /^[\w.-]{1,249}$/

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

export function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && Reflect.get(value, Symbol.toStringTag) === 'Uint8Array'
}

export function isDate(value: unknown): value is Date {
  return Object.prototype.toString.call(value) === '[object Date]'
}

/**
 * Whole milliseconds since 1970, and none before the given time. Throws LogError INVALID.
 *
 * @param nowMs allows earlier times if it is early itself, as under fake timers
 */
export function timeOf(value: unknown, action: string, option: string, nowMs = Infinity): number {
  const timeMs = isDate(value) ? Number(value) : value
  if (typeof timeMs !== 'number' || !(Math.abs(timeMs) <= TIME_MS_MAX)) {
    const found = typeof timeMs === 'number' ? timeMs : typeof timeMs
    throw invalid(action, `${option} is ${found}, need a Date or a Unix time in milliseconds`)
  }
  const { min, end } = LIKELY_TIME_MS
  if (timeMs === 0 || (timeMs >= Math.min(min, nowMs / 10) && timeMs < end))
    return Math.ceil(timeMs)
  const mistake =
    timeMs < end
      ? 'An earlier one is usually a duration, which needs the current time added, or counts seconds in place of milliseconds'
      : 'A later one usually counts microseconds in place of milliseconds'
  throw invalid(
    action,
    `${option} is ${timeMs} ms, which is in the year ${new Date(timeMs).getUTCFullYear()}. Allowed are the times from March 1973 to 9999, and 0 for the earliest. ${mistake}`,
  )
}

/** Throws LogError INVALID. */
export function checkTopicName(action: string, topic: unknown): void {
  if (typeof topic !== 'string' || !TOPIC_NAME.test(topic))
    throw invalid(action, `the name of a topic needs 1 to 249 letters, digits, '.', '_' and '-'`)
}
