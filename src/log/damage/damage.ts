/**
 * What is known of damaged bytes in a segment: which they are, and which offsets cannot be read for them. Nothing here is kept on disk: a read or a scrub
 * finds it again, because whatever may have left the page cache is checked before it is served (log/read/read.ts).
 */
import type { LogState } from '../log-state.ts'
import type { Damage } from '../results.ts'
import type { Segment } from '../segments/segment.ts'

/** The damage that holds `offset`; null when there is none known. */
export function damageAt(segment: Segment, offset: number): Damage | null {
  for (const damage of segment.damage) {
    if (damage.offset <= offset && offset < damage.offsetEnd) return damage
  }
  return null
}

/** The first damage that ends behind `position`; null when there is none known. */
export function damageFrom(segment: Segment, position: number): Damage | null {
  for (const damage of segment.damage) if (damage.positionEnd > position) return damage
  return null
}

/** What a survey found takes the place of what was known of the segment. What is new is told to people. */
export function replaceDamage(log: LogState, segment: Segment, found: readonly Damage[]): void {
  const before = segment.damage
  segment.damage = found
  // What is left of a range that was repaired in part is no news.
  const news = found.filter(
    ({ position, positionEnd }) =>
      !before.some((known) => known.position <= position && positionEnd <= known.positionEnd),
  )
  for (const damage of news) reportDamage(log, segment, damage)
  if (news.length > 0) log.env.damaged(log.name)
}

export function reportDamage(log: LogState, segment: Segment, damage: Damage): void {
  const { position, positionEnd, offset, offsetEnd, problem } = damage
  const file = segment.log.path
  log.env.telemetry.log(
    'error',
    'log.damaged',
    `${log.name}: flushed records are damaged: offsets ${offset} to ${offsetEnd - 1}, bytes ${position} to ${positionEnd - 1} of ${file}: ${problem}. They are not served; all before and behind is`,
    { partition: log.name, offset, offsetEnd, file, position, positionEnd },
  )
}
