/** Renders all metrics for a scrape, in Prometheus's text format 0.0.4. */
import { assert } from '#foundation/base'
import type { Clock, Metric, Metrics, Sample } from '#foundation/io'
import { inTurns } from './reporting.ts'

/** A disk that hangs must not cost the scrape, whose other metrics tell of the trouble. */
const REFRESH_MS_MAX = 500
const NEEDS_ESCAPE = /["\\\n]/

/**
 * Collects and renders over many turns of the event loop, and yields the text in pieces. Send each
 * at once: megabytes that are kept for seconds make V8 collect the whole heap, in one long pause.
 */
export async function* scrape(metrics: Metrics, clock: Clock): AsyncGenerator<Buffer> {
  await refresh(metrics, clock)
  yield* inTurns(metricsLines(metrics), clock)
}

async function refresh(metrics: Metrics, clock: Clock): Promise<void> {
  const late = Promise.withResolvers<void>()
  const timer = clock.after(REFRESH_MS_MAX, late.resolve)
  const refreshed = Promise.all(Array.from(metrics.all(), async (metric) => metric.refresh?.()))
  await Promise.race([refreshed, late.promise]).finally(() => timer.cancel())
}

/** Yields line by line, and an empty string for a collector's step without a sample. */
export function* metricsLines(metrics: Metrics): Generator<string> {
  for (const metric of metrics.all()) {
    yield `# HELP ${metric.name} ${escapeHelp(metric.help)}\n# TYPE ${metric.name} ${metric.kind}\n`
    for (const sample of metric.collect()) yield sample === null ? '' : sampleLine(metric, sample)
  }
}

function sampleLine(metric: Metric, { labels, value, suffix = '' }: Sample): string {
  let pairs = ''
  for (const key in labels) {
    assert(metric.labels?.includes(key) === true, 'a metric declares the labels of its samples')
    pairs += `${pairs === '' ? '{' : ','}${key}="${escapeLabel(labels[key] ?? '')}"`
  }
  return `${metric.name}${suffix}${pairs}${pairs === '' ? '' : '}'} ${numberText(value)}\n`
}

function numberText(value: number): string {
  if (Number.isNaN(value)) return 'NaN'
  if (value === Infinity) return '+Inf'
  return value === -Infinity ? '-Inf' : String(value)
}

function escapeHelp(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')
}

function escapeLabel(text: string): string {
  return NEEDS_ESCAPE.test(text) ? escapeHelp(text).replaceAll('"', '\\"') : text
}
