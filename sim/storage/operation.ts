import { errorCodes, errorName } from '#kafka/protocol'
import { definerFor } from '../operation.ts'
import type { AnyOperation } from '../operation.ts'
import { Violation } from '../violation.ts'
import type { Incarnation } from './incarnation.ts'
import type { Shadow } from './shadow.ts'

export type StorageOperation = AnyOperation<Shadow>

export const defineOperation = definerFor<Shadow>()

/** The errors that disk faults may cause. */
const STORAGE_CODES: ReadonlySet<number> = new Set([
  errorCodes.KAFKA_STORAGE_ERROR,
  errorCodes.NOT_LEADER_OR_FOLLOWER,
  errorCodes.UNKNOWN_SERVER_ERROR,
  errorCodes.COORDINATOR_LOAD_IN_PROGRESS,
])
/** The retriable errors that a node may return while it stops. */
const STOPPING_CODES: ReadonlySet<number> = new Set([
  errorCodes.KAFKA_STORAGE_ERROR,
  errorCodes.NOT_LEADER_OR_FOLLOWER,
  errorCodes.NOT_CONTROLLER,
  errorCodes.COORDINATOR_LOAD_IN_PROGRESS,
])
/** The errors after a long pause: the request has timed out, or the node is fenced. */
const STANDSTILL_CODES: ReadonlySet<number> = new Set([
  errorCodes.REQUEST_TIMED_OUT,
  errorCodes.INVALID_REPLICATION_FACTOR,
])
export const UNKNOWN_TOPIC_CODES: ReadonlySet<number> = new Set([
  errorCodes.UNKNOWN_TOPIC_ID,
  errorCodes.UNKNOWN_TOPIC_OR_PARTITION,
])

/** The errors of a coordinator that is not ready yet. */
export const COORDINATOR_CODES: ReadonlySet<number> = new Set([
  errorCodes.COORDINATOR_LOAD_IN_PROGRESS,
  errorCodes.COORDINATOR_NOT_AVAILABLE,
  errorCodes.NOT_COORDINATOR,
])

/** Throws {@link Violation} unless a fault of this run or a deleted topic explains the error. */
export function checkExcuse(
  shadow: Shadow,
  topic: Incarnation | null,
  operation: string,
  errorCode: number,
): void {
  if (UNKNOWN_TOPIC_CODES.has(errorCode) && (topic === null || topic.mayBeGone)) return
  if (STOPPING_CODES.has(errorCode) && shadow.isStopping) return
  if (STORAGE_CODES.has(errorCode) && (shadow.mayFailStorage || topic?.mayBeGone === true)) return
  if (STANDSTILL_CODES.has(errorCode) && shadow.mayStandStill) return
  // A replica refuses records if the pause at the end of its move is over time.
  if (errorCode === errorCodes.KAFKA_STORAGE_ERROR && shadow.movesReplicas && shadow.mayStandStill)
    return
  throw new Violation(
    'unclear error',
    `${operation}${topic === null ? '' : ` on ${topic.name}`} was answered with ${errorName(errorCode)} (${errorCode})`,
  )
}
