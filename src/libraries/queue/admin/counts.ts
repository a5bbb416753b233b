/**
 * Counts a queue's jobs. Besides the jobs that will run, the topics hold cancelled jobs, duplicates
 * and clock probes, which must be subtracted. The shared state knows the number of cancelled jobs
 * and duplicates, but that number is off if a crash has duplicated or lost a record. So if a
 * topic's backlog is short, its records are read and counted exactly.
 */
import { KafkaError } from '#client'
import type { ClusterClient } from '#client'
import { isUnreadable } from '#client/consumer'
import { isEmptied } from '../state/emptying.ts'
import { hasUnrecordedMoves } from '../state/migration.ts'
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

/** A number for each list. Null if it is unknown. */
type Counts = Readonly<Record<JobState, number | null>>

/** What is read of each list. */
const LIMITS = { records: 1_000, bytes: 1024 * 1024 }

/** Leaves out the records that `cancelAll` has marked, unless their jobs run. Throws the client's errors. */
export async function withoutMarked(
  client: ClusterClient,
  { layout }: SharedState,
  summary: Summary | null,
  list: JobState,
  records: RecordCount | null,
): Promise<RecordCount | null> {
  if (!records?.count || summary?.marks === undefined) return records
  const all = await withMarkedEnds(client, summary.marks, await findBacklogs(client, layout, list))
  // Workers drop and delete marked records quickly, so all figures must be of one moment.
  let count = records.externalCount ?? 0
  for (const { mark, markedEnd, from, unfinishedCount } of all) {
    const markedCount = Math.max(0, markedEnd - Math.max(from, mark?.from ?? 0))
    count += Math.max(0, unfinishedCount - markedCount)
  }
  return { count, ends: new Map(all.map((it) => [it.partition, it.to])) }
}

/** @param records how many each topic holds. Throws QueueError and the client's errors. */
export async function countJobs(
  client: ClusterClient,
  shared: SharedState,
  summary: Summary | null,
  records: Readonly<Record<JobState, RecordCount | null>>,
): Promise<Counts> {
  const withoutDiscards = (list: JobState) =>
    records[list] && Math.max(0, records[list].count - (summary?.[list] ?? 0))
  const counts = { waiting: withoutDiscards('waiting'), delayed: withoutDiscards('delayed') }
  const readsAll = shared.current && hasUnrecordedMoves(shared.current, client.io.clock.wallMs())
  const limits = readsAll ? { records: Infinity, bytes: Infinity } : LIMITS
  const { entryCount = 0, marks = [] } = summary ?? {}
  const hasState =
    entryCount + marks.length > 0 && (entryCount < LARGE_STATE_ENTRIES || shared.current !== null)
  for (const list of ['waiting', 'delayed'] as const) {
    const { count: recordCount, ends } = records[list] ?? {}
    if (!recordCount) continue
    try {
      const current = hasState && recordCount <= limits.records ? await shared.readPart() : null
      if (current === null && list === 'waiting') continue
      const { layout } = shared
      const unacquired = await findUnacquiredRanges(client, { layout, current, marks }, list, false)
      // Later records were not counted, so they must not be subtracted.
      const ranges = unacquired.map((it) => ({
        ...it,
        to: Math.min(it.to, ends?.get(it.partition) ?? 0),
      }))
      const read = current === null ? await whereProbesLie(client, layout.delayed, ranges) : ranges
      const { probes, discards, isComplete } = await countOthers(client, read, current, limits)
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
  limits: typeof LIMITS,
) {
  let [probes, discards, count, sizeBytes] = [0, 0, 0, 0]
  for (const range of ranges) {
    const to = Math.min(range.to, range.from + limits.records + 1)
    for await (const page of fetchRecordPages(client, { ...range, to }, 'read_committed')) {
      for (const record of page) {
        const job = decodeJob(record, range.partitionLabel)
        if (isClockProbe(job)) probes += 1
        else if (state !== null && (isDiscarded(state, job) || isEmptied(state, job))) discards += 1
        sizeBytes += record.value?.length ?? 0
      }
      count += page.length
      if (count > limits.records || sizeBytes > limits.bytes)
        return { probes, discards, isComplete: false }
    }
  }
  return { probes, discards, isComplete: true }
}
