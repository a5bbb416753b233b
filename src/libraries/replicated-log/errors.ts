/**
 * Converts the Kafka client's errors to LogErrors, and classifies them, for example as retriable.
 * Also re-exports the helpers for aborted calls and failed commits.
 */
import { AssertionError } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { RpcError } from '#kafka/rpc'
import { LogError } from '#storage/log'
import type { LogErrorCode } from '#storage/log'
import { isAuthenticationFailure, KafkaError, isRetriable, AuthenticationError } from '#client'

export { abortable, aborted, ofCommit } from '#libraries/state-machine'

const CODES = new Map<number, LogErrorCode>([
  [errorCodes.TOPIC_AUTHORIZATION_FAILED, 'NOT_ALLOWED'],
  [errorCodes.CLUSTER_AUTHORIZATION_FAILED, 'NOT_ALLOWED'],
  [errorCodes.MESSAGE_TOO_LARGE, 'TOO_LARGE'],
  [errorCodes.RECORD_LIST_TOO_LARGE, 'TOO_LARGE'],
  [errorCodes.INVALID_RECORD, 'INVALID'],
  [errorCodes.INVALID_TIMESTAMP, 'INVALID'],
  [errorCodes.INVALID_TOPIC_EXCEPTION, 'INVALID'],
  [errorCodes.CORRUPT_MESSAGE, 'CORRUPT'],
  [errorCodes.PRODUCER_FENCED, 'FENCED'],
  // The leader has forgotten the producer. The next commit gets a new one.
  [errorCodes.OUT_OF_ORDER_SEQUENCE_NUMBER, 'UNAVAILABLE'],
  [errorCodes.UNKNOWN_PRODUCER_ID, 'UNAVAILABLE'],
])

const UNCONFIRMED = new Set<number>([
  errorCodes.NOT_ENOUGH_REPLICAS,
  errorCodes.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  errorCodes.REQUEST_TIMED_OUT,
])

const PERMISSIONS =
  "A log needs READ, WRITE, DELETE and DESCRIBE_CONFIGS on its topic and on NAME.meta, and CREATE to be opened for the first time. With readOnly it needs only READ and DESCRIBE_CONFIGS on both, and for named readers WRITE on NAME.meta. 'highwater acl create --log NAME --role ROLE' grants them"

const FULL_DISK =
  "For a log on a full disk, 'highwater log describe' says what holds its changes, and how to free them. If that frees nothing, remove other files or enlarge the disk"

const FOLLOWERS = "'highwater cluster health' says whether a node is down, or its disk is full"

/** @param action follows "Cannot" */
export function asLogError(cause: unknown, action: string): LogError {
  if (cause instanceof LogError) return cause
  if (cause instanceof AssertionError) throw cause
  // The client's own message about unreachable servers gives advice for the command line.
  const { cause: inner } = cause as Error
  const failures = (inner instanceof AggregateError ? inner.errors : [cause]) as Error[]
  const reasons = failures.map(({ message }) => message).join('; ')
  const code = codeOf(cause)
  const advice = code === 'NOT_ALLOWED' && cause instanceof KafkaError ? `. ${PERMISSIONS}` : ''
  const disk = isStorageError(cause) ? `. ${FULL_DISK}` : ''
  const followers = isUnconfirmed(cause) ? `. ${FOLLOWERS}` : ''
  return new LogError(code, `Cannot ${action}: ${reasons}${advice}${disk}${followers}`, cause)
}

function codeOf(error: unknown): LogErrorCode {
  if (error instanceof AuthenticationError || isAuthenticationFailure(error)) return 'NOT_ALLOWED'
  const known = error instanceof KafkaError ? CODES.get(error.errorCode) : undefined
  return known ?? (isRetriable(error) ? 'UNAVAILABLE' : 'FAILED')
}

/** True if trying again may help. */
export function shouldRetry(error: unknown): boolean {
  return isRetriable(error) && !isAuthenticationFailure(error)
}

/** Kafka has one code for a disk that is full and one that has failed. */
export function isStorageError(error: unknown): boolean {
  return error instanceof KafkaError && error.errorCode === errorCodes.KAFKA_STORAGE_ERROR
}

/** A leader with room cannot tell whether its followers are full, slow or down. */
export function isUnconfirmed(error: unknown): boolean {
  if (error instanceof RpcError) return error.code === 'TIMED_OUT'
  return error instanceof KafkaError && UNCONFIRMED.has(error.errorCode)
}

export function hasCode(error: unknown, code: LogErrorCode): boolean {
  return error instanceof LogError && error.code === code
}

export function closed(name: string): LogError {
  return new LogError('CLOSED', `Cannot use the log '${name}': it is closed`, undefined, false)
}
