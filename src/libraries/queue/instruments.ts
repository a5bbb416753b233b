/**
 * The queue's spans and metrics, by OpenTelemetry's semantic conventions for messaging.
 * docs/guides/opentelemetry.md lists them. The trace context is among a job's headers, which every
 * copy of the job keeps.
 */
import { errorAttributes, hostInstrumentation } from '#foundation/io'
import type { Attributes, Instrument, Span } from '#foundation/io'
import { batchBytesOf, encodeJob } from './storage/job-record.ts'
import type { JobRecord } from './storage/job-record.ts'
import type { JobStore } from './storage/job-store.ts'
import type { Outcome } from './worker/attempt.ts'
import { describeFailure } from './worker/failure.ts'
import type { DeliveredJob } from './worker/finished-jobs.ts'

/** Those that the conventions advise. Jobs also take minutes. */
const BUCKETS = [0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10]
const LONG_BUCKETS = [...BUCKETS, 30, 60, 300, 900, 3600]

const SENT: Instrument = {
  name: 'messaging.client.sent.messages',
  description: 'Jobs that the program has tried to add',
  unit: '{message}',
}
const ADD_DURATION: Instrument = {
  name: 'messaging.client.operation.duration',
  description: 'Time to add a job',
  unit: 's',
  buckets: BUCKETS,
}
const CONSUMED: Instrument = {
  name: 'messaging.client.consumed.messages',
  description: 'Attempts that have started',
  unit: '{message}',
}
const ATTEMPTS: Instrument = {
  name: 'highwater.queue.attempts',
  description: 'Attempts that have ended, by outcome',
  unit: '{attempt}',
}
const ATTEMPT_DURATION: Instrument = {
  name: 'messaging.process.duration',
  description: 'Time that an attempt has taken',
  unit: 's',
  buckets: LONG_BUCKETS,
}
const WAIT_DURATION: Instrument = {
  name: 'highwater.queue.wait.duration',
  description: 'Time that a job has waited for a worker, without its delay or backoff',
  unit: 's',
  buckets: LONG_BUCKETS,
}

/** More than the queue's own headers and its headroom for retries need. */
const RESERVED_BYTES = 512

export interface ObservedAdd {
  /** With the trace context, if that fits. */
  readonly job: JobRecord
  end(failure?: { readonly cause: unknown }): void
}

/** Null if the program collects no telemetry. */
export function observeAdd({ layout, limits }: JobStore, job: JobRecord): ObservedAdd | null {
  const host = hostInstrumentation()
  if (host === null) return null
  const common = attributesOf(layout.name, 'add', 'send')
  const seconds = host.startTimer()
  const span = host.startSpan({
    name: `add ${layout.name}`,
    kind: 'producer',
    attributes: { ...common, 'messaging.message.id': job.id },
    headers: job.headers,
  })
  const traced = { ...job, headers: span.inject() }
  return {
    job: batchBytesOf(encodeJob(traced)) + RESERVED_BYTES <= limits.jobBytesMax ? traced : job,
    end(failure) {
      const result = failure ? errorAttributes(failure.cause) : {}
      const attributes = { ...common, ...result }
      host.record(SENT, 1, attributes)
      host.record(ADD_DURATION, seconds(), attributes)
      span.end(result, failure && describeFailure(failure.cause))
    },
  }
}

interface ObservedAttempt extends Pick<Span, 'run'> {
  /** @param isFinal it has failed, and the job gets no further attempt */
  end(outcome: Outcome, isFinal: boolean): void
}

/** Null if the program collects no telemetry. */
export function observeAttempt(
  { layout, client }: JobStore,
  { job, delivery }: DeliveredJob,
): ObservedAttempt | null {
  const host = hostInstrumentation()
  if (host === null) return null
  const { topic, partition } = delivery.partition
  const { offset, timestampMs } = delivery.record
  const common = {
    ...attributesOf(topic, 'process', 'process'),
    'messaging.consumer.group.name': layout.name,
  }
  host.record(CONSUMED, 1, common)
  if (timestampMs >= 0)
    host.record(WAIT_DURATION, Math.max(0, client.io.clock.wallMs() - timestampMs) / 1000, common)
  const seconds = host.startTimer()
  const span = host.startSpan({
    name: `process ${topic}`,
    kind: 'consumer',
    attributes: {
      ...common,
      'messaging.message.id': job.id,
      'messaging.destination.partition.id': String(partition),
      'messaging.kafka.offset': offset,
      'highwater.job.attempt': job.attempts + 1,
    },
    headers: job.headers,
  })
  return {
    run: (work) => span.run(work),
    end(outcome, isFinal) {
      const failure = outcome.kind === 'failed' && !delivery.isLockLost ? outcome : undefined
      const result = failure
        ? {
            'highwater.job.outcome': isFinal ? 'dead' : 'failed',
            ...errorAttributes(failure.cause),
          }
        : { 'highwater.job.outcome': outcome.kind === 'done' ? 'done' : 'interrupted' }
      const attributes = { ...common, ...result }
      host.record(ATTEMPTS, 1, attributes)
      host.record(ATTEMPT_DURATION, seconds(), attributes)
      span.end(result, failure && describeFailure(failure.cause))
    },
  }
}

function attributesOf(destination: string, operation: string, type: string): Attributes {
  return {
    'messaging.system': 'kafka',
    'messaging.destination.name': destination,
    'messaging.operation.name': operation,
    'messaging.operation.type': type,
  }
}
