/** The one rule for how far a replica may acknowledge its log, to a producer or to its leader. */
import type { LogState } from '../log-state.ts'
import { whenDurable } from './log-flush.ts'

/**
 * Returns the durable end if the configuration demands a flush now. Otherwise returns the offset up
 * to which the log is in the page cache.
 */
export function ackableOffsetOf(log: LogState): number {
  return mustFlushBeforeAck(log)
    ? log.ends.durableEnd
    : log.pageCacheEnd.currentOffset(log.ends.logEnd)
}

/** Flushes or writes until the ackable offset reaches the current log end. Rejects with LogError. */
export function advanceAckableOffset(log: LogState): Promise<void> {
  const { health, writer } = log.env
  return mustFlushBeforeAck(log)
    ? whenDurable(log, log.ends.logEnd)
    : health.awaitOrFailDir(writer.whenWritten())
}

function mustFlushBeforeAck({ config, ends }: LogState): boolean {
  return config.flushBeforeAck || ends.logEnd - ends.durableEnd >= config.flushMessages
}
