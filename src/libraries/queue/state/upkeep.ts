/**
 * A worker's background work on the shared state: it publishes summaries, compares the rows with
 * the topics, and finishes the cleanup of `cancelAll`.
 */
import { sleepUnlessAborted, Wakeup } from '#foundation/io'
import { isRetriable } from '#client'
import { findUnacquiredRanges } from '../admin/cancel.ts'
import { countUnsettled, deleteMarkedRecords, settleMarkedJobs } from '../admin/clear-marked.ts'
import { giveRowsToBacklog, SHORT_SCAN_RECORDS } from '../admin/jobs-without-rows.ts'
import { countBacklog, findBacklogs, readJobs } from '../storage/backlog.ts'
import { newJob } from '../storage/job-record.ts'
import type { WorkerContext } from '../worker/loop-backoff.ts'
import { lastMarksOf } from './emptying.ts'
import { originalOf, unfinishedHolderOf } from './lost-jobs.ts'
import type { LostJobs } from './lost-jobs.ts'
import { DEDUP_KEYS_MAX } from './machine.ts'
import { finishMigration } from './migration.ts'
import { isOverdue } from './row-machine.ts'
import { awaitsLastRun } from './rows.ts'
import type { SharedState } from './shared-state.ts'

/** Each worker waits for a random part of it, so that usually one writes the summary. */
const SUMMARY_DELAY_MS = { min: 200, spread: 600 }
const OVERDUE_CHECK_MS = 600_000
/** Workers start anew after a restore, so their first check comes early. */
const FIRST_CHECK_MS = 60_000
const BACKLOG_CHECK_MS = 10_000
/** While marked records are left, the pause between two looks doubles within these bounds. */
const MARK_CHECK_MS = { min: 100, max: 5_000 }
/** A worker settles marked jobs itself if nobody else has for up to twice this time. */
const SETTLING_TAKEOVER_MS = 5_000

/** Writes summaries until the queue closes, or throws. */
export async function keepUp({ stopping }: WorkerContext, shared: SharedState): Promise<void> {
  const { client, listeners } = shared
  const { clock, entropy } = client.io
  const wakeup = new Wakeup(clock)
  listeners.add(wakeup.wake)
  stopping.addEventListener('abort', wakeup.wake)
  try {
    while (!stopping.aborted) {
      const { changedEnd } = shared
      if (shared.lacksSummary(changedEnd)) {
        const { min, spread } = SUMMARY_DELAY_MS
        await sleepUnlessAborted(clock, min + spread * entropy.random(), stopping)
        if (!stopping.aborted && shared.lacksSummary(changedEnd)) await shared.commitSummary()
      } else await wakeup.sleep(Infinity)
    }
  } finally {
    listeners.delete(wakeup.wake)
    stopping.removeEventListener('abort', wakeup.wake)
  }
}

/** Compares the rows with the topics until the queue closes, or throws. Without a state it sets no timer. */
export async function checkRows(
  { stopping }: WorkerContext,
  shared: SharedState,
  lost: LostJobs,
): Promise<void> {
  const { client, listeners } = shared
  const wakeup = new Wakeup(client.io.clock)
  listeners.add(wakeup.wake)
  stopping.addEventListener('abort', wakeup.wake)
  try {
    for (let checkMs = client.nowMs() + FIRST_CHECK_MS; !stopping.aborted;) {
      if (shared.current === null) {
        await wakeup.sleep(Infinity)
        continue
      }
      try {
        await finishMigration(shared, stopping)
        await sleepUnlessAborted(client.io.clock, BACKLOG_CHECK_MS, stopping)
        if (!stopping.aborted) await checkBacklog(shared, stopping)
        if (!stopping.aborted && client.nowMs() >= checkMs) {
          checkMs = client.nowMs() + OVERDUE_CHECK_MS
          await forgetVanishedJobs(shared, lost)
          await replaceLostRuns(shared, lost)
          await expireRows(shared)
        }
      } catch (error) {
        if (!isRetriable(error)) throw error
        await sleepUnlessAborted(client.io.clock, BACKLOG_CHECK_MS, stopping)
      }
      if (!stopping.aborted && !shared.current?.positions.needsBackfill)
        await wakeup.sleep(Math.max(1, checkMs - client.nowMs()))
    }
  } finally {
    listeners.delete(wakeup.wake)
    stopping.removeEventListener('abort', wakeup.wake)
  }
}

/** Finishes each `cancelAll` until the queue closes, or throws. In between it sets no timer. */
export async function clearMarked({ stopping }: WorkerContext, shared: SharedState): Promise<void> {
  const { client, listeners } = shared
  const wakeup = new Wakeup(client.io.clock)
  let seen = { marks: shared.current?.positions.marks, unsettledCount: 0 }
  const onChange = (): void => {
    const state = shared.current
    const mayHaveNewMarks = state?.positions.marks !== seen.marks
    if (mayHaveNewMarks || (seen.unsettledCount > 0 && countUnsettled(state) === 0)) wakeup.wake()
  }
  listeners.add(onChange)
  stopping.addEventListener('abort', wakeup.wake)
  try {
    for (let [pauseMs, takeoverMs] = [Infinity, Infinity]; !stopping.aborted;) {
      const state = shared.current
      const unsettledCount = countUnsettled(state)
      if (unsettledCount !== seen.unsettledCount) {
        takeoverMs = client.nowMs() + SETTLING_TAKEOVER_MS * (1 + client.io.entropy.random())
        pauseMs = Infinity
      }
      seen = { marks: state?.positions.marks, unsettledCount }
      if (unsettledCount > 0 && client.nowMs() >= takeoverMs)
        await settleMarkedJobs(client, shared, stopping)
      const isClear = lastMarksOf(state).length === 0 || (await deleteMarkedRecords(client, shared))
      if (isClear) pauseMs = Infinity
      else if (pauseMs === Infinity) pauseMs = MARK_CHECK_MS.min
      else pauseMs = Math.min(2 * pauseMs, MARK_CHECK_MS.max)
      await wakeup.sleep(pauseMs)
    }
  } finally {
    listeners.delete(onChange)
    stopping.removeEventListener('abort', wakeup.wake)
  }
}

/** Runs only if a `cancel` is likely, so that a few custom ids do not slow many plain jobs. */
async function checkBacklog(shared: SharedState, stopping: AbortSignal): Promise<void> {
  const { client, current: state } = shared
  if (state === null || state.hasForgottenJobs) return
  const countOf = (status: string) => state.rows.count((it) => it.isOwn && it.status === status)
  if (countOf('cancelled') === 0 && countOf('waiting') <= SHORT_SCAN_RECORDS) return
  const backlogs = [
    ...(await findUnacquiredRanges(client, shared, 'delayed', false)),
    ...(await findUnacquiredRanges(client, shared, 'waiting', false)),
  ]
  await giveRowsToBacklog(shared, backlogs, stopping)
}

/** Rows expire when a job starts. A queue that refuses new ids may have no job to start. */
async function expireRows(shared: SharedState): Promise<void> {
  if (shared.entryCount <= DEDUP_KEYS_MAX) return
  const nowMs = shared.client.io.clock.wallMs()
  await shared.commitIfMachineOpen('start', { jobs: [], positions: [], nowMs })
}

/** A schedule without overlap would wait for ever for a job that is lost. */
async function replaceLostRuns({ current: state }: SharedState, lost: LostJobs): Promise<void> {
  if (state === null) return
  const checks = Array.from(state.schedules.values(), async (schedule) => {
    const { lastRunId = '', value } = schedule
    const holder =
      awaitsLastRun(state, schedule) && unfinishedHolderOf(state, `schedule ${lastRunId}`)
    if (holder)
      await lost.replaceIfLost(holder.claim, newJob(lastRunId, Buffer.from(value, 'base64')))
  })
  await Promise.all(checks)
}

/**
 * Removes the rows whose records an operator has deleted, or another client has consumed. A duplicate
 * can replace a lost job only while that has its row, so delayed ones do that first.
 */
async function forgetVanishedJobs(shared: SharedState, lost: LostJobs): Promise<void> {
  const { client, layout, current: state } = shared
  const nowMs = client.io.clock.wallMs()
  if (state === null || !state.rows.some((row) => isOverdue(row, nowMs))) return
  const countDuplicates = () => shared.loaded.rows.count((it) => it.status === 'duplicate')
  const duplicateCount = countDuplicates()
  const isBusy = async () => (await countBacklog(client, layout, 'waiting')).count > 0
  if (await isBusy()) return
  const backlogs = await findBacklogs(client, layout, 'delayed')
  for await (const page of readJobs(client, backlogs)) {
    const checks = page.map(async ({ job }) => {
      if (job.dueMs <= nowMs) return false
      const holder = originalOf(shared.loaded, job)
      return !holder?.row || !isOverdue(holder.row, nowMs) || lost.replaceIfLost(holder.claim, job)
    })
    if ((await Promise.all(checks)).includes(false)) return
  }
  // A job may have moved during the scan.
  const after = await findBacklogs(client, layout, 'delayed')
  if (after.some(({ start }, at) => start > (backlogs[at]?.from ?? 0)) || (await isBusy())) return
  await shared.refresh()
  if (countDuplicates() === duplicateCount) await shared.forgetOverdue(nowMs)
}
