import { Histogram, LATENCY_BUCKETS_MS } from '#foundation/io'
import type { Metrics, Sample, Samples } from '#foundation/io'
import { errorName } from '#kafka/protocol'
import type { Api } from '#kafka/protocol'
import { histogramSamples } from './collecting.ts'
import { ErrorCounts } from './error-counts.ts'

interface ApiStats {
  readonly labels: { readonly request: string }
  readonly times: Histogram
  readonly errors: ErrorCounts
}

/**
 * Request latencies and error counts per API. The hot path only increments plain counters, which
 * are read during a scrape.
 */
export class RequestMetrics {
  readonly #stats = new Map<number, ApiStats>()

  constructor(metrics: Metrics) {
    metrics.register({
      name: 'kafka_network_requestmetrics_requests_total',
      help: 'Completed requests, by API',
      kind: 'counter',
      labels: ['request'],
      collect: () => this.#collect(({ labels, times }) => [{ labels, value: times.count }]),
    })
    metrics.register({
      name: 'kafka_network_requestmetrics_totaltimems_sum',
      help: 'Total milliseconds from the last byte of a request to its response, by API',
      kind: 'counter',
      labels: ['request'],
      collect: () => this.#collect(({ labels, times }) => [{ labels, value: times.sumMs }]),
    })
    metrics.register({
      name: 'highwater_request_seconds',
      help: 'Time from the last byte of a request to its response, by API',
      kind: 'histogram',
      labels: ['request', 'le'],
      collect: () =>
        this.#collect(({ labels, times }) => histogramSamples(times, LATENCY_BUCKETS_MS, labels)),
    })
    metrics.register({
      name: 'kafka_network_requestmetrics_errors_total',
      help: 'Error codes in responses, by API and code',
      kind: 'counter',
      labels: ['request', 'error'],
      collect: () =>
        this.#collect(({ labels, errors }) =>
          errors
            .entries()
            .map(([code, value]) => ({ labels: { ...labels, error: errorName(code) }, value })),
        ),
    })
  }

  /**
   * Records a completed request.
   *
   * @param response the response before encoding, or null if the request gets none
   * @returns true if the response has an error
   */
  observe(api: Api, version: number, response: unknown, elapsedMs: number): boolean {
    const stats = this.#stats.get(api.key) ?? this.#createStats(api)
    stats.times.add(elapsedMs)
    return response !== null && stats.errors.add(response, version)
  }

  #createStats({ key, name, response }: Api): ApiStats {
    const times = new Histogram(LATENCY_BUCKETS_MS)
    const stats = { labels: { request: name }, times, errors: new ErrorCounts(response.shape) }
    this.#stats.set(key, stats)
    return stats
  }

  *#collect(samplesOf: (stats: ApiStats) => readonly Sample[]): Samples {
    for (const stats of this.#stats.values()) yield* samplesOf(stats)
  }
}
