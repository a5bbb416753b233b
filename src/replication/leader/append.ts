/**
 * A leader's append of one checked batch (Partition.appendRecordsToLeader in Apache Kafka): whether
 * it may take the batch now, the append itself, and whether the producer can be answered at once.
 * If not, the request waits in `requests/acks.ts` for {@link Leader.advanceHighWatermark}.
 */
import { assert } from '../../base/index.ts'
import { isDiskFull, LogError } from '../../log/index.ts'
import type { AppendOptions, AppendResult } from '../../log/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import type { CheckedBatch } from '../../records/index.ts'
import type { Leader } from './leader.ts'
import { UnconfirmedSequenceGaps } from './lease.ts'

/**
 * For this long after its election, a leader makes idempotent producers wait for the repair of a
 * damaged range. The wait is limited because it is possible that no live replica has a valid copy.
 */
const REPAIR_WAIT_MS_MAX = 10_000

export type Acks = -1 | 0 | 1

export type AppendOutcome =
  | {
      readonly ok: true
      readonly baseOffset: number
      readonly offsetEnd: number
      /** -1 for CreateTime. */
      readonly logAppendTimeMs: number
      /** True if the producer can be answered at once. */
      readonly isAcked: boolean
    }
  | { readonly ok: false; readonly errorCode: number; readonly message: string }

type LogRefusal = Extract<AppendResult, { kind: 'refused' }>

const errorCodeByReason = {
  outOfOrderSequence: errorCodes.OUT_OF_ORDER_SEQUENCE_NUMBER,
  invalidProducerEpoch: errorCodes.INVALID_PRODUCER_EPOCH,
  invalidTxnState: errorCodes.INVALID_TXN_STATE,
  transactionCoordinatorFenced: errorCodes.TRANSACTION_COORDINATOR_FENCED,
  // All clients retry this. `RefusedBatches` keeps their later batches from overtaking.
  searchingProducer: errorCodes.NOT_ENOUGH_REPLICAS,
} as const

export function appendAsLeader(
  leader: Leader,
  batch: CheckedBatch,
  acks: Acks,
  origin: AppendOptions['origin'] = 'client',
): AppendOutcome {
  const { replica, state } = leader
  const { header } = batch
  assert(!leader.hasResigned, 'Cannot append in a leader epoch that is over')
  if (acks === -1 && state.isUnderMinIsr) return notEnoughReplicas(leader)
  if (acks === -1 && origin === 'client' && leader.followerWatch.isLeaderIsolated()) {
    const message = `Cannot append to ${replica.name}: this node is cut off from its followers and the controller`
    return { ok: false, errorCode: errorCodes.NOT_LEADER_OR_FOLLOWER, message }
  }
  let result: AppendResult
  try {
    if (header.producerId >= 0 && mustWaitForRepair(leader)) {
      const message = `Cannot append to ${replica.name} yet: damage in its log is being repaired`
      return { ok: false, errorCode: errorCodes.NOT_ENOUGH_REPLICAS, message }
    }
    // A producer with acks=0 does not wait for the write, so nothing would hold it back.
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
    // A duplicate: the producer may be retrying because the first flush failed.
    leader.advanceHighWatermark()
  }
  const offsetEnd = result.lastOffset + 1
  const ackedEnd = acks === -1 ? replica.highWatermark : replica.log.ackableOffset
  return {
    ok: true,
    baseOffset: result.baseOffset,
    offsetEnd,
    logAppendTimeMs: logAppendTimeOf(leader, batch, result),
    isAcked: acks === 0 || ackedEnd >= offsetEnd,
  }
}

export function notEnoughReplicas({ replica, state }: Leader): AppendOutcome {
  const message = `Cannot append to ${replica.name}: ${state.isr.committed.length} replicas are in sync, min.insync.replicas is ${state.minIsr}`
  return { ok: false, errorCode: errorCodes.NOT_ENOUGH_REPLICAS, message }
}

/**
 * Turns an append's LogError into a response. A leader whose disk is full hands the partition over.
 */
export function handleStorageError(leader: Leader, error: unknown): AppendOutcome {
  if (!(error instanceof LogError)) throw error
  if (isDiskFull(error)) leader.onDiskFull()
  return { ok: false, errorCode: errorCodes.KAFKA_STORAGE_ERROR, message: error.message }
}

/**
 * A producer may resend a batch that damage hides. If we appended it now, the log would hold it
 * twice after the repair. Throws LogError.
 */
function mustWaitForRepair({ state, replica, env, startedMs }: Leader): boolean {
  return (
    state.followers.length > 0 &&
    replica.log.mayMissDuplicates &&
    env.clock.monotonicMs() < startedMs + REPAIR_WAIT_MS_MAX
  )
}

/** A gap in sequence numbers is reported only after the followers have confirmed this leader. */
function handleLogRefusal(leader: Leader, producerId: number, refusal: LogRefusal): AppendOutcome {
  if (refusal.reason === 'outOfOrderSequence') {
    const { env, state, replica } = leader
    leader.sequenceGaps ??= new UnconfirmedSequenceGaps()
    if (
      !leader.sequenceGaps.mayReport(
        producerId,
        env.clock.monotonicMs(),
        state.leadershipConfirmedMs,
      )
    ) {
      const message = `Cannot append to ${replica.name}, unless this node leads it still: ${refusal.message}`
      return { ok: false, errorCode: errorCodes.NOT_LEADER_OR_FOLLOWER, message }
    }
  }
  return { ok: false, errorCode: errorCodeByReason[refusal.reason], message: refusal.message }
}

function logAppendTimeOf({ policy }: Leader, batch: CheckedBatch, result: AppendResult): number {
  if (policy.produceRules.timestampType !== 'LogAppendTime') return -1
  return result.kind === 'duplicate' ? result.timestampMs : batch.header.maxTimestamp
}
