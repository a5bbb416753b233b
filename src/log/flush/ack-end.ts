/** The one rule for how far a replica may acknowledge its log, to a producer or to its leader. */
import type { LogState } from '../log-state.ts'

/** The durable end while the configuration demands a flush; otherwise the page cache counts. */
export function ackEndOf(log: LogState): number {
  return mustFlush(log) ? log.durableEnd : log.writtenEnd.of(log.logEnd)
}

/** Does what it takes to bring the ack end to the current log end. Rejects with LogError. */
export function advanceAckEnd(log: LogState): Promise<void> {
  const { health, writer } = log.env
  return mustFlush(log) ? log.commits.whenDurable(log.logEnd) : health.synced(writer.written())
}

function mustFlush({ config, logEnd, durableEnd }: LogState): boolean {
  return config.flushBeforeAck || logEnd - durableEnd >= config.flushMessages
}
