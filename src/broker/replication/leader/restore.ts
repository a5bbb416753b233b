/**
 * The leader's side of restoring a topic from a backup. The batches arrive in a series of
 * RestoreAppend requests. The final content of a partition depends only on the point in time to
 * which it is restored, so each replica always holds a prefix of the same bytes. That makes a
 * request idempotent, on any leader: it appends only the batches that the log lacks.
 */
import { errorCodes } from '#kafka/protocol'
import {
  BatchWalker,
  buildEmptyBatch,
  buildEndTransactionMarker,
  wholeBatches,
} from '#kafka/records'
import type { PartitionLog } from '#storage/log'
import type { RestoreAppendRequestData } from '../messages.ts'
import { notEnoughReplicas, handleStorageError } from './append.ts'
import type { AppendOutcome } from './append.ts'
import type { Leader } from './leader.ts'

/**
 * One partition's data in a RestoreAppend request.
 *
 * - `after`: the minimum log end offset that the batches require. If the log is shorter, the
 *   batches of an earlier request were lost.
 * - `ending`: the parameters that finalize the restore. Only the last request has them, and it has
 *   no batches. `start` and `end` are the log start and log end offsets at the restored point in
 *   time. `committing` lists the producer ids whose open transactions must be committed.
 */
export type RestorePartitionData = Omit<
  RestoreAppendRequestData['partitions'][number],
  'partitionIndex'
>
type FinalizeParams = NonNullable<RestorePartitionData['ending']>

/**
 * Appends the request's batches that the log lacks, with acks=all semantics. The outcome's
 * `offsetEnd` is the log end offset.
 */
export function restoreAsLeader(leader: Leader, request: RestorePartitionData): AppendOutcome {
  const { after: logEndMin, ending: finalizeParams } = request
  const { log } = leader.replica
  if (log.logEnd < logEndMin) {
    const reason = `its log end offset is ${log.logEnd}, but these batches require at least ${logEndMin}`
    return restoreError(leader, errorCodes.OUT_OF_ORDER_SEQUENCE_NUMBER, reason)
  }
  if (finalizeParams !== null && !isValidFinalRequest(finalizeParams, request.batches)) {
    return restoreError(leader, errorCodes.INVALID_REQUEST, 'the final request is malformed')
  }
  const batches = finalizeParams === null ? request.batches : buildFinalBatches(log, finalizeParams)
  const skipBytesOrError = bytesAlreadyInLog(batches, log.logEnd)
  if (typeof skipBytesOrError === 'string')
    return restoreError(leader, errorCodes.INVALID_RECORD, skipBytesOrError)
  return appendBackupBatches(leader, batches.subarray(skipBytesOrError))
}

/** Appends batches from the backup. As on a follower, they keep their offsets and leader epochs. */
function appendBackupBatches(leader: Leader, batches: Buffer): AppendOutcome {
  const { replica } = leader
  const { log } = replica
  if (leader.state.isUnderMinIsr) return notEnoughReplicas(leader)
  const baseOffset = log.logEnd
  let problem = validateEpochs(batches, log.latestEpoch, leader.epoch)
  try {
    const result = problem === null ? log.appendFollower(batches) : null
    if (result?.kind === 'refused') problem = result.message
  } catch (error) {
    return handleStorageError(leader, error)
  } finally {
    // Some of the batches may have been appended before the disk became full.
    if (log.isUsable && log.logEnd > baseOffset) leader.onAppend(batches.length)
  }
  if (problem !== null) return restoreError(leader, errorCodes.INVALID_RECORD, problem)
  // The request may be a retry after a failed flush. Nothing was appended then, but this call
  // starts another flush.
  leader.advanceHighWatermark()
  const offsetEnd = log.logEnd
  const isAcked = replica.highWatermark >= offsetEnd
  return { ok: true, baseOffset, offsetEnd, logAppendTimeMs: -1, isAcked }
}

function restoreError({ replica }: Leader, errorCode: number, reason: string): AppendOutcome {
  return { ok: false, errorCode, message: `Cannot restore ${replica.name}: ${reason}` }
}

/**
 * The batches' leader epochs must not decrease, and must be below the current epoch, or replicas
 * could not detect where their logs diverge. Returns an error message, or null.
 */
function validateEpochs(batches: Buffer, latestEpoch: number, currentEpoch: number): string | null {
  for (const { baseOffset, leaderEpoch } of wholeBatches(batches)) {
    // Batches from before Kafka had leader epochs carry -1.
    if (leaderEpoch === -1) continue
    if (leaderEpoch < latestEpoch || leaderEpoch >= currentEpoch) {
      return `the batch at offset ${baseOffset} has leader epoch ${leaderEpoch}, expected ${Math.max(0, latestEpoch)} to ${currentEpoch - 1}`
    }
    latestEpoch = leaderEpoch
  }
  return null
}

function isValidFinalRequest(
  { start, end, timestampMs }: FinalizeParams,
  batches: Buffer,
): boolean {
  const isInRange = [start, end, timestampMs].every((value) => value >= 0 && value < 2 ** 52)
  return isInRange && start <= end && batches.length === 0
}

/**
 * Returns the size of the leading batches that are below `logEnd`, or an error message if the
 * batches are invalid.
 */
function bytesAlreadyInLog(batches: Buffer, logEnd: number): number | string {
  const walker = new BatchWalker({ offsetMin: 0, mayHaveGaps: true })
  let sizeBytes = 0
  while (walker.sizeBytes < batches.length) {
    const position = walker.sizeBytes
    const problem = walker.skip(batches, position, batches.length - position)
    if (problem !== null) return `at byte ${position} ${problem.message}`
    if (walker.offsetEnd <= logEnd) sizeBytes = walker.sizeBytes
  }
  return sizeBytes
}

/**
 * Builds the batches that finish a restore. If the original log end offset is beyond the last
 * restored batch, an empty batch, like those that the log cleaner retains, advances the log to it.
 * A commit or abort marker for each open transaction follows. The markers are ordered by producer
 * id, so a new leader that already has some of them appends exactly the remaining ones.
 */
function buildFinalBatches(log: PartitionLog, params: FinalizeParams): Buffer {
  const { end, committing: producerIdsToCommit, timestampMs, leaderEpoch } = params
  const batches: Buffer[] = []
  if (log.logEnd < end) {
    batches.push(buildEmptyBatch({ baseOffset: end - 1, timestampMs, leaderEpoch }))
  }
  const openTransactions = log
    .activeProducers()
    .filter((producer) => producer.currentTxnStartOffset !== -1)
  let baseOffset = Math.max(log.logEnd, end)
  for (const producer of openTransactions.sort((a, b) => a.producerId - b.producerId)) {
    // Use the lowest coordinator epoch, so that the marker cannot fence the current transaction
    // coordinator.
    const marker = {
      ...producer,
      commit: producerIdsToCommit.includes(producer.producerId),
      coordinatorEpoch: 0,
    }
    batches.push(buildEndTransactionMarker(marker, { baseOffset, timestampMs, leaderEpoch }))
    baseOffset += 1
  }
  return Buffer.concat(batches)
}
