/**
 * The leader's side of a restore. The final content of a partition depends only on the backup's
 * restore point, so each replica always has a prefix of the same bytes. That makes a step safe to
 * repeat, at any leader: it appends only what the log lacks.
 */
import type { PartitionLog } from '../../log/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import {
  BatchWalker,
  buildEmptyBatch,
  buildEndTransactionMarker,
  wholeBatches,
} from '../../records/index.ts'
import type { RestoreAppendRequestData } from '../messages.ts'
import { notEnoughReplicas, handleStorageError } from './append.ts'
import type { AppendOutcome } from './append.ts'
import type { Leader } from './leader.ts'

/** What one RestoreAppend request brings for one partition. */
export type RestoreStep = Omit<RestoreAppendRequestData['partitions'][number], 'partitionIndex'>
type RestoreEnding = NonNullable<RestoreStep['ending']>

/** Appends what the log lacks of the step, as for acks=all. The outcome's `offsetEnd` is the log end. */
export function restoreAsLeader(leader: Leader, step: RestoreStep): AppendOutcome {
  const { log } = leader.replica
  if (log.logEnd < step.after) {
    const reason = `it ends at offset ${log.logEnd}, and these batches follow ${step.after}`
    return restoreError(leader, errorCodes.OUT_OF_ORDER_SEQUENCE_NUMBER, reason)
  }
  if (step.ending !== null && !isValidEnding(step.ending, step.batches)) {
    return restoreError(leader, errorCodes.INVALID_REQUEST, 'the last step is malformed')
  }
  const batches = step.ending === null ? step.batches : buildFinalBatches(log, step.ending)
  const skipBytesOrError = bytesAlreadyInLog(batches, log.logEnd)
  if (typeof skipBytesOrError === 'string')
    return restoreError(leader, errorCodes.INVALID_RECORD, skipBytesOrError)
  return appendArchived(leader, batches.subarray(skipBytesOrError))
}

/** The batches keep their offsets and leader epochs. */
function appendArchived(leader: Leader, batches: Buffer): AppendOutcome {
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
    // A full disk may have taken some of the batches.
    if (log.isUsable && log.logEnd > baseOffset) leader.onAppend(batches.length)
  }
  if (problem !== null) return restoreError(leader, errorCodes.INVALID_RECORD, problem)
  // The restore may be repeating a step because a flush has failed.
  leader.advanceHighWatermark()
  const offsetEnd = log.logEnd
  const isAcked = replica.highWatermark >= offsetEnd
  return { ok: true, baseOffset, offsetEnd, logAppendTimeMs: -1, isAcked }
}

function restoreError({ replica }: Leader, errorCode: number, reason: string): AppendOutcome {
  return { ok: false, errorCode, message: `Cannot restore ${replica.name}: ${reason}` }
}

/**
 * The batches' epochs must not fall, and must lie below the leader's, or replicas could not tell
 * where their logs diverge. Returns what is wrong, or null.
 */
function validateEpochs(batches: Buffer, latestEpoch: number, currentEpoch: number): string | null {
  for (const { baseOffset, leaderEpoch } of wholeBatches(batches)) {
    // Batches from before Kafka had leader epochs carry -1.
    if (leaderEpoch === -1) continue
    if (leaderEpoch < latestEpoch || leaderEpoch >= currentEpoch) {
      return `the batch at offset ${baseOffset} has leader epoch ${leaderEpoch}, wanted ${Math.max(0, latestEpoch)} to ${currentEpoch - 1}`
    }
    latestEpoch = leaderEpoch
  }
  return null
}

function isValidEnding({ start, end, timestampMs }: RestoreEnding, batches: Buffer): boolean {
  const isInRange = [start, end, timestampMs].every((value) => value >= 0 && value < 2 ** 52)
  return isInRange && start <= end && batches.length === 0
}

/** How many bytes at the front lie below `logEnd`, or what is wrong with the batches. */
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
 * An empty batch, as the cleaner leaves them, if the log ended beyond its last batch. Then a marker
 * for each open transaction. Their order is fixed, so a leader that has some adds the same others.
 */
function buildFinalBatches(log: PartitionLog, ending: RestoreEnding): Buffer {
  const { end, committing, timestampMs, leaderEpoch } = ending
  const batches: Buffer[] = []
  if (log.logEnd < end) {
    batches.push(buildEmptyBatch({ baseOffset: end - 1, timestampMs, leaderEpoch }))
  }
  const openTransactions = log
    .activeProducers()
    .filter((producer) => producer.currentTxnStartOffset !== -1)
  let baseOffset = Math.max(log.logEnd, end)
  for (const producer of openTransactions.sort((a, b) => a.producerId - b.producerId)) {
    // The lowest coordinator epoch fences no current coordinator.
    const marker = {
      ...producer,
      commit: committing.includes(producer.producerId),
      coordinatorEpoch: 0,
    }
    batches.push(buildEndTransactionMarker(marker, { baseOffset, timestampMs, leaderEpoch }))
    baseOffset += 1
  }
  return Buffer.concat(batches)
}
