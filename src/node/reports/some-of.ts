const SHOWN = 5

/** The first few names for a log line, which must stay short with thousands of partitions. */
export function someOf(names: readonly string[]): string {
  return names.slice(0, SHOWN).join(', ') + (names.length > SHOWN ? ', ...' : '')
}
