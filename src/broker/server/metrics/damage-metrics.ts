/**
 * Metrics of corrupt ("damaged") ranges in logs, of their repair from other replicas, and of the
 * scrub, the periodic background read that detects corruption.
 */
import type { Samples } from '#foundation/io'
import type { PartitionLog } from '#storage/log'
import type { Broker } from '../services.ts'
import { samplesByOpenLog } from './collecting.ts'

type DamagedRange = PartitionLog['damage'][number]

/** Registers the corruption, repair and scrub metrics. Call once. */
export function registerDamageMetrics(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  metrics.register({
    name: 'highwater_log_damaged_ranges',
    help: 'Corrupt (damaged) ranges of a log, which are not served; no sample for a log without any',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () => byDamagedLog(broker, (damage) => damage.length),
  })
  metrics.register({
    name: 'highwater_log_damaged_bytes',
    help: 'Bytes in the corrupt ranges of a log',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () =>
      byDamagedLog(broker, (damage) =>
        sum(damage.map(({ position, positionEnd }) => positionEnd - position)),
      ),
  })
  metrics.register({
    name: 'highwater_log_damaged_offsets',
    help: 'Offsets that cannot be read because they lie in corrupt ranges',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () =>
      byDamagedLog(broker, (damage) =>
        sum(damage.map(({ offset, offsetEnd }) => offsetEnd - offset)),
      ),
  })
  registerRepair(broker)
  registerScrub(broker)
}

function registerRepair(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  metrics.register({
    name: 'highwater_log_repaired_ranges_total',
    help: 'Corrupt ranges that were repaired from another replica',
    kind: 'counter',
    collect: () => [{ value: broker.partitions.repairCounts.ranges }],
  })
  metrics.register({
    name: 'highwater_log_repaired_bytes_total',
    help: 'Bytes in the repaired ranges',
    kind: 'counter',
    collect: () => [{ value: broker.partitions.repairCounts.bytes }],
  })
  metrics.register({
    name: 'highwater_log_repair_failures_total',
    help: 'Attempts to repair a corrupt range that failed',
    kind: 'counter',
    collect: () => [{ value: broker.partitions.repairCounts.failed }],
  })
}

function registerScrub(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  metrics.register({
    name: 'highwater_log_scrub_bytes_total',
    help: 'Bytes read by the scrub, the background check for corruption',
    kind: 'counter',
    collect: () => [{ value: broker.logs.scrubStatus.bytes }],
  })
  metrics.register({
    name: 'highwater_log_scrub_passes_total',
    help: 'Completed passes of the scrub over all logs',
    kind: 'counter',
    collect: () => [{ value: broker.logs.scrubStatus.passes }],
  })
  metrics.register({
    name: 'highwater_log_scrub_indexes_rebuilt_total',
    help: 'Corrupt indexes that the scrub found and rebuilt',
    kind: 'counter',
    collect: () => [{ value: broker.logs.scrubStatus.indexesRebuilt }],
  })
}

function byDamagedLog(
  broker: Broker,
  valueOf: (damage: readonly DamagedRange[]) => number,
): Samples {
  return samplesByOpenLog(broker, ({ damage }) => (damage.length === 0 ? null : valueOf(damage)))
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0)
}
