/**
 * Computes a log's ackable offset: the offset up to which this replica may acknowledge records, to
 * a producer as the leader, or through its fetch offset as a follower.
 */
import type { LogState } from '../log-state.ts'
import { whenDurable } from './log-flush.ts'

/**
 * Returns the durable end (the offset below which records are fsynced) if the log's
 * configuration demands a flush now. Otherwise returns the offset up to which the log has been
 * written to the page cache.
 */
export function ackableOffsetOf(log: LogState): number {
  return mustFlushBeforeAck(log)
    ? log.offsets.durableEnd
    : log.pageCacheEnd.currentOffset(log.offsets.logEnd)
}

/**
 * Flushes the log, or waits for its queued writes, until the ackable offset reaches the current log
 * end offset. Rejects with LogError.
 */
export function advanceAckableOffset(log: LogState): Promise<void> {
  return mustFlushBeforeAck(log) ? whenDurable(log, log.offsets.logEnd) : whenInPageCache(log)
}

/** Resolves when the queued writes have reached the page cache. Rejects with LogError. */
export function whenInPageCache({ env: { health, writer } }: LogState): Promise<void> {
  return health.awaitOrTakeOffline(writer.whenQueueDrained())
}

function mustFlushBeforeAck({ config, offsets, flushState }: LogState): boolean {
  if (config.flushTransactions && offsets.durableEnd < flushState.transactionalEnd) return true
  return config.flushBeforeAck || offsets.logEnd - offsets.durableEnd >= config.flushMessages
}
