/** Loads the history a moment after the broker's start, so that the start does not wait for it. */
import type { MetricsHistory } from '../../http/index.ts'
import type { Broker } from '../services.ts'
import type { RunningMetricsHistory } from './history-driver.ts'

const LOAD_AFTER_MS = 1_000

/** `get` loads it at once if need be. */
export function startMetricsHistorySoon(broker: Broker): {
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
  // Some test runners cannot load modules later. The node works on, and the routes report it.
  const timer = broker.io.clock.after(LOAD_AFTER_MS, () => void get().catch(() => {}))
  const close = (): void => {
    isClosed = true
    timer.cancel()
    running?.close()
  }
  return { get, close }
}
