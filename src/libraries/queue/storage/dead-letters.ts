/**
 * Reads, retries and deletes a queue's dead letters. The dead-letter topic holds exactly the dead
 * letters that are neither retried nor deleted, so no other state is needed.
 */
import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { checkError } from '#client'
import type { ClusterClient, ConsumedRecord } from '#client'
import { deleteRecords } from '#client/admin'
import { listStartAndEndOffsets, partitionsOf } from '#client/offsets'
import {
  addedMsOf,
  failureOf,
  decodeJob,
  newDedupClaim,
  deadLetterOriginOf,
  withoutPlaces,
} from './job-record.ts'
import type { JobFailure, JobRecord } from './job-record.ts'
import type { JobStore } from './job-store.ts'
import type { QueueLayout } from './layout.ts'
import { fetchRecordPages } from './pages.ts'
import type { PartitionOffsetRange } from './pages.ts'

export interface StoredDeadLetter extends JobFailure {
  readonly job: JobRecord
  readonly timestampMs: number
  readonly offset: number
  /**
   * The partition, offset and timestamp of the original record. It stays the same when
   * {@link removeDeadLetters} copies the record to the end of the topic.
   */
  readonly origin: string
  /**
   * True if a broker wrote it for another share group. It is never retried, because that group's
   * members may not be authorized to add jobs to this queue.
   */
  readonly isForeign: boolean
}

/**
 * A broker adds this header to the dead letters that it writes (KIP-1191), after the record's
 * original headers. Its value is the share group's id.
 */
const GROUP_HEADER = '__dlq.errors.group'

/** Yields the dead letters that exist at the call, in the topic's order. Throws the client's errors. */
export async function* readDeadLetters(
  client: ClusterClient,
  layout: QueueLayout,
): AsyncGenerator<StoredDeadLetter> {
  for (const range of await rangesOf(client, layout)) {
    for await (const page of deadLettersIn(client, layout, range)) yield* page
  }
}

/** `ends` has the end offset of each partition. Throws the client's errors. */
export async function countDeadLetters(
  client: ClusterClient,
  layout: QueueLayout,
): Promise<{ count: number; ends: number[] }> {
  const ranges = await rangesOf(client, layout)
  const count = ranges.reduce((sum, { from, to }) => sum + to - from, 0)
  return { count, ends: ranges.map(({ to }) => to) }
}

interface RemovalOptions {
  /** End offsets from {@link countDeadLetters}. Dead letters written after them are kept. */
  readonly ends?: readonly number[] | undefined
  /** Of several dead letters with an id, only that with this {@link StoredDeadLetter.origin} goes. */
  readonly origin?: string | undefined
  readonly onRemoved: (id: string) => void
  /** Updates the job's row in the shared state. */
  readonly record: (job: JobRecord, event: 'dead' | 'stored') => Promise<void>
  /**
   * The lock that excludes other callers. Null if ACLs deny access to the queue's replicated state
   * machine, which stores the lock.
   */
  readonly lock: { renewOrThrow(): Promise<void> } | null
}

/**
 * Removes dead letters from their topic, and returns their number. DeleteRecords can only remove a
 * prefix of a log, so older dead letters that must be kept are first copied to its end. A failure
 * in between duplicates them, and loses none. A retried job uses the dead letter's `origin` as its
 * deduplication key, so it runs once even if it is written twice.
 *
 * @param ids the job ids of the dead letters to remove, or null for all
 */
export async function removeDeadLetters(
  store: JobStore,
  purpose: 'retry' | 'delete',
  ids: readonly string[] | null,
  { ends, origin: onlyOrigin, onRemoved, record, lock }: RemovalOptions,
): Promise<number> {
  const { client, layout } = store
  const idsToRemove = ids === null ? null : new Set(ids)
  const shouldRemove = ({ job, origin, isForeign }: StoredDeadLetter): boolean =>
    (idsToRemove?.has(job.id) ?? true) &&
    (onlyOrigin ?? origin) === origin &&
    !(isForeign && purpose === 'retry')
  /** How many retried jobs were too large, and are dead letters again. */
  let refusedCount = 0
  const retryOrKeep = async (letter: StoredDeadLetter): Promise<void> => {
    const { job, origin, timestampMs } = letter
    if (!shouldRemove(letter)) return store.writeDeadLetter(job, letter, timestampMs)
    // Nobody has recorded that yet if the broker has written the letter, or its worker has crashed.
    if (!letter.isForeign) await record(job, 'dead')
    if (purpose === 'delete') return
    // A claim is a deduplication key with a time window. Deduplication needs the same replicated
    // state machine as the lock, so without the lock the job is requeued without a claim.
    const claim =
      lock && newDedupClaim(client.io.entropy, `letter ${origin}`, Math.max(timestampMs, 0))
    // `interruptions` counts the deliveries that a worker never acknowledged, as after a crash.
    // A letter that a broker wrote may name the job's first record, which `cancelAll` may have marked.
    const retried = {
      ...withoutPlaces(job),
      attempts: 0,
      interruptions: 0,
      claim,
      addedMs: addedMsOf(job),
    }
    if ((await store.requeue(retried)) === null) await record(retried, 'stored')
    else refusedCount += 1
  }
  let count = 0
  for (const range of await rangesOf(client, layout, ends)) {
    const to = idsToRemove === null ? range.to : await findRemovalEnd(store, range, shouldRemove)
    if (to === range.from) continue
    // This deletes nothing, and only checks the DELETE permission. Without that permission, each
    // call would requeue the jobs and then fail to remove their dead letters.
    await deleteBefore(client, range, range.from)
    for await (const page of deadLettersIn(client, layout, { ...range, to })) {
      await lock?.renewOrThrow()
      await Promise.all(page.map(retryOrKeep))
      await deleteBefore(client, range, (page.at(-1)?.offset ?? -1) + 1)
      const removed = page.filter(shouldRemove)
      count += removed.length
      for (const { job } of removed) onRemoved(job.id)
    }
  }
  return count - refusedCount
}

/** Returns the offset after the last dead letter to remove, or `range.from` if there is none. */
async function findRemovalEnd(
  { client, layout }: JobStore,
  range: PartitionOffsetRange,
  shouldRemove: (letter: StoredDeadLetter) => boolean,
): Promise<number> {
  let end = range.from
  for await (const page of deadLettersIn(client, layout, range)) {
    const last = page.findLast(shouldRemove)
    if (last !== undefined) end = last.offset + 1
  }
  return end
}

async function deleteBefore(
  client: ClusterClient,
  { topic, partition }: TopicPartition,
  newStart: number,
): Promise<void> {
  const [result] = await deleteRecords(client, [{ topic, partition, newStart }])
  checkError(result?.errorCode ?? -1, `delete records of topic '${topic}'`)
}

/** @param endsMax upper bounds for the end offsets, by partition */
async function rangesOf(
  client: ClusterClient,
  { dead }: QueueLayout,
  endsMax?: readonly number[],
): Promise<PartitionOffsetRange[]> {
  const partitions = await partitionsOf(client, [dead], null)
  const offsets = await listStartAndEndOffsets(client, partitions)
  return partitions.map((partition) => {
    const { start = 0, end = 0 } = offsets.get(partitionName(partition)) ?? {}
    const to = endsMax === undefined ? end : Math.min(end, endsMax[partition.partition] ?? 0)
    return { ...partition, from: start, to: Math.max(start, to) }
  })
}

/** Yields no empty page. */
async function* deadLettersIn(
  client: ClusterClient,
  { name }: QueueLayout,
  range: PartitionOffsetRange,
): AsyncGenerator<StoredDeadLetter[]> {
  for await (const page of fetchRecordPages(client, range)) {
    yield page.map((record) => deadLetterOf(record, range, name))
  }
}

function deadLetterOf(
  record: ConsumedRecord,
  partition: TopicPartition,
  queue: string,
): StoredDeadLetter {
  const { offset, timestampMs } = record
  // Include the timestamp, because a recreated or restored topic reuses offsets.
  const origin = deadLetterOriginOf(record) ?? `${partition.partition}@${offset}/${timestampMs}`
  const job = decodeJob(record, partitionName(partition))
  const letter = { ...failureOf(record), job, origin, offset, timestampMs, isForeign: false }
  const group = record.headers.findLast(({ key }) => key === GROUP_HEADER)
  if (group === undefined || group.value?.toString() === queue) return letter
  const error = `This record is not a job of this queue, and cannot be retried. Share group '${group.value?.toString()}' uses this topic as its dead-letter topic`
  // Keep the group header, so that a copy of this dead letter is recognized as foreign too.
  return { ...letter, error, job: { ...job, headers: [...job.headers, group] }, isForeign: true }
}
