/** The start of the year 2000, in seconds. Lower numbers are more likely counters than times. */
const SECONDS_MIN = 946_684_800
const YEAR_MS = 365 * 86_400_000

/** True if a record's timestamp lies in 1970, and would be a plausible time if it counted seconds. */
export function looksLikeSeconds(timestampMs: number, nowMs: number): boolean {
  return timestampMs >= SECONDS_MIN && timestampMs * 1000 <= nowMs + YEAR_MS
}
