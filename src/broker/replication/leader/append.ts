/**
 * Appends one validated batch on the leader (Partition.appendRecordsToLeader in Apache Kafka):
 * checks that the leader may accept the batch, appends it, and decides whether it can be
 * acknowledged immediately. If not, the request waits in `requests/acks.ts` until
 * {@link Leader.advanceHighWatermark} completes it.
 */
import { assert } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { isTransactional } from '#kafka/records'
import type { CheckedBatch } from '#kafka/records'
import { isDiskFull, LogError } from '#storage/log'
import type { AppendOptions, AppendResult } from '#storage/log'
import type { Leader } from './leader.ts'
import { UnconfirmedSequenceGaps } from './lease.ts'

/**
 * For this long after its election, a leader rejects idempotent producers with a retriable error
 * while a corrupt range of its log awaits repair from another replica. The wait is bounded because
 * no live replica may have a valid copy.
 */
const REPAIR_WAIT_MS_MAX = 10_000

export type Acks = -1 | 0 | 1

export type AppendOutcome =
  | {
      readonly ok: true
      readonly baseOffset: number
      /** The offset after the batch's last record. */
      readonly offsetEnd: number
      /** -1 for CreateTime. */
      readonly logAppendTimeMs: number
      /** True if the append already satisfies `acks`, so the response need not wait. */
      readonly isAcked: boolean
      /**
       * True for a retry within a transaction. If this leader has been replaced, its successor may
       * have ended that transaction, and the batch may be a new one with reused sequence numbers.
       */
      readonly needsConfirmedLeadership?: boolean
    }
  | { readonly ok: false; readonly errorCode: number; readonly message: string }

type LogRefusal = Extract<AppendResult, { kind: 'refused' }>

const errorCodeByReason = {
  outOfOrderSequence: errorCodes.OUT_OF_ORDER_SEQUENCE_NUMBER,
  // At this error a producer aborts its transaction, and gets a new epoch (KIP-360).
  // OUT_OF_ORDER_SEQUENCE_NUMBER would be fatal for librdkafka.
  reusedSequence: errorCodes.UNKNOWN_PRODUCER_ID,
  invalidProducerEpoch: errorCodes.INVALID_PRODUCER_EPOCH,
  invalidTxnState: errorCodes.INVALID_TXN_STATE,
  transactionCoordinatorFenced: errorCodes.TRANSACTION_COORDINATOR_FENCED,
  // The producer's state was evicted from memory, and the log is still being scanned for its
  // earlier batches. All clients retry this error, and the broker rejects their later batches
  // until that retry (refused-batches.ts), so that none is appended out of order.
  producerStateLoading: errorCodes.NOT_ENOUGH_REPLICAS,
} as const

export function appendAsLeader(
  leader: Leader,
  batch: CheckedBatch,
  acks: Acks,
  origin: AppendOptions['origin'] = 'client',
): AppendOutcome {
  const { replica, state } = leader
  const { header } = batch
  assert(!leader.hasResigned, 'Cannot append after the leader has resigned')
  if (acks === -1 && state.isUnderMinIsr) return notEnoughReplicas(leader)
  if (acks === -1 && origin === 'client' && leader.followerMonitor.isLeaderIsolated()) {
    const message = `Cannot append to ${replica.name}: this node cannot reach its followers or the controller`
    return { ok: false, errorCode: errorCodes.NOT_LEADER_OR_FOLLOWER, message }
  }
  let result: AppendResult
  try {
    if (header.producerId >= 0 && mustWaitForRepair(leader)) {
      const message = `Cannot append to ${replica.name} yet: a corrupt range of its log is being repaired`
      return { ok: false, errorCode: errorCodes.NOT_ENOUGH_REPLICAS, message }
    }
    // Coalescing merges several appends into one write at the end of the event loop iteration. A
    // producer with acks=0 does not wait for the write, so there would be no backpressure on it.
    const mayCoalesce = origin === 'client' && acks !== 0
    result = replica.log.append(batch, { leaderEpoch: state.leaderEpoch, origin, mayCoalesce })
  } catch (error) {
    return handleStorageError(leader, error)
  }
  if (result.kind === 'refused') return handleLogRefusal(leader, header.producerId, result)
  if (result.kind === 'appended') {
    leader.sequenceGaps?.clear(header.producerId)
    replica.traffic.recordsIn += header.recordCount
    leader.onAppend(batch.buffer.length)
  } else {
    // The batch is a duplicate. The producer may be retrying because the flush of the original
    // failed, so call `advanceHighWatermark`, which starts another flush if one is needed.
    leader.advanceHighWatermark()
  }
  const offsetEnd = result.lastOffset + 1
  // With acks=1, the leader's own write must be complete: `ackableOffset` is the end of the records
  // in the page cache, or on disk with `flush.before.ack`.
  const acknowledgeableEndOffset = acks === -1 ? replica.highWatermark : replica.log.ackableOffset
  return {
    ok: true,
    baseOffset: result.baseOffset,
    offsetEnd,
    logAppendTimeMs: logAppendTimeOf(leader, batch, result),
    isAcked: acks === 0 || acknowledgeableEndOffset >= offsetEnd,
    needsConfirmedLeadership: result.kind === 'duplicate' && isTransactional(header),
  }
}

export function notEnoughReplicas({ replica, state }: Leader): AppendOutcome {
  const message = `Cannot append to ${replica.name}: ${state.isr.committed.length} replicas are in sync, min.insync.replicas is ${state.minIsr}`
  return { ok: false, errorCode: errorCodes.NOT_ENOUGH_REPLICAS, message }
}

/**
 * Converts an append's LogError into KAFKA_STORAGE_ERROR. If the disk is full, the leader also
 * tries to give up its leadership to another in-sync replica.
 */
export function handleStorageError(leader: Leader, error: unknown): AppendOutcome {
  if (!(error instanceof LogError)) throw error
  if (isDiskFull(error)) leader.onDiskFull()
  return { ok: false, errorCode: errorCodes.KAFKA_STORAGE_ERROR, message: error.message }
}

/**
 * True if duplicates cannot be detected yet. A producer may resend a batch whose original is in a
 * corrupt range, and so missing from the producer state. If we appended it now, the log would
 * contain it twice after the repair. Throws LogError.
 */
function mustWaitForRepair({ state, replica, env, startedMs }: Leader): boolean {
  return (
    state.followers.length > 0 &&
    replica.log.mayMissDuplicates &&
    env.clock.monotonicMs() < startedMs + REPAIR_WAIT_MS_MAX
  )
}

/**
 * Maps the log's refusal to an error code. OUT_OF_ORDER_SEQUENCE_NUMBER is returned only after the
 * followers have confirmed that this node is still the leader: a stale leader may merely lack
 * batches that the new leader has.
 */
function handleLogRefusal(leader: Leader, producerId: number, refusal: LogRefusal): AppendOutcome {
  if (refusal.reason === 'outOfOrderSequence') {
    const { env, state, replica } = leader
    leader.sequenceGaps ??= new UnconfirmedSequenceGaps()
    if (
      !leader.sequenceGaps.isGapConfirmed(
        producerId,
        env.clock.monotonicMs(),
        state.leadershipConfirmedMs,
      )
    ) {
      const message = `Cannot append to ${replica.name} until this node has confirmed that it is still the leader: ${refusal.message}`
      return { ok: false, errorCode: errorCodes.NOT_LEADER_OR_FOLLOWER, message }
    }
  }
  return { ok: false, errorCode: errorCodeByReason[refusal.reason], message: refusal.message }
}

function logAppendTimeOf({ policy }: Leader, batch: CheckedBatch, result: AppendResult): number {
  if (policy.validationConfig.timestampType !== 'LogAppendTime') return -1
  return result.kind === 'duplicate' ? result.timestampMs : batch.header.maxTimestamp
}
