/**
 * Finds the jobs that have a custom id but no row in the shared state: the jobs of a failed `add`,
 * and the jobs of other Kafka producers. Only a scan of the topics finds such jobs, so the results
 * are cached, and each `cancel` need not read the same records again. Workers create rows for the
 * jobs of a failed `add`, and record in the shared state up to which offset every job has its row.
 */
import { partitionName } from '#foundation/base'
import { withRetries } from '#client'
import type { ClusterClient } from '#client'
import { listStartAndEndOffsets } from '#client/offsets'
import type { RowTable } from '../state/row-table.ts'
import { isOver, rowOfJob } from '../state/rows.ts'
import type { RowState } from '../state/rows.ts'
import type { SharedState } from '../state/shared-state.ts'
import { countedIn, positionOf } from '../state/stored.ts'
import { readJobs } from '../storage/backlog.ts'
import type { Backlog, StoredJob } from '../storage/backlog.ts'
import { isGeneratedId } from '../storage/job-record.ts'

/** Of one partition: all such jobs from `from` to `end`, without their contents. */
interface Scan {
  readonly topicUuid: Backlog['topicUuid']
  readonly from: number
  readonly end: number
  readonly jobs: readonly StoredJob[]
}

/** So few records are read faster than they are compared with the rows. */
export const SHORT_SCAN_RECORDS = 1_000
/** For each partition. Beyond that many, the rest of it is read each time. */
const REMEMBERED_JOBS_MAX = 1_000

/** By partition name. They hold only for the table that they were compared with. */
const scansByTable = new WeakMap<RowTable, Map<string, Scan>>()

/**
 * True if both topics have as many records as the state accounts for. A record is written before its
 * row, and acknowledged after it. So the starts are read before the rows, and the ends afterwards.
 */
export async function hasRowForEachRecord(
  client: ClusterClient,
  shared: SharedState,
  backlogs: readonly Backlog[],
): Promise<boolean> {
  await withRetries(client, () => shared.refresh())
  const { rows, discards } = shared.loaded
  let knownCount = rows.count((it) => !isOver(it))
  for (const discard of discards.values()) if (countedIn(discard) !== null) knownCount += 1
  const offsets = await listStartAndEndOffsets(client, backlogs)
  const sizes = backlogs.map(
    (it) => (offsets.get(partitionName(it))?.end ?? Infinity) - it.unfinishedFrom,
  )
  return sizes.reduce((sum, size) => sum + size, 0) === knownCount
}

/**
 * Reads the backlog in place of those who cancel. Of several workers, the fastest goes on. Throws
 * QueueError and the client's errors.
 */
export async function giveRowsToBacklog(
  shared: SharedState,
  backlogs: readonly Backlog[],
  signal: AbortSignal,
): Promise<void> {
  const { client } = shared
  const unchecked = (backlog: Backlog) => uncheckedPartOf(shared.loaded, backlog)
  const note = (checked: readonly Backlog[]) =>
    shared.advance(checked.map((it) => positionOf.checked(partitionOf(it), it.to)))
  if (sizeOf(backlogs.map(unchecked)) <= SHORT_SCAN_RECORDS) return
  if (await hasRowForEachRecord(client, shared, backlogs)) return note(backlogs)
  for (const backlog of backlogs) {
    for await (const page of readJobs(client, [unchecked(backlog)])) {
      const foreign = page.find(({ job }) => job.claim === null && !isGeneratedId(job.id))
      const to = foreign?.offset ?? (page.at(-1)?.offset ?? -1) + 1
      if (signal.aborted) return
      if (to <= unchecked(backlog).from) break
      await shared.recordStored(page.flatMap(({ job }) => (job.claim === null ? [] : [job])))
      await note([{ ...backlog, to }])
      if (foreign !== undefined) break
    }
  }
}

export function sizeOf(ranges: readonly Backlog[]): number {
  return ranges.reduce((sum, { from, to }) => sum + Math.max(0, to - from), 0)
}

function uncheckedPartOf({ positions }: RowState, backlog: Backlog): Backlog {
  const checkedEnd = Math.min(positions.checkedEnd(partitionOf(backlog)), backlog.to)
  return { ...backlog, from: Math.max(backlog.from, checkedEnd) }
}

function partitionOf({ topicUuid, partition }: Backlog): string {
  return partitionName(topicUuid, partition)
}

/** May also return copies that have a row. Throws the client's errors. */
export async function findCopiesWithoutRow(
  client: ClusterClient,
  state: RowState,
  ids: ReadonlySet<string>,
  backlog: Backlog,
): Promise<StoredJob[]> {
  const scans = scansByTable.getOrInsertComputed(state.rows, () => new Map<string, Scan>())
  const { topicUuid, from, to } = uncheckedPartOf(state, backlog)
  const last = scans.get(partitionName(backlog))
  const isValid = last?.topicUuid === topicUuid && last.from <= from && last.end <= to
  const known = isValid ? last : { end: from, jobs: [] }
  const lacksRow = ({ job }: StoredJob): boolean =>
    job.claim === null ? !isGeneratedId(job.id) : rowOfJob(state, job) === null
  const unstarted = known.jobs.filter(({ offset }) => offset >= from)
  const copies = unstarted.filter(({ job }) => ids.has(job.id))
  const jobs = unstarted.filter(lacksRow)
  let end = to
  for await (const page of readJobs(client, [{ ...backlog, from: Math.max(from, known.end) }])) {
    copies.push(...page.filter(({ job }) => ids.has(job.id)))
    for (const it of page.filter(lacksRow)) {
      if (jobs.length >= REMEMBERED_JOBS_MAX) end = Math.min(end, it.offset)
      else jobs.push({ ...it, job: { ...it.job, key: null, value: null, headers: [] } })
    }
  }
  scans.set(partitionName(backlog), { topicUuid, from, end, jobs })
  return copies
}
