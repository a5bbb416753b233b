/** The spans and metrics of embedded and replicated logs. docs/guides/opentelemetry.md lists them. */
import { errorAttributes, hostInstrumentation } from '#foundation/io'
import type { Attributes, Instrument, Instrumentation, Span } from '#foundation/io'

const COMMIT_DURATION: Instrument = {
  name: 'highwater.log.commit.duration',
  description: 'Time from a call of commit to its result',
  unit: 's',
  buckets: [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.1, 0.25, 1, 5, 30],
}
const SNAPSHOT_DURATION: Instrument = {
  name: 'highwater.log.snapshot.duration',
  description: 'Time to write an encoded snapshot',
  unit: 's',
  buckets: [0.005, 0.025, 0.1, 0.25, 1, 2.5, 10, 30, 120],
}
const SNAPSHOT_SIZE: Instrument = {
  name: 'highwater.log.snapshot.size',
  description: 'Size of a snapshot',
  unit: 'By',
  buckets: [1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9],
}
const SNAPSHOT_FAILURES: Instrument = {
  name: 'highwater.log.snapshot.failures',
  description: 'Automatic snapshots that have failed, so that the log grows',
  unit: '{snapshot}',
}
const READER_LAGGING: Instrument = {
  name: 'highwater.log.reader.lagging',
  description:
    'Checks that have found a named reader holding back many bytes, so that the log grows',
  unit: '{check}',
}

type Commit = (input: never, options?: never) => Promise<unknown>

/**
 * Wraps a method of a log, machine or store that a program has opened, so that its calls are traced
 * and measured. The classes do not do that themselves, so that a state machine's use of its log,
 * and a queue's use of its state machine, stay out of the traces.
 *
 * @param method for a log, pass `commitAll`, which its `commit` calls
 */
export function instrumentCommits<Method extends string, T extends Record<Method, Commit>>(
  target: T,
  method: Method,
  name: string,
  kind: 'internal' | 'client',
): T {
  const commit: Commit = target[method].bind(target)
  const attributes = attributesOf(name)
  const value: Commit = (input, options) => {
    const host = hostInstrumentation()
    if (host === null) return commit(input, options)
    const span = host.startSpan({ name: `commit ${name}`, kind, attributes })
    return measure(host, COMMIT_DURATION, attributes, commit.bind(null, input, options), span)
  }
  return Object.defineProperty(target, method, { value, writable: true, configurable: true })
}

export function measureSnapshot<T extends { readonly sizeBytes: number }>(
  name: string,
  write: () => Promise<T>,
): Promise<T> {
  const host = hostInstrumentation()
  if (host === null) return write()
  return measure(host, SNAPSHOT_DURATION, attributesOf(name), async () => {
    const written = await write()
    host.record(SNAPSHOT_SIZE, written.sizeBytes, attributesOf(name))
    return written
  })
}

export function countFailedSnapshot(name: string, error: unknown): void {
  const attributes = { ...attributesOf(name), ...errorAttributes(error) }
  hostInstrumentation()?.record(SNAPSHOT_FAILURES, 1, attributes)
}

export function countLaggingReader(name: string, reader: string): void {
  const attributes = { ...attributesOf(name), 'highwater.log.reader': reader }
  hostInstrumentation()?.record(READER_LAGGING, 1, attributes)
}

function attributesOf(name: string): Attributes {
  return { 'highwater.log.name': name }
}

/**
 * Measures one call. It returns a new promise, so that a rejection which the program ignores is
 * still reported as unhandled.
 */
async function measure<T>(
  host: Instrumentation,
  duration: Instrument,
  attributes: Attributes,
  work: () => Promise<T>,
  span?: Span,
): Promise<T> {
  const seconds = host.startTimer()
  try {
    const result = await work()
    host.record(duration, seconds(), attributes)
    span?.end({})
    return result
  } catch (error) {
    const failed = errorAttributes(error)
    host.record(duration, seconds(), { ...attributes, ...failed })
    const { message = '', stack = null } = Object(error) as Partial<Error>
    span?.end(failed, { error: message, stack })
    throw error
  }
}
