/** Samples a broker's {@link LastHour} by the wall clock, and answers the routes from it. */
import type { MetricsHistory } from '../../http/index.ts'
import { Budget } from '../../io/index.ts'
import type { Clock, Timer } from '../../io/index.ts'
import type { Broker } from '../services.ts'
import { LastHour } from './last-hour.ts'
import { STEP_MS } from './slots.ts'

/** A later sample would not fit those of the other nodes. */
const LATE_MS_MAX = 5_000

export interface RunningMetricsHistory extends MetricsHistory {
  close(): void
}

export function startMetricsHistory(broker: Broker): RunningMetricsHistory {
  const { clock } = broker.io
  let hour = new LastHour(broker)
  let lastSlot: number | null = null
  let timer: Timer | null = null

  const sampleLater = (): void => {
    timer = clock.after(STEP_MS - (clock.wallMs() % STEP_MS), () => void sample())
  }

  const sample = async (): Promise<void> => {
    const nowMs = clock.wallMs()
    const slot = Math.round(nowMs / STEP_MS)
    if (slot !== lastSlot && Math.abs(nowMs - slot * STEP_MS) <= LATE_MS_MAX) {
      // After the clock was set back, the samples lie in the future.
      if (lastSlot !== null && slot < lastSlot) hour = new LastHour(broker)
      const isWhole = lastSlot === null || slot === lastSlot + 1
      lastSlot = slot
      await finish(clock, hour.sample(slot, isWhole))
    }
    if (timer !== null) sampleLater()
  }

  sampleLater()
  return {
    traffic: (topic, sees) => finish(clock, hour.traffic(topic, sees)),
    commits: (groupId, sees) => finish(clock, hour.commits(groupId, sees)),
    ends: (topics) => finish(clock, hour.ends(topics)),
    close() {
      timer?.cancel()
      timer = null
    },
  }
}

async function finish<T>(clock: Clock, steps: Iterator<void, T>): Promise<T> {
  const budget = new Budget(clock, 'background')
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
    if (budget.isSpent()) await budget.yield()
  }
}
