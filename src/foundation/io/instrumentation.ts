/**
 * The spans and metrics that the libraries report to the program that hosts them. The model and its
 * terms are OpenTelemetry's. A failure of the host's SDK never reaches the caller.
 */
export interface Instrumentation {
  /** A consumer's parent is the span in its headers. Any other's is the caller's span. */
  startSpan(options: SpanOptions): Span
  /** Adds to a counter, or to a histogram. */
  record(instrument: Instrument, value: number, attributes: Attributes): void
  /** Returns a function that gives the real seconds since this call. */
  startTimer(): () => number
}

export type Attributes = Readonly<Record<string, string | number>>

/** Must be a constant. Describe a new one in docs/guides/opentelemetry.md. */
export interface Instrument {
  readonly name: string
  readonly description: string
  readonly unit: string
  /** The upper bounds of a histogram's buckets. A counter has none. */
  readonly buckets?: readonly number[]
}

export type MessageHeaders = ReadonlyArray<{ readonly key: string; readonly value: Buffer | null }>

export interface SpanOptions {
  readonly name: string
  readonly kind: 'internal' | 'client' | 'producer' | 'consumer'
  readonly attributes: Attributes
  /** If they name a span, the new one links to it. */
  readonly headers?: MessageHeaders
}

export interface Span {
  /** The headers of its options, with this span's context unless they have named a span already. */
  inject(): MessageHeaders
  /** Makes this span the parent of those that `work` starts, also after an `await`. */
  run<T>(work: () => T): T
  end(attributes: Attributes, failure?: SpanFailure): void
}

export interface SpanFailure {
  readonly error: string
  readonly stack: string | null
}

/** The attribute `error.type`: a code or a name, and never free text, of which each would make a series. */
export function errorAttributes(thrown: unknown): Attributes {
  let type: string | undefined
  try {
    const { code, name } = Object(thrown) as Record<string, unknown>
    type = [code, name].find((it): it is string => typeof it === 'string' && /^\w{1,64}$/.test(it))
    if (!('stack' in Object(thrown))) type = undefined
  } catch {
    // A getter of the program's error has thrown.
  }
  return { 'error.type': type ?? '_OTHER' }
}
