/**
 * Parses offsets on the command line:
 *
 *     start  end  42  -10 (the last ten)  +10 (past the first ten)
 *     @<time> (the first record at or after; UTC unless it names a zone)  -1h (an hour ago)
 *     today  yesterday (from 00:00 UTC)
 *     from..to   from..   ..to     `to` is not included
 */
import type { OffsetRange, OffsetSpec } from '#client/offsets'
import { UsageError } from '../failure.ts'
import { momentOf, parseIsoTime, parseRelativeTime } from './time.ts'

const NAMES: ReadonlyMap<string, OffsetSpec> = new Map([
  ['start', { kind: 'start' }],
  ['beginning', { kind: 'start' }],
  ['earliest', { kind: 'start' }],
  ['end', { kind: 'end' }],
  ['latest', { kind: 'end' }],
])

export const OFFSET_HELP =
  'start, end, a number, -N (the last N records), +N (after the first N), @time (ISO, UTC without a zone, or ms), -1h (an hour ago), today, yesterday'

/** @param nowMs wall clock, for times like `-1h`. Throws UsageError. */
export function parseOffsetSpec(text: string, nowMs: number): OffsetSpec {
  const trimmed = text.trim()
  const named = NAMES.get(trimmed)
  if (named !== undefined) return named
  const number = /^([+-]?)(\d{1,15})$/.exec(trimmed)
  if (number !== null) {
    const value = Number(number[2])
    if (number[1] === '-') return { kind: 'beforeEnd', count: value }
    if (number[1] === '+') return { kind: 'afterStart', count: value }
    return { kind: 'offset', offset: value }
  }
  const timestampMs = parseTime(trimmed, nowMs)
  if (timestampMs === null) {
    throw new UsageError(`Cannot read the offset '${text}': allowed are ${OFFSET_HELP}`)
  }
  return { kind: 'time', timestampMs }
}

/** A time as in an offset, with or without its `@`. Throws UsageError. */
export function parseTimeFlag(text: string, nowMs: number): number {
  const timestampMs = parseTime(`@${text.trim().replace(/^@/, '')}`, nowMs)
  if (timestampMs !== null) return timestampMs
  throw new UsageError(
    `Cannot read the time '${text}': allowed are ISO such as 2026-01-31T12:00+01:00 (UTC without a zone), ms, -1h (an hour ago), today and yesterday`,
  )
}

/** `@ms`, `@ISO date`, and a relative time with or without `@`. */
function parseTime(text: string, nowMs: number): number | null {
  const body = text.startsWith('@') ? text.slice(1) : text
  const relativeMs = parseRelativeTime(body, nowMs)
  if (relativeMs !== null || body === text) return relativeMs
  return /^\d{1,19}$/.test(body) ? momentOfOffset(body) : parseIsoTime(body)
}

function momentOfOffset(digits: string): number {
  try {
    return momentOf(Number(digits), null)
  } catch (error) {
    throw new UsageError(`Cannot read the offset '@${digits}': ${(error as Error).message}`)
  }
}

/** Parses an offset or a range; see the top of this file. Throws UsageError. */
export function parseOffsetRange(text: string, nowMs: number): OffsetRange {
  const dots = text.indexOf('..')
  if (dots < 0) return { from: parseOffsetSpec(text, nowMs), to: null }
  const from = text.slice(0, dots)
  const to = text.slice(dots + 2)
  return {
    from: from === '' ? { kind: 'start' } : parseOffsetSpec(from, nowMs),
    to: to === '' ? null : parseOffsetSpec(to, nowMs),
  }
}
