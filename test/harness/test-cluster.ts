import { startCluster } from '#app/testing'
import type { Broker, ClusterOptions, TestCluster } from '#app/testing'
import { Metrics } from './metrics.ts'

/** The limit of a wait. It is long enough for a loaded machine. */
export const WAIT_MS = 120_000

/** A cluster of `highwater/testing`. Use it wherever real processes and real files are not the point. */
export function startTestCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  return startCluster({
    existing: false,
    openConnections: 'ignore',
    timeoutMs: WAIT_MS,
    ...options,
  })
}

/** The cluster needs the option `http`. */
export function metricsOf({ id, httpUrl }: Broker): Promise<Metrics> {
  if (httpUrl === null) throw new Error(`Cannot read the metrics of broker ${id}: set http: true`)
  return Metrics.of(Number(new URL(httpUrl).port))
}
