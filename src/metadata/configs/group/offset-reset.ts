/** The values of `share.auto.offset.reset`: where a share group begins in a partition that is new to it. */

export type OffsetReset =
  | { readonly to: 'earliest' | 'latest' }
  /** At the first record that is at most this old. */
  | { readonly to: 'by_duration'; readonly durationMs: number }

/** An ISO 8601 duration of days, hours, minutes and seconds, as `java.time.Duration.parse` reads it. */
const DURATION =
  /^\+?P(?!$)(?:(\d{1,9})D)?(?:T(?!$)(?:(\d{1,9})H)?(?:(\d{1,9})M)?(?:(\d{1,12}(?:[.,]\d{0,9})?)S)?)?$/i
const BY_DURATION = 'by_duration:'
const UNITS_MS = [86_400_000, 3_600_000, 60_000, 1000]

/** Returns null if the text is no such value. */
export function parseOffsetReset(text: string): OffsetReset | null {
  if (text === 'earliest' || text === 'latest') return { to: text }
  const match = text.startsWith(BY_DURATION) ? DURATION.exec(text.slice(BY_DURATION.length)) : null
  if (match === null) return null
  const amounts = UNITS_MS.map((ms, at) => ms * Number(match[at + 1]?.replace(',', '.') ?? 0))
  return { to: 'by_duration', durationMs: Math.round(amounts.reduce((sum, ms) => sum + ms)) }
}
