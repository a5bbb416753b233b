/** Formats sizes and times for messages that people read. */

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
