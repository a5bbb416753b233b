export interface LagSum {
  /** The sum over the partitions whose lag is known; null if there is none. */
  readonly lag: number | null
  /** How many partitions the sum leaves out although they may hold unread records. */
  readonly unknownLags: number
}

/** One word for a group's lag: `7`, `7+` for at least 7, `unknown`, or `-` if it reads nothing. */
export function lagText({ lag, unknownLags }: LagSum): string {
  if (unknownLags === 0) return String(lag ?? '-')
  return lag === null ? 'unknown' : `${lag}+`
}
