/** Words an error of the client for the user of a queue: what has failed, and what would help. */
import {
  errorsPerAddress,
  isAuthenticationFailure,
  KafkaError,
  isRetriable,
  AuthenticationError,
} from '../client/index.ts'
import { QueueError } from './errors.ts'
import type { QueueErrorCode } from './errors.ts'
import type { Layout } from './storage/layout.ts'

/** @param action follows "Cannot" */
export function asQueueError(cause: unknown, action: string, layout: Layout): QueueError {
  if (cause instanceof QueueError) return cause
  // The client's own message about unreachable servers gives advice for the command line.
  const reasons = errorsPerAddress(cause).map(({ message }) => message)
  const advice = isDenied(cause) ? `. ${neededRights(layout)}` : ''
  return new QueueError(codeOf(cause), `Cannot ${action}: ${reasons.join('; ')}${advice}`, {
    cause,
  })
}

function codeOf(error: unknown): QueueErrorCode {
  if (isDenied(error) || error instanceof AuthenticationError || isAuthenticationFailure(error)) {
    return 'NOT_ALLOWED'
  }
  return isRetriable(error) ? 'UNAVAILABLE' : 'REFUSED'
}

function isDenied(error: unknown): boolean {
  return error instanceof KafkaError && error.code.endsWith('_AUTHORIZATION_FAILED')
}

function neededRights({ name, delayed, dead }: Layout): string {
  return (
    `Full use of the queue needs READ, WRITE, DELETE and DESCRIBE_CONFIGS on the topics '${name}', '${delayed}' and '${dead}', ` +
    `READ on the groups '${name}' and '${delayed}', DESCRIBE_CONFIGS on group '${name}', and READ and DESCRIBE_CONFIGS on the option topic, if any. ` +
    `Whoever opens it first, or runs 'highwater queue create ${name}', also needs CREATE on its topics and ALTER_CONFIGS on group '${name}'`
  )
}
