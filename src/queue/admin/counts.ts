/**
 * Counts jobs. The topics also hold cancelled jobs, duplicates and clock probes. The shared state
 * knows how many of the first two, unless a crash has doubled or lost one. So a short list is read.
 */
import { isUnreadable } from '../../client/consumer/index.ts'
import { KafkaError } from '../../client/index.ts'
import type { ClusterClient } from '../../client/index.ts'
import { isEmptied } from '../state/emptying.ts'
import type { Counts } from '../state/format.ts'
import { LARGE_STATE_ENTRIES } from '../state/partial-state.ts'
import { isDiscarded } from '../state/rows.ts'
import type { RowState } from '../state/rows.ts'
import type { SharedState } from '../state/shared-state.ts'
import type { Summary } from '../state/summary.ts'
import { findBacklogs } from '../storage/backlog.ts'
import type { Backlog, JobState, RecordCount } from '../storage/backlog.ts'
import { decodeJob, isClockProbe } from '../storage/job-record.ts'
import { withMarkedEnds } from '../storage/marked-ends.ts'
import { fetchRecordPages } from '../storage/pages.ts'
import { findUnacquiredRanges } from './cancel.ts'

/** What is read of each list. */
const RECORDS_MAX = 1_000
const BYTES_MAX = 1024 * 1024

/** Leaves out the records that `cancelAll` has marked, unless their jobs run. Throws the client's errors. */
export async function withoutMarked(
  client: ClusterClient,
  { layout }: SharedState,
  summary: Summary | null,
  list: JobState,
  records: RecordCount | null,
): Promise<RecordCount | null> {
  if (!records?.count || summary?.marks === undefined) return records
  const backlogs = await findBacklogs(client, layout, list)
  let [markedCount, countMax] = [0, 0]
  for (const it of await withMarkedEnds(client, summary.marks, backlogs)) {
    const takenEnd = Math.min(it.mark?.from ?? 0, it.markedEnd)
    const end = records.ends.get(it.partition) ?? 0
    markedCount += Math.max(0, it.markedEnd - Math.max(it.from, takenEnd))
    // The marked records may have gone since they were counted.
    const unmarkedFrom = Math.max(it.markedEnd, Math.min(it.mark?.end ?? 0, it.start))
    countMax += Math.max(0, end - unmarkedFrom) + Math.max(0, takenEnd - it.unfinishedFrom)
  }
  return { ...records, count: Math.max(0, Math.min(records.count - markedCount, countMax)) }
}

/** @param records how many each topic holds. Throws QueueError and the client's errors. */
export async function countJobs(
  client: ClusterClient,
  shared: SharedState,
  summary: Summary | null,
  records: Readonly<Record<JobState, RecordCount | null>>,
): Promise<Counts> {
  const all = { waiting: records.waiting?.count ?? null, delayed: records.delayed?.count ?? null }
  const counts = { ...(summary?.format.subtractDiscards(all, summary) ?? all) }
  const { entryCount = 0, marks = [] } = summary ?? {}
  const hasState =
    entryCount + marks.length > 0 && (entryCount < LARGE_STATE_ENTRIES || shared.current !== null)
  for (const list of ['waiting', 'delayed'] as const) {
    const { count: recordCount, ends } = records[list] ?? {}
    if (!recordCount) continue
    try {
      const current = hasState && recordCount <= RECORDS_MAX ? await shared.readPart() : null
      if (current === null && list === 'waiting') continue
      const { layout } = shared
      const unacquired = await findUnacquiredRanges(client, { layout, current, marks }, list, false)
      // Later records were not counted, so they must not be subtracted.
      const ranges = unacquired.map((it) => ({
        ...it,
        to: Math.min(it.to, ends?.get(it.partition) ?? 0),
      }))
      const read = current === null ? await whereProbesLie(client, layout.delayed, ranges) : ranges
      const { probes, discards, isComplete } = await countOthers(client, read, current)
      const count = current !== null && isComplete ? recordCount - discards : (counts[list] ?? 0)
      counts[list] = Math.max(0, count - probes)
    } catch (error) {
      // Jobs that cannot be read can still be counted.
      const isDenied = error instanceof KafkaError && error.code === 'TOPIC_AUTHORIZATION_FAILED'
      if (!isDenied && !isUnreadable(error)) throw error
    }
  }
  return counts
}

/** A probe goes to the lowest level of its leader, which may have changed since. */
async function whereProbesLie(client: ClusterClient, topic: string, levels: readonly Backlog[]) {
  const { partitions } = await client.topic(topic)
  const lowest = new Map<string, number>()
  for (const it of partitions.toSorted((a, b) => b.partitionIndex - a.partitionIndex)) {
    lowest.set(`leader ${it.leaderId}`, it.partitionIndex)
    lowest.set(`preferred ${it.replicaNodes[0]}`, it.partitionIndex)
  }
  return levels.filter(({ partition }) => [...lowest.values()].includes(partition))
}

async function countOthers(
  client: ClusterClient,
  ranges: readonly Backlog[],
  state: Readonly<RowState> | null,
) {
  let [probes, discards, count, sizeBytes] = [0, 0, 0, 0]
  for (const range of ranges) {
    const to = Math.min(range.to, range.from + RECORDS_MAX + 1)
    for await (const page of fetchRecordPages(client, { ...range, to }, 'read_committed')) {
      for (const record of page) {
        const job = decodeJob(record, range.partitionLabel)
        if (isClockProbe(job)) probes += 1
        else if (state !== null && (isDiscarded(state, job) || isEmptied(state, job))) discards += 1
        sizeBytes += record.value?.length ?? 0
      }
      count += page.length
      if (count > RECORDS_MAX || sizeBytes > BYTES_MAX)
        return { probes, discards, isComplete: false }
    }
  }
  return { probes, discards, isComplete: true }
}
