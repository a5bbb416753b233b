/** Formats sizes, times and lists for messages that people read. */

const BINARY = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB']
const STEP = 1024

/** `512 B`, `1.5 KiB`, `20 GiB`: three digits are enough for people. */
export function formatSize(sizeBytes: number): string {
  let value = sizeBytes
  let unit = 0
  // What would be rounded up to 1024 is one of the next unit.
  while (value >= STEP - 0.5 && unit < BINARY.length - 1) {
    value /= STEP
    unit += 1
  }
  const digits = unit === 0 || value >= 99.95 ? 0 : 1
  return `${value.toFixed(digits).replace(/\.0$/, '')} ${BINARY[unit]}`
}

/** ISO 8601 in UTC; empty for -1, which stands for no time; the bare number for a moment that no calendar has. */
export function isoTime(timestampMs: number): string {
  if (timestampMs < 0) return ''
  const date = new Date(timestampMs)
  return Number.isNaN(date.getTime()) ? String(timestampMs) : date.toISOString()
}

const SECOND_MS = 1_000
const MINUTE_MS = 60 * SECOND_MS
const HOUR_MS = 60 * MINUTE_MS
const DAY_MS = 24 * HOUR_MS
/** A larger unit is used once the duration reaches this many of it. */
const FEW = 2

/** Formats an age in a suitable unit: `0.2 s`, `90 s`, `5 min`, `30 h`, `7 days`. */
export function formatAgo(durationMs: number): string {
  if (durationMs < 10 * SECOND_MS) return `${(durationMs / SECOND_MS).toFixed(1)} s`
  if (durationMs < FEW * MINUTE_MS) return `${Math.floor(durationMs / SECOND_MS)} s`
  if (durationMs < FEW * HOUR_MS) return `${Math.floor(durationMs / MINUTE_MS)} min`
  if (durationMs < FEW * DAY_MS) return `${Math.floor(durationMs / HOUR_MS)} h`
  return `${Math.floor(durationMs / DAY_MS)} days`
}

/** `1 record`, `2 records` */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}

const NAMED_MAX = 5

/** `a, b, c, d, e and 7 more`: keeps a message short however many items there are. */
export function someOf(items: ReadonlyArray<string | number>, separator = ', '): string {
  const rest = items.length > NAMED_MAX ? ` and ${items.length - NAMED_MAX} more` : ''
  return items.slice(0, NAMED_MAX).join(separator) + rest
}
