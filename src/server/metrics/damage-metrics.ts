/** Metrics about damaged records, their repair, and about the scrub that looks for them. */
import type { Sample } from '../../io/index.ts'
import type { PartitionLog } from '../../log/index.ts'
import type { Broker } from '../services.ts'

type Damage = PartitionLog['damage'][number]

/** Registers them all. Call once. */
export function registerDamageMetrics(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  const perDamagedLog = (
    name: string,
    help: string,
    value: (damage: readonly Damage[]) => number,
  ): void => {
    metrics.register({ name, help, kind: 'gauge', collect: () => damaged(broker, value) })
  }
  perDamagedLog(
    'highwater_log_damaged_ranges',
    'Stretches of a log that are damaged and not served; no sample for a log without any',
    (damage) => damage.length,
  )
  perDamagedLog('highwater_log_damaged_bytes', 'Bytes in them', (damage) =>
    sum(damage.map(({ position, positionEnd }) => positionEnd - position)),
  )
  perDamagedLog('highwater_log_damaged_offsets', 'Offsets that cannot be read for them', (damage) =>
    sum(damage.map(({ offset, offsetEnd }) => offsetEnd - offset)),
  )
  const counter = (name: string, help: string, value: () => number): void => {
    metrics.register({ name, help, kind: 'counter', collect: () => [{ value: value() }] })
  }
  counter(
    'highwater_log_repaired_ranges_total',
    'Damaged stretches that were repaired with what another replica has',
    () => broker.partitions.repairCounts.ranges,
  )
  counter(
    'highwater_log_repaired_bytes_total',
    'Bytes in them',
    () => broker.partitions.repairCounts.bytes,
  )
  counter(
    'highwater_log_repair_failures_total',
    'Attempts after which a damaged stretch was still there',
    () => broker.partitions.repairCounts.failed,
  )
  counter(
    'highwater_log_scrub_bytes_total',
    'Bytes that the scrub has read',
    () => broker.logs.scrub.bytes,
  )
  counter(
    'highwater_log_scrub_passes_total',
    'Times that the scrub has read all logs',
    () => broker.logs.scrub.passes,
  )
  counter(
    'highwater_log_scrub_indexes_rebuilt_total',
    'Indexes that the scrub found untrue, and made anew',
    () => broker.logs.scrub.indexesRebuilt,
  )
}

function* damaged(broker: Broker, value: (damage: readonly Damage[]) => number): Iterable<Sample> {
  for (const { topic, partition, damage } of broker.logs.opened()) {
    if (damage.length === 0) continue
    yield { labels: { topic, partition: String(partition) }, value: value(damage) }
  }
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0)
}
