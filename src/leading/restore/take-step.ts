/**
 * The leader's side of a restore. What a partition will hold follows from the archived point alone,
 * so each replica always has a prefix of the same bytes. That makes a step safe to repeat, at any
 * leader: it appends only what the log lacks.
 */
import type { Clock } from '../../io/index.ts'
import { LogError } from '../../log/index.ts'
import type { PartitionLog } from '../../log/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import { BatchWalker, buildEmptyBatch, buildEndTransactionMarker } from '../../records/index.ts'
import { awaitLogStart } from '../../replication/index.ts'
import type { AppendOutcome, Partition } from '../../replication/index.ts'
import type { RestoreStep } from './step.ts'

type Ending = NonNullable<RestoreStep['ending']>

/** Appends what the log lacks of the step. The outcome's `offsetEnd` is the log end. */
export function takeStep(partition: Partition, step: RestoreStep): AppendOutcome {
  const { leader, log, replica } = partition
  const refuse = (errorCode: number, why: string): AppendOutcome => ({
    ok: false,
    errorCode,
    message: `Cannot restore ${replica.name}: ${why}`,
  })
  if (leader === null) return refuse(errorCodes.NOT_LEADER_OR_FOLLOWER, 'another node leads it')
  if (partition.policy.isRestoring !== true) {
    return refuse(errorCodes.POLICY_VIOLATION, 'its topic is not being restored')
  }
  if (log.logEnd < step.after) {
    const why = `it ends at offset ${log.logEnd}, and these batches follow ${step.after}`
    return refuse(errorCodes.OUT_OF_ORDER_SEQUENCE_NUMBER, why)
  }
  if (step.ending !== null && !isSound(step.ending, step.batches)) {
    return refuse(errorCodes.INVALID_REQUEST, 'the last step is malformed')
  }
  const batches = step.ending === null ? step.batches : endingBatches(log, step.ending)
  const known = knownBytes(batches, log.logEnd)
  if (typeof known === 'string') return refuse(errorCodes.INVALID_RECORD, known)
  return leader.appendArchived(batches.subarray(known))
}

/** Call it when the last step is committed. Resolves with 0 or an error code. */
export async function moveStart(
  partition: Partition,
  { start }: Ending,
  clock: Clock,
  timeoutMs: number,
): Promise<number> {
  if (start === 0) return 0
  if (partition.leader === null) return errorCodes.NOT_LEADER_OR_FOLLOWER
  try {
    await partition.log.deleteRecordsBefore(start)
  } catch (error) {
    if (error instanceof LogError) return errorCodes.KAFKA_STORAGE_ERROR
    throw error
  }
  return awaitLogStart(partition, start, clock, timeoutMs)
}

function isSound({ start, end, timestampMs }: Ending, batches: Buffer): boolean {
  const isExact = [start, end, timestampMs].every((it) => it >= 0 && it < 2 ** 52)
  return isExact && start <= end && batches.length === 0
}

/** How many bytes at the front lie below `logEnd`, or what is wrong with the batches. */
function knownBytes(batches: Buffer, logEnd: number): number | string {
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
function endingBatches(log: PartitionLog, ending: Ending): Buffer {
  const { end, committing, timestampMs, leaderEpoch } = ending
  const batches: Buffer[] = []
  if (log.logEnd < end) {
    batches.push(buildEmptyBatch({ baseOffset: end - 1, timestampMs, leaderEpoch }))
  }
  const open = log.activeProducers().filter((it) => it.currentTxnStartOffset !== -1)
  let baseOffset = Math.max(log.logEnd, end)
  for (const producer of open.sort((a, b) => a.producerId - b.producerId)) {
    // The lowest coordinator epoch fences no coordinator of today.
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
