/**
 * Tracks the corrupt ranges of a segment: flushed bytes that fail validation, and the offsets in
 * them. The ranges are kept only in memory. After a restart, a read or the periodic background
 * check finds the corruption again, because bytes that may have left the page cache are validated
 * before they are served (log/read/read.ts).
 */
import type { LogState } from '../log-state.ts'
import type { CorruptRange } from '../results.ts'
import type { Segment } from '../segments/segment.ts'

/** The known corrupt range that contains `offset`, or null. */
export function corruptRangeAt(segment: Segment, offset: number): CorruptRange | null {
  for (const damage of segment.damage) {
    if (damage.offset <= offset && offset < damage.offsetEnd) return damage
  }
  return null
}

/** The first known corrupt range that ends after the file position `position`, or null. */
export function nextCorruptRange(segment: Segment, position: number): CorruptRange | null {
  for (const damage of segment.damage) if (damage.positionEnd > position) return damage
  return null
}

/** True if a known corrupt range contains the file position `position`. */
export function isCorruptAt(segment: Segment, position: number): boolean {
  return (nextCorruptRange(segment, position)?.position ?? Infinity) <= position
}

/**
 * Replaces the segment's known corrupt ranges with those that a scan of the segment has found, and
 * reports the new ones.
 */
export function replaceDamage(
  log: LogState,
  segment: Segment,
  scannedDamage: readonly CorruptRange[],
): void {
  const previousDamage = segment.damage
  segment.damage = scannedDamage
  // A range within a previous one is the remainder of a partial repair, and was reported already.
  const newDamage = scannedDamage.filter(
    ({ position, positionEnd }) =>
      !previousDamage.some((old) => old.position <= position && positionEnd <= old.positionEnd),
  )
  for (const damage of newDamage) reportDamage(log, segment, damage)
  if (newDamage.length > 0) log.env.notifyDamage(log.name)
}

export function reportDamage(log: LogState, segment: Segment, damage: CorruptRange): void {
  const { position, positionEnd, offset, offsetEnd, problem } = damage
  const file = segment.log.path
  log.env.telemetry.log(
    'error',
    'log.damaged',
    `${log.name}: flushed records are corrupt: offsets ${offset} to ${offsetEnd - 1}, bytes ${position} to ${positionEnd - 1} of ${file}: ${problem}. They are not served; all other records are`,
    { partition: log.name, offset, offsetEnd, file, position, positionEnd },
  )
}
