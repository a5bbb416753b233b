/**
 * Cleans up after `cancelAll` has stored its marks (state/emptying.ts). First the marked jobs are
 * *settled*: their rows are set to cancelled. Then their records are deleted, so that no worker has
 * to receive them one by one. Any program may repeat any step. Each function throws QueueError and
 * the client's errors.
 */
import { partitionName, slices } from '#foundation/base'
import { checkError } from '#client'
import type { ClusterClient } from '#client'
import { deleteRecords } from '#client/admin'
import { lastMarksOf, mustDrop } from '../state/emptying.ts'
import { discardKey, toJobRef } from '../state/machine.ts'
import type { JobRef } from '../state/machine.ts'
import { isOver, mustNotRun, rowOfJob } from '../state/rows.ts'
import type { RowState } from '../state/rows.ts'
import type { SharedState } from '../state/shared-state.ts'
import { positionOf, uncounted } from '../state/stored.ts'
import type { Mark } from '../state/stored.ts'
import { findBacklogs, readJobs } from '../storage/backlog.ts'
import { withMarkedEnds } from '../storage/marked-ends.ts'
import type { MarkedBacklog } from '../storage/marked-ends.ts'

/** So many fit into one commit, whatever their ids. */
const JOBS_PER_COMMIT = 1_000
/** A scan notes its progress so often, which tells the workers that it goes on. */
const PROGRESS_MS = 1_000

/** How many marked offsets are not known to be settled. */
export function countUnsettled(state: Readonly<RowState> | null): number {
  const settledEnd = (mark: Mark) => state?.positions.settledEnd(mark) ?? 0
  return lastMarksOf(state).reduce((sum, it) => sum + Math.max(0, it.end - settledEnd(it)), 0)
}

/** It reads beyond the marks too, where a worker that did not know them yet may have put a copy. */
export async function settleMarkedJobs(
  client: ClusterClient,
  shared: SharedState,
  signal?: AbortSignal,
): Promise<void> {
  const marks = lastMarksOf(shared.loaded)
  let notedMs = client.nowMs()
  for (const backlog of await findMarkedBacklogs(client, shared, marks)) {
    const { mark, markedEnd, unfinishedFrom, to } = backlog
    const settledEnd = (mark && shared.loaded.positions.settledEnd(mark)) ?? 0
    const from = Math.max(unfinishedFrom, Math.min(settledEnd, markedEnd))
    const range = { ...backlog, from, to: Math.max(to, markedEnd) }
    // An open transaction of another producer must not hold this up.
    for await (const page of readJobs(client, [range], 'read_uncommitted')) {
      if (signal?.aborted) return
      const state = shared.loaded
      const jobs = page.flatMap(({ job }) =>
        hasEntry(state, job) && mustDrop(state, job) ? job : [],
      )
      await settle(shared, jobs)
      if (mark === undefined || client.nowMs() - notedMs < PROGRESS_MS) continue
      const end = Math.min(page.at(-1)?.offset ?? 0, mark.end - 1)
      await shared.advance([positionOf.settled(mark, end)])
      notedMs = client.nowMs()
    }
  }
  await shared.advance(marks.map((it) => positionOf.settled(it, it.end)))
}

/** Records that these jobs are cancelled, and no longer counted. A row that says `running` stays. */
export async function settle(shared: SharedState, all: readonly JobRef[]): Promise<void> {
  const known = all.filter((job) => hasEntry(shared.loaded, job))
  await Promise.all(
    Array.from(slices(known, JOBS_PER_COMMIT), async (jobs) => {
      await settleRows(shared, jobs)
      await settleDiscards(shared, jobs)
    }),
  )
}

/** Resolves with false if records are left, because they are not settled or a job among them runs. */
export async function deleteMarkedRecords(
  client: ClusterClient,
  shared: SharedState,
): Promise<boolean> {
  if (countUnsettled(shared.loaded) > 0) return false
  const backlogs = await findMarkedBacklogs(client, shared, lastMarksOf(shared.loaded))
  const marked = backlogs.filter(({ markedEnd, start }) => markedEnd > start)
  // A running job needs its record, in case its worker dies.
  const free = marked.filter(({ topicUuid, partition, unfinishedFrom, markedEnd }) => {
    const acquiredEnd = shared.loaded.positions.acquiredEnd(partitionName(topicUuid, partition))
    return unfinishedFrom >= Math.min(acquiredEnd, markedEnd)
  })
  const cuts = free.map(({ topic, partition, markedEnd }) => ({
    topic,
    partition,
    newStart: markedEnd,
  }))
  for (const { errorCode, topic } of cuts.length === 0 ? [] : await deleteRecords(client, cuts))
    checkError(errorCode, `delete records of topic '${topic}'`)
  return free.length === marked.length
}

/** In this order, a job that becomes due meanwhile is not missed. */
async function findMarkedBacklogs(
  client: ClusterClient,
  { layout }: SharedState,
  marks: readonly Mark[],
): Promise<MarkedBacklog[]> {
  const delayed = await findBacklogs(client, layout, 'delayed')
  const waiting = await findBacklogs(client, layout, 'waiting')
  return withMarkedEnds(client, marks, [...delayed, ...waiting])
}

function hasEntry({ discards }: Readonly<RowState>, job: JobRef): boolean {
  return job.claim !== null || (discards.size > 0 && discards.has(discardKey(job)))
}

async function settleRows(shared: SharedState, jobs: readonly JobRef[]): Promise<void> {
  const nowMs = shared.client.io.clock.wallMs()
  const look = (some: readonly JobRef[]) => {
    const state = shared.loaded
    return some.map((job) => ({ job, found: rowOfJob(state, job) }))
  }
  let rows = look(jobs)
  // The claim of an `add` that comes late must find the row cancelled.
  const unknown = rows.flatMap(({ job, found }) => (!found && job.claim !== null ? job : []))
  if (unknown.length > 0) {
    await shared.recordStored(unknown)
    rows = look(jobs)
  }
  const waiting = rows.flatMap(({ found }) =>
    found?.row.status === 'waiting' ? { key: found.key, token: found.row.token } : [],
  )
  if (waiting.length > 0) {
    await shared.commitOnce('cancel', { jobs: waiting, nowMs })
    rows = look(jobs)
  }
  const events = rows.flatMap(({ job, found }) =>
    found && mustNotRun(found.row) && !isOver(found.row)
      ? { ...toJobRef(job), event: 'removed' as const }
      : [],
  )
  if (events.length > 0) await shared.commitOnce('record', { jobs: events, nowMs })
}

/** For the jobs that `cancel` has entered in `discards`, with or without a row. */
async function settleDiscards(shared: SharedState, all: readonly JobRef[]): Promise<void> {
  const nowMs = shared.client.io.clock.wallMs()
  const statusOf = (job: JobRef) => shared.loaded.discards.get(discardKey(job))?.status
  const jobs = all.flatMap((job) => {
    const status = statusOf(job)
    // A job of version 1 that may have ended has got no row.
    const hasNothing = status === undefined && rowOfJob(shared.loaded, job) === null
    return hasNothing || status === 'cancelling' || status === 'waiting' ? uncounted(job) : []
  })
  if (jobs.length === 0) return
  await shared.commitIfMachineOpen('beginCancel', { jobs, nowMs })
  await shared.commitIfMachineOpen('endCancel', { jobs, duplicates: [], isWaiting: true })
  // Only this lets the entries expire. In a paused queue it has no effect.
  const dropped = jobs.flatMap((job) =>
    statusOf(job) === 'waiting' ? { ...job, delivery: 0 } : [],
  )
  await shared.commitIfMachineOpen('start', { jobs: dropped, positions: [], nowMs })
}
