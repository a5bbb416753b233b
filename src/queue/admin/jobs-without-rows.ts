/**
 * Finds the jobs that have a chosen id but no row: those of a failed `add`, and of other producers.
 * Only the topics know them, so this avoids reading the same records for each `cancel`.
 */
import { partitionName } from '../../base/index.ts'
import { withRetries } from '../../client/index.ts'
import type { ClusterClient } from '../../client/index.ts'
import { listStartAndEndOffsets } from '../../client/offsets/index.ts'
import type { RowTable } from '../state/row-table.ts'
import { isOver, rowOfJob } from '../state/rows.ts'
import type { RowState } from '../state/rows.ts'
import type { SharedState } from '../state/shared-state.ts'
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
  const { rows, discards } = shared.currentRows
  let knownCount = rows.count((it) => !isOver(it))
  for (const { status } of discards.values()) if (status === 'waiting') knownCount += 1
  const offsets = await listStartAndEndOffsets(client, backlogs)
  const sizes = backlogs.map(
    (it) => (offsets.get(partitionName(it))?.end ?? Infinity) - it.unfinishedFrom,
  )
  return sizes.reduce((sum, size) => sum + size, 0) === knownCount
}

/** May also return copies that have a row. Throws the client's errors. */
export async function findCopiesWithoutRow(
  client: ClusterClient,
  state: RowState,
  id: string,
  backlog: Backlog,
): Promise<StoredJob[]> {
  const scans = scansByTable.get(state.rows) ?? new Map<string, Scan>()
  scansByTable.set(state.rows, scans)
  const { topicUuid, from, to } = backlog
  const last = scans.get(partitionName(backlog))
  const isValid = last?.topicUuid === topicUuid && last.from <= from && last.end <= to
  const known = isValid ? last : { end: from, jobs: [] }
  const lacksRow = ({ job }: StoredJob): boolean =>
    job.claim === null ? !isGeneratedId(job.id) : rowOfJob(state, job) === null
  const unstarted = known.jobs.filter(({ offset }) => offset >= from)
  const copies = unstarted.filter(({ job }) => job.id === id)
  const jobs = unstarted.filter(lacksRow)
  let end = to
  for await (const page of readJobs(client, [{ ...backlog, from: Math.max(from, known.end) }])) {
    copies.push(...page.filter(({ job }) => job.id === id))
    for (const it of page.filter(lacksRow)) {
      if (jobs.length >= REMEMBERED_JOBS_MAX) end = Math.min(end, it.offset)
      else jobs.push({ ...it, job: { ...it.job, key: null, value: null, headers: [] } })
    }
  }
  scans.set(partitionName(backlog), { topicUuid, from, end, jobs })
  return copies
}
