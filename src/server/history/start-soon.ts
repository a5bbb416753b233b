/** Loads the history a moment after the broker's start, so that the start does not wait for it. */
import type { NodeHistory } from '../../http/index.ts'
import type { Broker } from '../services.ts'
import type { RunningHistory } from './history-driver.ts'

const LOAD_AFTER_MS = 1_000

/** `get` loads it at once if need be. */
export function startHistorySoon(broker: Broker): {
  readonly get: () => Promise<NodeHistory>
  readonly close: () => void
} {
  let loading: Promise<RunningHistory> | undefined
  let running: RunningHistory | undefined
  let isClosed = false
  const get = (): Promise<RunningHistory> =>
    (loading ??= import('./history-driver.ts').then(({ startHistory }) => {
      running = startHistory(broker)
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
