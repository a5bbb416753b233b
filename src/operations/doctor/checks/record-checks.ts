/**
 * Checks on stored records: records that are not flushed, that groups have missed, that belong to
 * hanging transactions, or that have wrong timestamps. Pure.
 */
import { isoTime, partitionName } from '#foundation/base'
import { outOfRangeText } from '#client/admin'
import type { OutOfRange } from '#client/admin'
import { sumOf } from '../exposure.ts'
import type { ClusterFacts } from '../facts/cluster-facts.ts'
import { findingOf } from './finding.ts'
import type { Finding } from './finding.ts'

export function checkRecords(facts: ClusterFacts): Finding[] {
  return [
    ...onNoDisk(facts),
    ...lostPlaces(facts),
    ...hangingTransactions(facts),
    ...fromTheFuture(facts),
  ]
}

/** Only a note: every busy cluster with Kafka's defaults has such records. */
function onNoDisk({ exposure }: ClusterFacts): Finding[] {
  const exposed = exposure.filter((it) => it.onNoDisk > 0)
  const total = sumOf(exposed).onNoDisk
  return findingOf(
    total === 0
      ? []
      : [
          `${total} records in ${exposed.length} partitions; 'highwater cluster exposure' lists them`,
        ],
    {
      check: 'records-on-no-disk',
      severity: 'note',
      problem:
        'Committed records are on no disk yet: a power cut of all their replicas would lose them',
      advice: "Flush them now with 'highwater cluster flush'; flush.before.ack=true prevents it",
    },
  )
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
    // A group without members may no longer be in use.
    ...findingOf(evidence('below-start', true), { ...behind, severity: 'note' }),
  ]
}

function hangingTransactions({ hanging }: ClusterFacts): Finding[] {
  const evidence = hanging.map((it) => {
    const owner =
      it.transactionalId === null
        ? 'which no coordinator knows'
        : `transactional id ${JSON.stringify(it.transactionalId)}`
    return `${partitionName(it)} from offset ${it.startOffset}: producer ${it.producerId}, ${owner}`
  })
  return findingOf(evidence, {
    check: 'hanging-transactions',
    severity: 'critical',
    problem:
      'No coordinator will end these transactions: read_committed consumers and compaction cannot get past them',
    advice:
      "Abort each with 'highwater txn abort --topic <topic> --partition <number> --start-offset <offset>'",
  })
}

/** A timestamp may be this far ahead, because clocks differ. */
const AHEAD_MS_MAX = 60_000
/** The default of `message.timestamp.after.max.ms`. Up to this, retention is delayed only a little. */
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
        "Remove them when they are no longer needed: 'highwater topic trim', or retention.bytes; fix the producer's clock, and lower message.timestamp.after.max.ms",
    },
  )
}
