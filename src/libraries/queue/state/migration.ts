/**
 * Migrates the shared state from version 1, in which jobs have no rows. The migration has three
 * steps, and any program may repeat each step: record that a backfill is needed, upgrade the state
 * (both in shared-state.ts), and create rows for the jobs in the topics. Until the last step is
 * done, readers search the topics for jobs.
 */
import { findUnacquiredRanges } from '../admin/cancel.ts'
import { readJobs } from '../storage/backlog.ts'
import type { JobRecord } from '../storage/job-record.ts'
import { isEmptied } from './emptying.ts'
import type { DedupEntry } from './machine.ts'
import { isDiscarded, mayHaveEndedWithoutRow, rowOfId } from './rows.ts'
import type { RowState } from './rows.ts'
import type { SharedState } from './shared-state.ts'
import { countedIn, positionOf } from './stored.ts'

const DONE = positionOf.backfill('done')

/** Load the state first. In a command or the console it does nothing. Throws QueueError and the client's errors. */
export async function finishMigration(shared: SharedState, signal?: AbortSignal): Promise<void> {
  if (!shared.mayMigrate) return
  await shared.needRows(`migrate queue '${shared.layout.name}'`)
  if (!shared.loaded.positions.needsBackfill) return
  for await (const jobs of unstartedJobs(shared, () => shared.loaded)) {
    if (signal?.aborted) return
    await shared.recordStored(jobs.map(({ job }) => job))
  }
  await shared.advance([DONE])
}

/** The entry of the id's newest job, if that job is from version 1 and has no row. */
export function entryWithoutRow(state: Readonly<RowState>, id: string): DedupEntry | null {
  const entry = state.dedupEntries.get(id) ?? state.dedupEntries.get(`schedule ${id}`)
  return entry && entry.fromMs > (rowOfId(state, id)?.row.fromMs ?? -Infinity) ? entry : null
}

/** The record in which that job waits. Null if none is found. Throws the client's errors. */
export async function findWithoutRow(shared: SharedState, state: Readonly<RowState>, id: string) {
  const entry = entryWithoutRow(state, id)
  // The backfill has passed over the jobs that had started.
  if (entry === null || (entry.forgetMs !== null && state.positions.hasReached(DONE))) return null
  for await (const jobs of unstartedJobs(shared, () => state)) {
    const found = jobs.find(({ job }) => job.id === id && job.claim?.token === entry.token)
    if (found && !isDiscarded(state, found.job) && !isEmptied(state, found.job)) return found
  }
  return null
}

/** True if a cancelled job or a duplicate has become due, so that the state may name the wrong list. */
export function hasUnrecordedMoves(state: Readonly<RowState>, nowMs: number): boolean {
  if (state.version > 1 && !state.positions.needsBackfill) return false
  return [...state.discards.values()].some((it) => countedIn(it) === 'delayed' && it.dueMs <= nowMs)
}

/** The delayed ones come first, so that a job which becomes due meanwhile is not missed. */
async function* unstartedJobs(shared: SharedState, stateNow: () => Readonly<RowState>) {
  const { client, layout } = shared
  // A record stays in its level until the mover commits its offset, and its job may be done by then.
  const mayBeLeftOver = (job: JobRecord): boolean =>
    (job.attempts === 0 || job.dueMs <= client.io.clock.wallMs()) &&
    mayHaveEndedWithoutRow(stateNow(), job)
  for (const list of ['delayed', 'waiting'] as const) {
    const ranges = await findUnacquiredRanges(client.patient, { layout, current: stateNow() }, list)
    for await (const page of readJobs(client.patient, ranges))
      yield list === 'delayed' ? page.filter(({ job }) => !mayBeLeftOver(job)) : page
  }
}
