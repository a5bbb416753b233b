import { errorCodes, errorName } from '#kafka/protocol'
import { definerFor } from '../operation.ts'
import type { AnyOperation, Sampling as SamplingOf } from '../operation.ts'
import { Violation } from '../violation.ts'
import type { ClusterShadow } from './shadow.ts'

export type Sampling = SamplingOf<ClusterShadow>
export type ClusterOperation = AnyOperation<ClusterShadow>

export const defineOperation = definerFor<ClusterShadow>()

/** The retriable errors that a cluster may return during faults. */
const TROUBLE: ReadonlySet<number> = new Set([
  errorCodes.NOT_LEADER_OR_FOLLOWER,
  errorCodes.LEADER_NOT_AVAILABLE,
  errorCodes.REPLICA_NOT_AVAILABLE,
  errorCodes.UNKNOWN_TOPIC_OR_PARTITION,
  errorCodes.UNKNOWN_TOPIC_ID,
  errorCodes.INCONSISTENT_TOPIC_ID,
  errorCodes.FENCED_LEADER_EPOCH,
  errorCodes.UNKNOWN_LEADER_EPOCH,
  errorCodes.OFFSET_NOT_AVAILABLE,
  errorCodes.NOT_ENOUGH_REPLICAS,
  errorCodes.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  errorCodes.REQUEST_TIMED_OUT,
  errorCodes.KAFKA_STORAGE_ERROR,
  errorCodes.NOT_CONTROLLER,
  errorCodes.BROKER_NOT_AVAILABLE,
  errorCodes.INVALID_REPLICATION_FACTOR,
  errorCodes.COORDINATOR_LOAD_IN_PROGRESS,
  errorCodes.COORDINATOR_NOT_AVAILABLE,
  errorCodes.NOT_COORDINATOR,
  errorCodes.NETWORK_EXCEPTION,
])

export function isTrouble(errorCode: number): boolean {
  return TROUBLE.has(errorCode)
}

/** Throws {@link Violation} unless the error is retriable. */
export function checkTrouble(operation: string, errorCode: number): void {
  if (isTrouble(errorCode)) return
  throw new Violation(
    'unclear error',
    `${operation} was answered with ${errorName(errorCode)} (${errorCode})`,
  )
}

export function anyNode({ shadow, prng }: Sampling): number {
  return prng.pick(shadow.nodeIds)
}
