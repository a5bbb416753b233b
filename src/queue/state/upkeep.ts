/** A worker's background work on the shared state. */
import { isRetriable } from '../../client/index.ts'
import { sleepUnlessAborted, Wakeup } from '../../io/index.ts'
import { countBacklog, hasDelayedJob } from '../storage/backlog.ts'
import type { WorkerContext } from '../worker/retries.ts'
import { isOverdue } from './row-machine.ts'
import { hasRows } from './rows.ts'
import type { SharedState } from './shared-state.ts'

/** Each worker waits for a random part of it, so that usually one writes the summary. */
const SUMMARY_DELAY_MS = { min: 200, spread: 600 }
const OVERDUE_CHECK_MS = 600_000

/** Runs until the queue closes, or throws. It sets no timer while the queue has no shared state. */
export async function keepUp({ stopping }: WorkerContext, shared: SharedState): Promise<void> {
  const { client, listeners } = shared
  const { clock, entropy } = client.io
  const wakeup = new Wakeup(clock)
  listeners.add(wakeup.wake)
  stopping.addEventListener('abort', wakeup.wake)
  try {
    for (let checkMs = client.nowMs() + OVERDUE_CHECK_MS; !stopping.aborted;) {
      const { changedEnd } = shared
      if (client.nowMs() >= checkMs) {
        checkMs = client.nowMs() + OVERDUE_CHECK_MS
        await forgetVanishedJobs(shared).catch((error: unknown) => {
          if (!isRetriable(error)) throw error
        })
      } else if (shared.lacksSummary(changedEnd)) {
        const { min, spread } = SUMMARY_DELAY_MS
        await sleepUnlessAborted(clock, min + spread * entropy.random(), stopping)
        if (!stopping.aborted && shared.lacksSummary(changedEnd)) await shared.commitSummary()
      } else await wakeup.sleep(shared.current === null ? Infinity : checkMs - client.nowMs())
    }
  } finally {
    listeners.delete(wakeup.wake)
    stopping.removeEventListener('abort', wakeup.wake)
  }
}

/**
 * An operator may delete a job's record, or another client may consume it. Its row would then keep
 * the id, and hold up its schedule, for ever.
 */
async function forgetVanishedJobs(shared: SharedState): Promise<void> {
  const { client, layout, current: state } = shared
  const nowMs = client.io.clock.wallMs()
  if (!hasRows(state) || !state.rows.some((row) => isOverdue(row, nowMs))) return
  const isBusy = async () => (await countBacklog(client, layout, 'waiting')) > 0
  // The second count finds a job that has moved during the scan.
  if ((await isBusy()) || (await hasDelayedJob(client, layout, nowMs)) || (await isBusy())) return
  await shared.commitToRows('forgetOverdue', { nowMs })
}
