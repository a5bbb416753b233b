/**
 * Reads a queue's dead letters, and takes them out. Their topic holds exactly the letters that
 * nobody has dealt with, so that no second record of state is needed.
 */
import { partitionName } from '../../base/index.ts'
import type { TopicPartition } from '../../base/index.ts'
import { deleteRecords } from '../../client/admin/index.ts'
import { checkError } from '../../client/index.ts'
import type { ClusterClient, ConsumedRecord } from '../../client/index.ts'
import { logEnds, partitionsOf } from '../../client/offsets/index.ts'
import { failureOf, jobOf, newClaim, originOf } from './job-record.ts'
import type { Failure, JobRecord } from './job-record.ts'
import type { JobStore } from './job-store.ts'
import type { Layout } from './layout.ts'
import { pagesOf } from './pages.ts'
import type { Range } from './pages.ts'

export interface StoredLetter extends Failure {
  readonly job: JobRecord
  readonly timestampMs: number
  readonly offset: number
  readonly origin: string
  /** A broker has written it for another group, whose members may have no right to add jobs. */
  readonly isForeign: boolean
}

/** A broker adds this header to its letters (KIP-1191), after any of the record's own. */
const GROUP_HEADER = '__dlq.errors.group'

/** The letters that exist at the call, oldest first. Throws the client's errors. */
export async function* readDeadLetters(
  client: ClusterClient,
  layout: Layout,
): AsyncGenerator<StoredLetter> {
  for (const range of await rangesOf(client, layout)) {
    for await (const page of lettersIn(client, layout, range)) yield* page
  }
}

/** `ends` has the end offset of each partition. Throws the client's errors. */
export async function countDeadLetters(
  client: ClusterClient,
  layout: Layout,
): Promise<{ count: number; ends: number[] }> {
  const ranges = await rangesOf(client, layout)
  const count = ranges.reduce((sum, { from, to }) => sum + to - from, 0)
  return { count, ends: ranges.map(({ to }) => to) }
}

interface RemovalOptions {
  /** From {@link countDeadLetters}. Letters that have come since then stay. */
  readonly ends?: readonly number[] | undefined
  readonly onRemoved: (id: string) => void
  /** Null if the caller may not use the queue's shared state. */
  readonly lock: { check(): Promise<void> } | null
}

/**
 * Takes letters out of their topic, and returns their number. A log loses records only at its
 * start, so older letters that stay are written to its end first. A failure in between leaves
 * letters twice, and loses none. The job of a retried letter claims the letter's origin, so that it
 * runs once even if it is written twice.
 *
 * @param ids null: all
 */
export async function removeDeadLetters(
  store: JobStore,
  purpose: 'retry' | 'delete',
  ids: readonly string[] | null,
  { ends, onRemoved, lock }: RemovalOptions,
): Promise<number> {
  const { client, layout } = store
  const wanted = ids === null ? null : new Set(ids)
  const isChosen = ({ job, isForeign }: StoredLetter): boolean =>
    (wanted?.has(job.id) ?? true) && !(isForeign && purpose === 'retry')
  const move = async (letter: StoredLetter): Promise<void> => {
    const { job, origin, timestampMs } = letter
    if (!isChosen(letter)) return store.writeDeadLetter(job, letter, timestampMs)
    if (purpose === 'delete') return
    const claim = lock && newClaim(client.io.entropy, `letter ${origin}`, Math.max(timestampMs, 0))
    await store.requeue({ ...job, attempts: 0, interruptions: 0, claim })
  }
  let count = 0
  for (const whole of await rangesOf(client, layout, ends)) {
    const to = wanted === null ? whole.to : await endOfChosen(store, whole, isChosen)
    if (to === whole.from) continue
    // This deletes nothing. Without the right to delete, each call would run the jobs once more.
    await deleteBefore(client, whole, whole.from)
    for await (const page of lettersIn(client, layout, { ...whole, to })) {
      await lock?.check()
      await Promise.all(page.map(move))
      await deleteBefore(client, whole, (page.at(-1)?.offset ?? -1) + 1)
      const removed = page.filter(isChosen)
      count += removed.length
      for (const { job } of removed) onRemoved(job.id)
    }
  }
  return count
}

async function endOfChosen(
  { client, layout }: JobStore,
  range: Range,
  isChosen: (letter: StoredLetter) => boolean,
): Promise<number> {
  let end = range.from
  for await (const page of lettersIn(client, layout, range)) {
    const last = page.findLast(isChosen)
    if (last !== undefined) end = last.offset + 1
  }
  return end
}

async function deleteBefore(
  client: ClusterClient,
  { topic, partition }: TopicPartition,
  newStart: number,
): Promise<void> {
  const [answer] = await deleteRecords(client, [{ topic, partition, newStart }])
  checkError(answer?.errorCode ?? -1, `delete records of topic '${topic}'`)
}

/** @param endsMax by partition */
async function rangesOf(
  client: ClusterClient,
  { dead }: Layout,
  endsMax?: readonly number[],
): Promise<Range[]> {
  const partitions = await partitionsOf(client, [dead], null)
  const ends = await logEnds(client, partitions)
  return partitions.map((partition) => {
    const { start = 0, end = 0 } = ends.get(partitionName(partition)) ?? {}
    const to = endsMax === undefined ? end : Math.min(end, endsMax[partition.partition] ?? 0)
    return { ...partition, from: start, to: Math.max(start, to) }
  })
}

/** Yields no empty page. */
async function* lettersIn(
  client: ClusterClient,
  { name }: Layout,
  range: Range,
): AsyncGenerator<StoredLetter[]> {
  for await (const page of pagesOf(client, range)) {
    yield page.map((record) => letterOf(record, range, name))
  }
}

function letterOf(record: ConsumedRecord, partition: TopicPartition, queue: string): StoredLetter {
  const { offset, timestampMs } = record
  // With its time, because a topic that is made anew or restored has the same offsets again.
  const origin = originOf(record) ?? `${partition.partition}@${offset}/${timestampMs}`
  const job = jobOf(record, partitionName(partition))
  const letter = { ...failureOf(record), job, origin, offset, timestampMs, isForeign: false }
  const group = record.headers.findLast(({ key }) => key === GROUP_HEADER)
  if (group === undefined || group.value?.toString() === queue) return letter
  const error = `This is no job of the queue, and cannot be retried. The group '${group.value?.toString()}' has named the topic for its own dead letters`
  // A copy of the letter must say so too.
  return { ...letter, error, job: { ...job, headers: [...job.headers, group] }, isForeign: true }
}
