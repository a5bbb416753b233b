import type { LogLevel, LogLevels } from './log-levels.ts'

/** A node's log lines and metrics. */
export interface Telemetry {
  /**
   * One log line. `event` is a short stable name (`log.repaired`), `fields` its data, `message`
   * the sentence for people. Describe a new event in tools/reference/log-meanings.ts.
   */
  log(level: LogLevel, event: string, message: string, fields?: LogFields): void
  /** Which lines are written. If absent, all are. */
  readonly levels?: LogLevels
  readonly metrics: Metrics
}

export type LogFields = Readonly<Record<string, string | number | boolean | null | undefined>>

/** A registry of metrics. Modules keep plain numbers, which are read only on demand. */
export interface Metrics {
  /**
   * Registers a metric whose samples are collected on demand. Names are Prometheus names. Returns a
   * function that removes it.
   */
  register(metric: Metric): () => void
  /** All registered metrics. */
  all(): Iterable<Metric>
}

/** Write it as a literal in the call of `register`: docs/reference/metrics.md is read from there. */
export interface Metric {
  readonly name: string
  readonly help: string
  readonly kind: 'counter' | 'gauge' | 'histogram' | 'summary'
  /** The labels that its samples may have. */
  readonly labels?: readonly string[]
  /**
   * Fetches what {@link collect} must not wait for, such as the free space of a disk. A scrape calls
   * it first, and goes on without it if it takes long. It must not reject.
   */
  refresh?(): Promise<void>
  collect(): Samples
}

/**
 * A scrape may yield the event loop after each item, so a collector that visits many partitions or
 * groups is a generator. It yields null for a step of work that gives no sample.
 *
 * Anything may change between two items, and another scrape may run meanwhile. So keep sums in
 * local variables, and never yield the same labels twice.
 */
export type Samples = Iterable<Sample | null>

export interface Sample {
  readonly labels?: Readonly<Record<string, string>>
  readonly value: number
  /**
   * Appended to the metric's name: `_sum`, `_count`, for summaries and histograms; `_bucket`, with
   * a label `le`, for histograms.
   */
  readonly suffix?: string
}
