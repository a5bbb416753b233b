/**
 * Starts the sampling of traffic and offsets for the web console's charts. Its module is imported
 * shortly after the broker's startup, so that it does not slow the startup down.
 */
import type { MetricsHistory } from '#kafka/http-reports'
import type { Broker } from '../services.ts'
import type { RunningMetricsHistory } from './history-driver.ts'

const LOAD_AFTER_MS = 1_000

/** The returned `get` imports the module immediately if that has not happened yet. */
export function startMetricsHistoryDeferred(broker: Broker): {
  readonly get: () => Promise<MetricsHistory>
  readonly close: () => void
} {
  let loading: Promise<RunningMetricsHistory> | undefined
  let running: RunningMetricsHistory | undefined
  let isClosed = false
  const get = (): Promise<RunningMetricsHistory> =>
    (loading ??= import('./history-driver.ts').then(({ startMetricsHistory }) => {
      running = startMetricsHistory(broker)
      if (isClosed) running.close()
      return running
    }))
  // Some test runners do not support a late dynamic import. Ignore the failure here: the node keeps
  // running, and the HTTP routes that call `get` report the error.
  const timer = broker.io.clock.after(LOAD_AFTER_MS, () => void get().catch(() => {}))
  const close = (): void => {
    isClosed = true
    timer.cancel()
    running?.close()
  }
  return { get, close }
}
