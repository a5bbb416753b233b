/**
 * Moments as people write them. A time without a zone is UTC on every machine, as in Kafka's tools (`Utils.getDateTime`).
 *
 * Kafka counts milliseconds since 1970. Most other programs count seconds: read as milliseconds they lie in January 1970, and retention deletes
 * such a record at once. So a number is refused that makes sense only in another unit, unless its unit is named.
 */
import { isoTime } from '../../base/index.ts'
import { InputError } from './input-error.ts'

export const TIME_UNITS = ['s', 'ms', 'us', 'ns'] as const
export type TimeUnit = (typeof TIME_UNITS)[number]

const IN_MS: Readonly<Record<TimeUnit, number>> = { s: 1000, ms: 1, us: 1e-3, ns: 1e-6 }

/** As seconds: 1973 to 2286. As milliseconds: two to 115 days after the beginning of 1970. */
const SECONDS = { min: 1e8, max: 1e10 }
/** As milliseconds: the year 5138. As microseconds: 1973. */
const MICROSECONDS_MIN = 1e14
const NANOSECONDS_MIN = 1e17

/**
 * Milliseconds of a number that stands for a moment.
 *
 * @param unit null: nobody has named it, so it must be milliseconds
 * @throws InputError when it looks like another unit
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

/** Milliseconds of `2026-01-31`, `2026-01-31T12:00`, `2026-01-31 12:00:00.5+01:00`; null for anything else, also before 1970, where Kafka has no times. */
export function parseIsoTime(text: string): number | null {
  const [, day, time = '00:00', zone = 'Z'] = ISO.exec(text) ?? []
  // Date.parse takes the 30th of February for the 2nd of March.
  if (day === undefined || !isoTime(Date.parse(day)).startsWith(day)) return null
  const minutes = zone.length === 3 ? ':00' : ''
  const timestampMs = Date.parse(`${day}T${time}${zone.toUpperCase()}${minutes}`)
  return timestampMs >= 0 ? timestampMs : null
}

/** What mails (RFC 5322) and the command `date` write. */
const WITH_MONTH_AND_ZONE = /\b[a-z]{3} .*(GMT|UTC|[+-]\d{4})\b/i

/**
 * Milliseconds of a moment that stands alone: a number, ISO 8601, or a form in which neither the month nor the zone can be mistaken.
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
