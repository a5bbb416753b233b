/**
 * Counts and reads the unprocessed jobs: the records between a group's offsets and the log ends.
 */
import { partitionName } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { checkError, KafkaError } from '#client'
import type { ClusterClient } from '#client'
import { groupLag, groupOffsets, unreadRecords } from '#client/admin'
import type { CommittedPartitionOffset, GroupRef, PartitionLag } from '#client/admin'
import { listStartAndEndOffsets, partitionsOf } from '#client/offsets'
import type { Isolation } from '#client/offsets'
import { isClockProbe, decodeJob, withPlace } from './job-record.ts'
import type { JobRecord } from './job-record.ts'
import type { QueueLayout } from './layout.ts'
import { fetchRecordPages } from './pages.ts'
import type { PartitionOffsetRange } from './pages.ts'
import { fetchShareState } from './share-state.ts'

/** A `waiting` job is due and waits for a worker. A `delayed` one is not due yet. */
export type JobState = 'waiting' | 'delayed'

export interface StoredJob {
  readonly job: JobRecord
  /** When this record was written. Each retry or move of a job writes a new record. */
  readonly timestampMs: number
  /** Identifies the job's partition: see {@link Backlog.partitionLabel}. */
  readonly partitionLabel: string
  readonly offset: number
}

/** The range of a partition that its group has not consumed yet. */
export interface Backlog extends PartitionOffsetRange {
  /** The log start offset. */
  readonly start: number
  /** The group has finished all records below it. */
  readonly unfinishedFrom: number
  /** How many of its records the group has not finished. */
  readonly unfinishedCount: number
  /** True if the group may have finished records beyond `from`. */
  readonly isEstimate: boolean
  readonly topicUuid: Uuid
  /**
   * Identifies the partition: the topic's id (its name for delayed jobs) and the partition number.
   * A job without an id header gets the id `partitionLabel@offset`.
   */
  readonly partitionLabel: string
}

export interface RecordCount {
  readonly count: number
  /** By partition: the end of the records that were counted. */
  readonly ends: ReadonlyMap<number, number>
  /** How many of them are records of the option `topic`. */
  readonly externalCount?: number
}

/** Includes running jobs. A job that is being moved to another topic may count twice. */
export async function countBacklog(
  client: ClusterClient,
  layout: QueueLayout,
  state: JobState,
): Promise<RecordCount> {
  const lags = await backlogLag(client, layout, state)
  // A lag includes the records that were deleted unread.
  const counts = lags.map((it) =>
    Math.min(unreadRecords([it]), Math.max(0, (it.end ?? 0) - (it.start ?? 0))),
  )
  const { group: topic } = groupOf(layout, state)
  return {
    count: counts.reduce((sum, count) => sum + count, 0),
    externalCount: counts.reduce(
      (sum, count, at) => sum + (lags[at]?.topic === topic ? 0 : count),
      0,
    ),
    ends: new Map(lags.flatMap((it) => (it.topic === topic ? [[it.partition, it.end ?? 0]] : []))),
  }
}

/** The lag in each partition that the jobs' group reads. Throws if a log end offset is unknown. */
export async function backlogLag(
  client: ClusterClient,
  layout: QueueLayout,
  state: JobState,
  externalTopic?: string,
): Promise<PartitionLag[]> {
  const group = groupOf(layout, state)
  // Each group consumes the topic of the same name. Include it even without a committed offset.
  const topics = externalTopic === undefined ? [group.group] : [group.group, externalTopic]
  const included = topics.map((topic) => ({ topic, partition: 0 }))
  const partitions = await groupLag(client, [], await offsetsOf(client, group), included)
  if (partitions.some(({ end }) => end === null)) {
    checkError(errorCodes.LEADER_NOT_AVAILABLE, `count the jobs of group '${group.group}'`)
  }
  return partitions
}

/**
 * Returns the backlog of each partition. It reads the group's offsets first and the log end offsets
 * second, so that a job which is requeued meanwhile is still inside the range.
 *
 * @param isExact also skips every finished (acknowledged or archived) record beyond the share
 * group's start offset, if ACLs allow reading the share group's state. That takes more requests.
 */
export async function findBacklogs(
  client: ClusterClient,
  layout: QueueLayout,
  state: JobState,
  isExact = false,
): Promise<Backlog[]> {
  const group = groupOf(layout, state)
  const { topicId } = await client.topic(group.group)
  const partitions = await partitionsOf(client, [group.group], null)
  const endsBeforeLagRead =
    state === 'waiting' ? await listStartAndEndOffsets(client, partitions, 'read_committed') : null
  const offsets = await offsetsOf(client, group)
  const ends = await listStartAndEndOffsets(client, partitions, 'read_committed')
  const backlogs = partitions.map(async (partition) => {
    const name = partitionName(partition)
    const { start = 0, end = 0 } = ends.get(name) ?? {}
    const committed = offsets.find((it) => partitionName(it) === name)
    const acquiredEnd =
      committed === undefined
        ? start
        : estimateAcquiredEnd(committed, endsBeforeLagRead?.get(name)?.end)
    const partitionLabel = state === 'waiting' ? partitionName(topicId, partition.partition) : name
    const isEstimate = committed !== undefined && acquiredEnd > committed.offset
    const shareState =
      isExact && isEstimate ? await fetchShareState(client, group.group, partition) : null
    const unfinishedFrom = Math.max(start, committed?.offset ?? 0)
    return {
      ...partition,
      start,
      unfinishedFrom,
      unfinishedCount: Math.max(0, Math.min(committed?.lag ?? Infinity, end - unfinishedFrom)),
      isEstimate: isEstimate && shareState === null,
      topicUuid: topicId,
      from: Math.max(start, acquiredEnd, shareState?.finishedEnd ?? 0),
      to: end,
      partitionLabel,
    }
  })
  return Promise.all(backlogs)
}

/** Throws the client's errors. */
export async function* readJobs(
  client: ClusterClient,
  backlogs: readonly Backlog[],
  isolation: Isolation = 'read_committed',
): AsyncGenerator<StoredJob[]> {
  for (const backlog of backlogs) {
    const { partitionLabel } = backlog
    const partition = partitionName(backlog.topicUuid, backlog.partition)
    for await (const page of fetchRecordPages(client, backlog, isolation)) {
      const stored = page.map((record) => {
        const { timestampMs, offset, leaderEpoch } = record
        const job = withPlace(decodeJob(record, partitionLabel), { partition, leaderEpoch, offset })
        return { job, timestampMs, partitionLabel, offset }
      })
      yield stored.filter(({ job }) => !isClockProbe(job))
    }
  }
}

/**
 * Estimates the offset below which workers have acquired all records. A share group delivers in
 * order. So if its lag shows that n records beyond its start offset are finished, workers have
 * acquired at least those and the one at the start offset.
 *
 * @param end the log end offset, read before the lag was
 */
function estimateAcquiredEnd(
  { offset, lag }: CommittedPartitionOffset,
  end: number | undefined,
): number {
  const finishedCount = lag === undefined || end === undefined ? 0 : end - offset - lag
  return finishedCount > 0 ? offset + finishedCount + 1 : offset
}

function groupOf({ name, delayed }: QueueLayout, state: JobState): GroupRef {
  return state === 'waiting' ? { group: name, kind: 'share' } : { group: delayed, kind: 'consumer' }
}

/** The group's committed offsets. Empty if no worker has joined yet, so that it does not exist. */
async function offsetsOf(
  client: ClusterClient,
  group: GroupRef,
): Promise<CommittedPartitionOffset[]> {
  // On a cluster without any group, the coordinator lookup would create `__consumer_offsets`.
  if (await client.lacksCoordinatorTopicFor('group')) return []
  try {
    return await groupOffsets(client, group)
  } catch (error) {
    if (error instanceof KafkaError && error.errorCode === errorCodes.GROUP_ID_NOT_FOUND) return []
    throw error
  }
}
