/** What is risky about the records that are there: those that groups cannot read, and those that never grow old. Pure. */
import { isoTime } from '../base/index.ts'
import { outOfRangeText } from '../client/admin/index.ts'
import type { OutOfRange } from '../client/admin/index.ts'
import { partitionName } from '../client/index.ts'
import type { ClusterFacts } from './cluster-facts.ts'
import { findingOf } from './finding.ts'
import type { Finding } from './finding.ts'

export function checkRecords(facts: ClusterFacts): Finding[] {
  return [...lostPlaces(facts), ...fromTheFuture(facts)]
}

function lostPlaces({ groups }: ClusterFacts): Finding[] {
  const evidence = (which: OutOfRange, isEmpty: boolean): string[] =>
    groups
      .filter(({ state }) => (state === 'Empty') === isEmpty)
      .flatMap(({ group, partitions }) =>
        partitions
          .filter(({ outOfRange }) => outOfRange === which)
          .map((it) => `${group}: ${partitionName(it)}, ${outOfRangeText(it) ?? ''}`),
      )
  const behind = {
    check: 'group-below-start',
    problem: 'Records were deleted before these groups read them',
    advice: 'Keep records for longer (retention.ms, retention.bytes), or add consumers',
  }
  return [
    ...findingOf([...evidence('beyond-end', false), ...evidence('beyond-end', true)], {
      check: 'group-beyond-end',
      severity: 'warning',
      problem:
        'These groups have read further than the log goes: it was restored from an older copy, or has lost its end; their consumers go where auto.offset.reset says',
      advice: "Choose where they go on: 'highwater group reset-offsets <group> --to <offset>'",
    }),
    ...findingOf(evidence('below-start', false), { ...behind, severity: 'warning' }),
    // Perhaps nobody reads with these any more.
    ...findingOf(evidence('below-start', true), { ...behind, severity: 'note' }),
  ]
}

/** Clocks differ: by so much a timestamp may be ahead. */
const AHEAD_MS_MAX = 60_000
/** What `message.timestamp.after.max.ms` lets in by default delays retention by no more than that. */
const AHEAD_MS_USUAL = 3_600_000

function fromTheFuture({ newestMs, nowMs }: ClusterFacts): Finding[] {
  const ahead = Array.from(newestMs).filter(([, timeMs]) => timeMs > nowMs + AHEAD_MS_MAX)
  const isLong = ahead.some(([, timeMs]) => timeMs > nowMs + AHEAD_MS_USUAL)
  return findingOf(
    ahead.map(([partition, timeMs]) => `${partition}: ${isoTime(timeMs)}`),
    {
      check: 'records-from-the-future',
      severity: isLong ? 'warning' : 'note',
      problem:
        'These partitions hold records with times to come: retention.ms keeps them, and all behind them, until it has passed since then',
      advice:
        "Remove them when they are no longer needed: 'highwater topic trim', or retention.bytes; mend the producer's clock, and lower message.timestamp.after.max.ms",
    },
  )
}
