/**
 * Metrics of admission control: which resources are saturated, and how much memory requests and
 * responses use.
 */
import type { Io } from '#foundation/io'
import type { Admission } from '../admission/admission.ts'

export function registerAdmissionMetrics(io: Io, { saturation, budget }: Admission): void {
  const { metrics } = io.telemetry
  metrics.register({
    name: 'highwater_saturation_ratio',
    help: 'Fraction of the last minute in which requests waited for a resource, or connections were refused',
    kind: 'gauge',
    labels: ['resource'],
    collect: () =>
      saturation.ratios().map(({ resource, ratio }) => ({ labels: { resource }, value: ratio })),
  })
  metrics.register({
    name: 'highwater_request_memory_bytes',
    help: 'Memory that requests and responses use, out of queued.max.request.bytes',
    kind: 'gauge',
    labels: ['pool'],
    collect: () =>
      budget.pools.map(({ name, usedBytes }) => ({ labels: { pool: name }, value: usedBytes })),
  })
}
