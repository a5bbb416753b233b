/** Wraps an error of the Kafka client in a QueueError that says what failed and what would help. */
import {
  errorsPerAddress,
  isAuthenticationFailure,
  KafkaError,
  isRetriable,
  AuthenticationError,
} from '#client'
import { QueueError } from './errors.ts'
import type { QueueErrorCode } from './errors.ts'
import type { QueueLayout } from './storage/layout.ts'

/** @param action what failed; the message begins with "Cannot <action>" */
export function asQueueError(cause: unknown, action: string, layout: QueueLayout): QueueError {
  if (cause instanceof QueueError) return cause
  // Use the underlying errors: the client's own message has advice meant for the CLI.
  const reasons = errorsPerAddress(cause).map(({ message }) => message)
  const advice = isAuthorizationError(cause) ? `. ${describeRequiredAcls(layout)}` : ''
  return new QueueError(codeOf(cause), `Cannot ${action}: ${reasons.join('; ')}${advice}`, {
    cause,
  })
}

function codeOf(error: unknown): QueueErrorCode {
  if (
    isAuthorizationError(error) ||
    error instanceof AuthenticationError ||
    isAuthenticationFailure(error)
  ) {
    return 'NOT_ALLOWED'
  }
  return isRetriable(error) ? 'UNAVAILABLE' : 'REFUSED'
}

function isAuthorizationError(error: unknown): boolean {
  return error instanceof KafkaError && error.code.endsWith('_AUTHORIZATION_FAILED')
}

function describeRequiredAcls({ name, delayed, dead, state }: QueueLayout): string {
  return (
    `Full use of the queue needs READ, WRITE, DELETE and DESCRIBE_CONFIGS on the topics '${name}', '${delayed}' and '${dead}', ` +
    `READ on the groups '${name}' and '${delayed}', DESCRIBE_CONFIGS on group '${name}', and READ and DESCRIBE_CONFIGS on the topic in the 'topic' option, if set. ` +
    `Shared state, the history and erasing need CREATE, READ, WRITE, DELETE and DESCRIBE_CONFIGS on the topics with the prefix '${state}'. ` +
    `Whoever opens it first, or runs 'highwater queue create ${name}', also needs CREATE on its topics and ALTER_CONFIGS on group '${name}'. ` +
    `'highwater acl create --queue ${name} --role ROLE' grants only what a role needs`
  )
}
