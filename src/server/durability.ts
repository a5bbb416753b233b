/** Durability reports for the HTTP port. Kafka's protocol has no fields for these figures. */
import type { LogDirDurability, ReplicaDurability } from '../client/http/index.ts'
import type { LogDirStatus } from '../log/index.ts'
import type { Partition } from '../replication/index.ts'
import type { Broker } from './services.ts'

/** @param topics the topics to report, or null for all */
export function* replicaDurability(
  broker: Pick<Broker, 'partitions'>,
  topics: ReadonlySet<string> | null,
): Generator<ReplicaDurability> {
  for (const partition of broker.partitions.active()) {
    if (topics !== null && !topics.has(partition.topic)) continue
    if (partition.isUsable) yield durabilityOf(partition)
  }
}

function durabilityOf(partition: Partition): ReplicaDurability {
  const { topic, index, log, leaderEpoch, highWatermark, leader, policy } = partition
  const { compaction } = log
  return {
    topic,
    partition: index,
    logDir: log.logDir,
    leaderEpoch,
    logStart: log.logStart,
    highWatermark,
    logEnd: log.logEnd,
    durableEnd: log.durableEnd,
    dirtyBytes: log.dirtyBytes,
    flushedAtMs: log.flushedAtMs,
    flushBeforeAck: policy.log.flushBeforeAck,
    leader:
      leader === null ? null : { isr: leader.state.isr.committed, minIsr: leader.state.minIsr },
    ...(compaction === null ? {} : { compaction }),
  }
}

/** The report for one log dir. */
export function logDirDurability(dir: LogDirStatus): LogDirDurability {
  const { path, failure, flushTimes, strays } = dir
  const { count, sumMs, lastAtMs } = flushTimes
  return { path, failure: failure?.message ?? null, flushes: { count, sumMs, lastAtMs }, strays }
}
