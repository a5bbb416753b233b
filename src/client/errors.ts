/** The client's error classes, and the test for which errors are worth a retry. */

import {
  errorCodes,
  errorMessage,
  errorName,
  isRetriable as isRetriableCode,
} from '#kafka/protocol'

/** An error code that a node returned. */
export class KafkaError extends Error {
  override readonly name = 'KafkaError'
  /** Kafka's name: `UNKNOWN_TOPIC_OR_PARTITION`. */
  readonly code: string
  readonly errorCode: number
  /** What was tried, such as `describe topic 'orders'`. */
  readonly action: string

  constructor(errorCode: number, action: string, detail?: string | null) {
    const code = errorName(errorCode)
    super(`Cannot ${action}: ${detail || errorMessage(errorCode)} (${code})`)
    this.code = code
    this.errorCode = errorCode
    this.action = action
  }
}

/**
 * A check before an operation has found that a permission is missing, so no node has logged a
 * denial.
 */
export class MissingPermissionError extends KafkaError {}

/** Throws {@link KafkaError} unless `errorCode` is 0. */
export function checkError(errorCode: number, action: string, detail?: string | null): void {
  if (errorCode !== 0) throw new KafkaError(errorCode, action, detail)
}

/** The caller passed an argument that cannot be used, such as a partition that the topic lacks. */
export class ArgumentError extends Error {
  override readonly name = 'ArgumentError'
  readonly code = 'USAGE'
}

/** A node, or the whole cluster, could not be reached. */
export class UnreachableError extends Error {
  override readonly name = 'UnreachableError'
  readonly code = 'UNREACHABLE'
}

/** The login or the TLS handshake failed. A retry with the same settings would fail too. */
export class AuthenticationError extends UnreachableError {}

/** True for a failed login or TLS handshake. */
export function isAuthenticationFailure(error: unknown): boolean {
  if (!(error instanceof Error)) return false
  const { code } = error as { code?: unknown }
  // With TLS 1.3, a refused client certificate shows only as the cause of a closed connection.
  return code === 'LOGIN_FAILED' || code === 'TLS' || isAuthenticationFailure(error.cause)
}

export function isTimeout(error: unknown): boolean {
  return (error as { code?: unknown }).code === 'TIMED_OUT'
}

/** True if a broker took the connection and ended it, as one does that expects TLS or a login. */
export function wasClosedByBroker(error: unknown): boolean {
  return (
    !isAuthenticationFailure(error) &&
    errorsPerAddress(error).some((it) => it.name === 'RpcError' && !isTimeout(it))
  )
}

/** The error of each address that was tried, or else the error itself. */
export function errorsPerAddress(error: unknown): Error[] {
  const { cause } = error as Error
  return cause instanceof AggregateError ? (cause.errors as Error[]) : [error as Error]
}

/** True if a retry may succeed: the connection broke, or Kafka marks the error as retriable. */
export function isRetriable(error: unknown): boolean {
  if (error instanceof KafkaError) {
    // A leader that is missing from the metadata will soon appear or be replaced.
    return isRetriableCode(error.errorCode) || error.errorCode === errorCodes.BROKER_NOT_AVAILABLE
  }
  if (!(error instanceof Error) || error instanceof AuthenticationError) return false
  const { code } = error as { code?: unknown }
  switch (error.name) {
    case 'UnreachableError':
    case 'NetworkError':
      return true
    case 'RpcError':
      return code === 'CLOSED' || code === 'TIMED_OUT'
    default:
      return false
  }
}
