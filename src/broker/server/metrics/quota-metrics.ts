/** Metrics of client quotas and connection rates. Everything here runs only during a scrape. */
import type { Samples } from '#foundation/io'
import type { QuotaBucket } from '#kafka/security/quotas'
import type { ConnectionRates } from '../quotas/connection-rates.ts'
import type { NodeServices } from '../services.ts'
import { CardinalityLimiter } from './cardinality-limiter.ts'

export function registerQuotaMetrics(node: NodeServices, rates: ConnectionRates): void {
  const { metrics } = node.io.telemetry
  const buckets = new CardinalityLimiter<QuotaBucket>(node, 'quotas', {
    all: () => node.quotas.buckets(),
    refresh: (bucket) => bucket,
    seriesCountOf: () => 2,
    labelTextOf: ({ owner: { user = '', clientId = '', ip = '' } }) => user + clientId + ip,
    rankOf: ({ throttledMs, used }) => [throttledMs, used],
  })
  const byBucket = (valueOf: (bucket: QuotaBucket) => number): Samples =>
    buckets.flatMap((bucket) => {
      const { user = '', clientId, ip = '' } = bucket.owner
      // An empty label means a quota that all client ids share, so the empty client id is reported
      // as `<empty>`.
      const id = clientId === '' ? '<empty>' : (clientId ?? '')
      const labels = { quota: bucket.quota, user, client_id: id, ip }
      return [{ labels, value: valueOf(bucket) }]
    })
  metrics.register({
    name: 'highwater_quota_used_total',
    help: 'Total usage of a quota by clients. Its rate per second has the unit of the quota',
    kind: 'counter',
    labels: ['quota', 'user', 'client_id', 'ip'],
    collect: () => byBucket(({ used }) => used),
  })
  metrics.register({
    name: 'highwater_quota_throttle_seconds_total',
    help: 'Total time for which a quota has throttled clients',
    kind: 'counter',
    labels: ['quota', 'user', 'client_id', 'ip'],
    collect: () => byBucket(({ throttledMs }) => throttledMs / 1000),
  })
  metrics.register({
    name: 'highwater_connections_throttled_total',
    help: 'New connections that a rate limit has delayed or closed',
    kind: 'counter',
    labels: ['outcome'],
    collect: () =>
      Object.entries(rates.counts).map(([outcome, value]) => ({ labels: { outcome }, value })),
  })
}
