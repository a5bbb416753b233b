/**
 * {@link Instrumentation} on the OpenTelemetry SDK that the program has registered.
 *
 * Only types come from `@opentelemetry/api`. A static import would fail in a bundler if the package
 * is absent, and a computed import would fail in a bundle that contains the package. All copies of
 * version 1 in a process find each other through the two symbols below, and so does this file.
 */
import type * as Api from '@opentelemetry/api'
import type {
  Attributes,
  Instrument,
  Instrumentation,
  MessageHeaders,
  Span,
  SpanOptions,
} from '../instrumentation.ts'

const REGISTRY = Symbol.for('opentelemetry.js.api.1')
const ACTIVE_SPAN = Symbol.for('OpenTelemetry Context Key SPAN')

/** Each part may be registered, and removed, at any time. */
interface Registry {
  readonly trace?: Api.TracerProvider
  readonly metrics?: Api.MeterProvider
  readonly context?: Api.ContextManager
  readonly propagation?: Api.TextMapPropagator
  readonly diag?: Api.DiagLogger
}

const SCOPE = 'highwater'
/* oxlint-disable typescript/no-unsafe-enum-assignment -- the API's package may not be installed */
const KINDS: Record<SpanOptions['kind'], Api.SpanKind> = {
  internal: 0,
  client: 2,
  producer: 3,
  consumer: 4,
}
const ALL_KINDS = Object.keys(KINDS)
/** The kinds of spans that each value of `HIGHWATER_SPANS` leaves on. */
const KINDS_BY_CHOICE = new Map([
  ['all', ALL_KINDS],
  ['queue', ['producer', 'consumer']],
  ['none', []],
])
const STATUS_ERROR: Api.SpanStatusCode.ERROR = 2
/* oxlint-enable typescript/no-unsafe-enum-assignment */

let current: OpenTelemetry | undefined

/** Null unless the program has registered a provider. Ask for each operation: that reads one property. */
export function hostInstrumentation(): Instrumentation | null {
  const registry = (globalThis as { [REGISTRY]?: Registry })[REGISTRY]
  if (registry === undefined || !(registry.trace ?? registry.metrics)) return null
  if (!current?.isFor(registry)) current = new OpenTelemetry(registry)
  return current
}

type Recorder = (value: number, attributes: Attributes) => void

class OpenTelemetry implements Instrumentation {
  readonly #registry: Registry
  readonly #providers: Pick<Registry, 'trace' | 'metrics'>
  readonly #recorders = new Map<Instrument, Recorder>()
  readonly #root = contextOf(new Map())
  readonly #kinds = chosenKinds()
  #tracer: Api.Tracer | undefined

  constructor(registry: Registry) {
    this.#registry = registry
    this.#providers = { ...registry }
  }

  isFor({ trace, metrics }: Registry): boolean {
    return trace === this.#providers.trace && metrics === this.#providers.metrics
  }

  startSpan({ name, kind, attributes, headers = [] }: SpanOptions): Span {
    const { trace, context: manager } = this.#registry
    const carried = this.#extract(headers)
    const origin = carried.getValue(ACTIVE_SPAN) as Api.Span | undefined
    // A worker's own context is that of whoever has started it, and has nothing to do with the job.
    const parent = kind === 'consumer' ? carried : (manager?.active() ?? this.#root)
    const span = this.#guard(() => {
      // Without a span of ours, the caller's context still travels with the job.
      if (!this.#kinds.includes(kind)) return undefined
      const links = origin ? [{ context: origin.spanContext() }] : []
      // By the conventions, only the span that a message names is its producer.
      const options = {
        kind: KINDS[origin && kind === 'producer' ? 'client' : kind],
        // Sentry 11 writes into this object, and metrics use it too.
        attributes: { ...attributes },
        links,
        // Without this, Sentry 11 puts all jobs that have no trace into one.
        root: kind === 'consumer' && origin === undefined,
      }
      return (this.#tracer ??= trace?.getTracer(SCOPE))?.startSpan(name, options, parent)
    })
    const context = (): Api.Context => (span ? parent.setValue(ACTIVE_SPAN, span) : parent)
    return {
      inject: () => (origin ? headers : this.#inject(context(), headers)),
      run: (work) => (manager ? manager.with(context(), work) : work()),
      end: (last, failure) =>
        this.#guard(() => {
          span?.setAttributes(last)
          if (failure !== undefined) {
            const { error: message, stack } = failure
            span?.setStatus({ code: STATUS_ERROR, message })
            span?.recordException({ name: String(last['error.type']), message, stack: stack ?? '' })
          }
          span?.end()
        }),
    }
  }

  record(instrument: Instrument, value: number, attributes: Attributes): void {
    const { metrics } = this.#providers
    if (metrics === undefined) return
    this.#guard(() => {
      if (!this.#recorders.has(instrument))
        this.#recorders.set(instrument, recorderOf(metrics.getMeter(SCOPE), instrument))
      this.#recorders.get(instrument)?.(value, attributes)
    })
  }

  startTimer(): () => number {
    const startMs = performance.now()
    return () => (performance.now() - startMs) / 1000
  }

  #extract(headers: MessageHeaders): Api.Context {
    if (headers.length === 0) return this.#root
    const extract = () => this.#registry.propagation?.extract(this.#root, headers, HEADER_GETTER)
    return this.#guard(extract) ?? this.#root
  }

  #inject(context: Api.Context, headers: MessageHeaders): MessageHeaders {
    const all = [...headers]
    const set = (_: unknown, key: string, value: string): void => {
      if (!headers.some((it) => it.key === key)) all.push({ key, value: Buffer.from(value) })
    }
    const { propagation, context: manager } = this.#registry
    const inject = (active: Api.Context) => propagation?.inject(active, {}, { set })
    // Sentry 11 injects only the active context, and its manager activates a copy of the given one.
    this.#guard(() =>
      manager ? manager.with(context, () => inject(manager.active())) : inject(context),
    )
    return all
  }

  /** The SDK runs the program's samplers, processors and propagators, and lets their errors through. */
  #guard<T>(call: () => T): T | undefined {
    try {
      return call()
    } catch (error) {
      this.#registry.diag?.error('Highwater cannot report to OpenTelemetry', error)
      return undefined
    }
  }
}

/** A wrong value must not stop the program, so it is only a warning. */
function chosenKinds(): readonly string[] {
  const choice = process.env['HIGHWATER_SPANS'] || 'all'
  const kinds = KINDS_BY_CHOICE.get(choice)
  if (kinds !== undefined) return kinds
  const allowed = [...KINDS_BY_CHOICE.keys()].join(', ')
  process.emitWarning(
    `Cannot use HIGHWATER_SPANS=${choice}: allowed are ${allowed}. All spans stay on`,
  )
  return ALL_KINDS
}

const HEADER_GETTER: Api.TextMapGetter<MessageHeaders> = {
  keys: (headers) => headers.map(({ key }) => key),
  get: (headers, key) => headers.findLast((it) => it.key === key)?.value?.toString(),
}

function recorderOf(meter: Api.Meter, { name, buckets, ...options }: Instrument): Recorder {
  if (buckets === undefined) {
    const counter = meter.createCounter(name, options)
    return (value, attributes) => counter.add(value, attributes)
  }
  const advice = { explicitBucketBoundaries: [...buckets] }
  const histogram = meter.createHistogram(name, { ...options, advice })
  return (value, attributes) => histogram.record(value, attributes)
}

/** The registry does not offer the API's empty context. */
function contextOf(values: ReadonlyMap<symbol, unknown>): Api.Context {
  return {
    getValue: (key) => values.get(key),
    setValue: (key, value) => contextOf(new Map(values).set(key, value)),
    deleteValue: (key) => contextOf(new Map(values).set(key, undefined)),
  }
}
