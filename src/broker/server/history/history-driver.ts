/**
 * Samples a broker's traffic and offsets into an {@link HourlyHistory} on a timer, and serves the
 * HTTP routes for the web console's charts from it. Samples are aligned to the wall clock, so that
 * those of all nodes match. A slot is the sequence number of a sampling interval, counted from the
 * Unix epoch.
 */
import { TimeSlice } from '#foundation/io'
import type { Clock, Timer } from '#foundation/io'
import type { MetricsHistory } from '#kafka/http-reports'
import type { Broker } from '../services.ts'
import { HourlyHistory } from './hourly-history.ts'
import { SAMPLE_INTERVAL_MS } from './slots.ts'

/**
 * A sample that is further than this from its slot's time is skipped, because it would not line up
 * with the samples of other nodes.
 */
const SAMPLE_SKEW_MS_MAX = 5_000

export interface RunningMetricsHistory extends MetricsHistory {
  close(): void
}

export function startMetricsHistory(broker: Broker): RunningMetricsHistory {
  const { clock } = broker.io
  let history = new HourlyHistory(broker)
  let lastSlot: number | null = null
  let timer: Timer | null = null

  const scheduleNextSample = (): void => {
    timer = clock.after(
      SAMPLE_INTERVAL_MS - (clock.wallMs() % SAMPLE_INTERVAL_MS),
      () => void sample(),
    )
  }

  const sample = async (): Promise<void> => {
    const nowMs = clock.wallMs()
    const slot = Math.round(nowMs / SAMPLE_INTERVAL_MS)
    if (slot !== lastSlot && Math.abs(nowMs - slot * SAMPLE_INTERVAL_MS) <= SAMPLE_SKEW_MS_MAX) {
      // If the wall clock was set back, the stored samples lie in the future, so discard them.
      if (lastSlot !== null && slot < lastSlot) history = new HourlyHistory(broker)
      const coversOneInterval = lastSlot === null || slot === lastSlot + 1
      lastSlot = slot
      await runInBackground(clock, history.sample(slot, coversOneInterval))
    }
    if (timer !== null) scheduleNextSample()
  }

  scheduleNextSample()
  return {
    traffic: (topic, isTopicVisible) =>
      runInBackground(clock, history.traffic(topic, isTopicVisible)),
    // The history of a group's committed offsets.
    committedOffsetHistory: (groupId, isTopicVisible) =>
      runInBackground(clock, history.committedOffsetHistory(groupId, isTopicVisible)),
    // The history of the high watermarks of the partitions that this node has led.
    highWatermarkHistory: (topics) => runInBackground(clock, history.highWatermarkHistory(topics)),
    close() {
      timer?.cancel()
      timer = null
    },
  }
}

/**
 * Runs a generator to completion, and yields to the event loop whenever its time slice is used up.
 */
async function runInBackground<T>(clock: Clock, task: Iterator<void, T>): Promise<T> {
  const timeSlice = new TimeSlice(clock, 'background')
  for (;;) {
    const step = task.next()
    if (step.done === true) return step.value
    if (timeSlice.isSpent()) await timeSlice.yield()
  }
}
