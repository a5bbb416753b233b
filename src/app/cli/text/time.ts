/**
 * Parses timestamps. A time without a zone is UTC on every machine, as in Kafka's tools
 * (`Utils.getDateTime`).
 *
 * Kafka counts milliseconds since 1970, but most programs count seconds. Seconds read as
 * milliseconds fall in January 1970, and retention deletes such a record at once. So we refuse a
 * number that makes sense only in another unit, unless the user names the unit.
 */
import { isoTime, parseDuration } from '#foundation/base'
import { InputError } from '#foundation/base/text-files'

export const TIME_UNITS = ['s', 'ms', 'us', 'ns'] as const
export type TimeUnit = (typeof TIME_UNITS)[number]

const IN_MS: Readonly<Record<TimeUnit, number>> = { s: 1000, ms: 1, us: 1e-3, ns: 1e-6 }

/** As seconds: 1973 to 2286. As milliseconds: two to 115 days after the beginning of 1970. */
const SECONDS = { min: 1e8, max: 1e10 }
/** As milliseconds: the year 5138. As microseconds: 1973. */
const MICROSECONDS_MIN = 1e14
const NANOSECONDS_MIN = 1e17

/**
 * Converts a numeric timestamp to milliseconds.
 *
 * @param unit null if the user named none; the value must then be in milliseconds
 * @throws InputError if no unit is named and the value looks like another unit
 */
export function momentOf(value: number, unit: TimeUnit | null): number {
  if (unit !== null) return Math.round(value * IN_MS[unit])
  const found = likelyUnit(value)
  if (found === 'ms') {
    if (Number.isSafeInteger(value)) return value
    throw new InputError(`found ${value}, wanted a whole number of milliseconds`)
  }
  const name = { s: 'seconds', us: 'microseconds', ns: 'nanoseconds' }[found]
  const meant = isoTime(momentOf(value, found))
  throw new InputError(
    `the time ${value} looks like ${name} (${meant}), wanted milliseconds, in which it is ${isoTime(value)}`,
  )
}

function likelyUnit(value: number): TimeUnit {
  if (value >= NANOSECONDS_MIN) return 'ns'
  if (value >= MICROSECONDS_MIN) return 'us'
  return value >= SECONDS.min && value < SECONDS.max ? 's' : 'ms'
}

const ISO =
  /^(\d{4}-\d\d(?:-\d\d)?)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|[+-]\d\d(?::?\d\d)?)?)?$/i

/**
 * Parses `2026-01-31`, `2026-01-31T12:00` or `2026-01-31 12:00:00.5+01:00` into milliseconds.
 * Returns null for other text, and for times before 1970, which Kafka does not support.
 */
export function parseIsoTime(text: string): number | null {
  const [, day, time = '00:00', zone = 'Z'] = ISO.exec(text) ?? []
  // Date.parse takes the 30th of February for the 2nd of March.
  if (day === undefined || !isoTime(Date.parse(day)).startsWith(day)) return null
  const minutes = zone.length === 3 ? ':00' : ''
  const timestampMs = Date.parse(`${day}T${time}${zone.toUpperCase()}${minutes}`)
  return timestampMs >= 0 ? timestampMs : null
}

const DAY_MS = 86_400_000

/** Parses `-1h`, and `today` and `yesterday`, which begin at 00:00 UTC. Returns null for other text. */
export function parseRelativeTime(text: string, nowMs: number): number | null {
  const daysAgo = ['today', 'yesterday'].indexOf(text.toLowerCase())
  if (daysAgo >= 0) return (Math.floor(nowMs / DAY_MS) - daysAgo) * DAY_MS
  const agoMs = text.startsWith('-') ? parseDuration(text.slice(1)) : null
  return agoMs === null ? null : Math.max(nowMs - agoMs, 0)
}

/** The formats of email (RFC 5322) and of the `date` command. */
const WITH_MONTH_AND_ZONE = /\b[a-z]{3} .*(GMT|UTC|[+-]\d{4})\b/i

/**
 * Parses a number, ISO 8601, or a date with an unambiguous month and zone into milliseconds.
 *
 * @throws InputError
 */
export function parseMoment(text: string, unit: TimeUnit | null): number {
  if (/^\d+(\.\d+)?$/.test(text)) return momentOf(Number(text), unit)
  const timestampMs = parseIsoTime(text) ?? Date.parse(WITH_MONTH_AND_ZONE.test(text) ? text : '')
  if (timestampMs >= 0) return timestampMs
  throw new InputError(
    `found '${text}', wanted ISO 8601 such as 2026-01-31T12:00:00+01:00 (without a zone it is UTC), or milliseconds`,
  )
}
