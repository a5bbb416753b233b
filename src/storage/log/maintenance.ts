/**
 * The background operations on an open log: retention, compaction, the scrub (a periodic check for
 * corruption), saving a copy of records in a `…-stray` directory (which the node keeps but never
 * serves), and closing. `partition-log.ts` has the operations that serve requests.
 *
 * If the log is paused for a move to another log dir, work that changes files waits until the log
 * resumes. Closing takes the log's exclusive lock. Functions reject with LogError.
 */
import { compact } from './compaction/round.ts'
import type { CompactionRoundOptions, CompactionRoundResult } from './compaction/round.ts'
import { scrubLog } from './damage/check-segment.ts'
import { LogError } from './errors.ts'
import { retryWithoutDescriptors } from './flush/descriptor-retry.ts'
import { persistRecoveryPoint, flushForClose } from './flush/log-flush.ts'
import { closedError, unusableError } from './log-state.ts'
import type { LogState } from './log-state.ts'
import type { PartitionLog } from './partition-log.ts'
import { QuarantineDir } from './recovery/quarantine-dir.ts'
import type { Segment } from './segments/segment.ts'
import { deleteExpiredSegments } from './write/retention.ts'

/**
 * Applies `retention.ms` and `retention.bytes`. Returns how many segments were deleted.
 *
 * @param clockJumpMs how much of `nowMs` comes from forward jumps of the wall clock
 *   (retention-clock.ts)
 */
export async function applyRetention(
  log: PartitionLog,
  nowMs: number,
  clockJumpMs = 0,
): Promise<number> {
  return log.whenUnpaused((state) => {
    state.config = log.config
    return deleteExpiredSegments(state, { nowMs, clockJumpMs })
  })
}

/** Compacts the log once. Also rejects with RecordsError. */
export async function runCompaction(
  log: PartitionLog,
  options: CompactionRoundOptions,
): Promise<CompactionRoundResult> {
  return log.whenUnpaused((state) => compact(state, options))
}

/**
 * Validates the whole log, awaiting `throttle` before each read. Returns a message for each wrong
 * index that it rebuilt.
 */
export async function scrub(
  log: PartitionLog,
  throttle: (sizeBytes: number) => Promise<void>,
): Promise<string[]> {
  return log.whenUnpaused((state) => scrubLog(state, throttle))
}

/**
 * Makes the records below `offset` durable, and checkpoints the recovery point, so that recovery
 * never truncates them.
 */
export function checkpointRecoveryPoint(log: PartitionLog, offset: number): Promise<void> {
  return log.whenUnpaused((state) => persistRecoveryPoint(state, offset))
}

/** Copies the valid batches from `offset` on into a `…-stray` directory, and returns its path. */
export function copyToQuarantineDir(log: PartitionLog, offset: number): Promise<string> {
  const { state, logStart } = log
  const from = Math.max(offset, logStart)
  return state.env.health.withErrorHandling(() =>
    new QuarantineDir(state).copyBatches(from, batchesFrom(log, from)),
  )
}

async function* batchesFrom(log: PartitionLog, from: number): AsyncGenerator<Buffer> {
  for (let offset = from; offset < log.logEnd;) {
    const options = { maxBytes: 1024 * 1024, offsetEndMax: log.logEnd, minOneBatch: true }
    const result = await log.read(offset, options)
    if (result.kind === 'batches') yield result.buffer
    const corruptRange = log.damage.find(
      (range) => range.offset <= offset && offset < range.offsetEnd,
    )
    const next =
      result.kind === 'batches' ? result.offsetEnd : (corruptRange?.offsetEnd ?? log.logStart)
    if (next <= offset) return
    offset = next
  }
}

/** Rejects all callers that wait for a flush of the log. */
export function rejectFlushWaiters(log: LogState, error: LogError): void {
  log.env.commitQueue.rejectFrom(log, -1, error)
}

/** Flushes the log and leaves its files as Kafka does at a clean shutdown. */
export async function closeLog({ state: log }: PartitionLog): Promise<void> {
  if (log.phase !== 'open') return
  log.phase = 'closing'
  await log.lock.run('exclusive', async () => {
    try {
      if (log.env.health.failure === null) await flushForClose(log)
    } finally {
      closeFiles(log)
    }
  })
}

/**
 * Closes a log that is deleted or becomes a stray. Resolves when nothing touches its directory any
 * more. Rejects with LogError if the log dir is offline.
 */
export async function closeLogWithoutFlush({ state: log }: PartitionLog): Promise<void> {
  const { journal, health, writer } = log.env
  log.phase = 'closed'
  rejectFlushWaiters(log, closedError(log.name))
  await log.lock.run('exclusive', async () => {
    if (health.failure === null && log.segments.some(dependsOnJournal))
      await syncJournaledSegments(log)
    journal?.forget(log)
    closeFiles(log)
    return health.awaitOrTakeOffline(writer.whenQueueDrained())
  })
}

/**
 * Fsyncs the segments that depend on the commit journal, before the journal frees their bytes: a
 * power loss can undo a deletion, and a stray can become a replica again.
 *
 * Waits for a free file descriptor. If none comes back, takes the log dir offline, as a queued write
 * does. The journal then stays unchanged, and the next startup replays it.
 */
async function syncJournaledSegments({ env, segments }: LogState): Promise<void> {
  const sync = (): Promise<void> =>
    env.health.awaitAllOrTakeOffline(segments.filter(dependsOnJournal).map((it) => it.sync()))
  try {
    await retryWithoutDescriptors(env, sync)
  } catch (error) {
    if (!(error instanceof LogError)) throw error
    env.health.takeOffline(error)
  }
}

function dependsOnJournal({ durability }: Segment): boolean {
  return durability.journaledBytes > durability.syncedBytes
}

function closeFiles(log: LogState): void {
  log.phase = 'closed'
  rejectFlushWaiters(log, unusableError(log))
  for (const segment of log.segments) segment.close()
}
