/**
 * Creates OpenTelemetry spans for handling inbox records and outbox messages, and adds the trace
 * context to the headers of outgoing messages. See docs/guides/opentelemetry.md.
 */
import { errorAttributes, hostInstrumentation } from '#foundation/io'
import type { Headers } from './headers.ts'

function attributesOf(name: string) {
  return { 'messaging.system': 'kafka', 'messaging.destination.name': name }
}

/** Runs `work` in a span that continues the trace in these headers, and ends when its result is there. */
export function inTraceOf<Result>(name: string, headers: Headers, work: () => Result): Result {
  const span = hostInstrumentation()?.startSpan({
    name: `process ${name}`,
    kind: 'consumer',
    attributes: attributesOf(name),
    headers,
  })
  if (span === undefined) return work()
  const fail = (error: unknown): void => {
    const { message = '', stack = null } = error instanceof Error ? error : {}
    span.end(errorAttributes(error), { error: message, stack })
  }
  try {
    const result = span.run(work)
    if (result instanceof Promise) result.then(() => span.end({}), fail)
    else span.end({})
    return result
  } catch (error) {
    fail(error)
    throw error
  }
}

/** These headers, with those that name the caller's trace. */
export function withTrace(outbox: string, id: string, headers: Headers): Headers {
  const span = hostInstrumentation()?.startSpan({
    name: `send ${outbox}`,
    kind: 'producer',
    attributes: { ...attributesOf(outbox), 'messaging.message.id': id },
    headers,
  })
  const traced = span?.inject() ?? headers
  span?.end({})
  return traced
}
