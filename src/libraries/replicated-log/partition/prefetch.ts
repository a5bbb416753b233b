/**
 * Sends the requests for opening a log before their answers are needed, so that they share round
 * trips. Each request is tried once. After a failure, the step that needs the answer sends the
 * request as usual, with its retries and its errors.
 */
import { AssertionError } from '#foundation/base'
import type { Partition } from './partition.ts'
import { Reader } from './reader.ts'
import { syncOnce } from './sync.ts'

/** Fills {@link Partition.prefetched} with one fetch from the known start. */
export async function prefetch(partition: Partition): Promise<void> {
  const reader = new Reader(partition, { offset: partition.start, lastEpoch: -1 })
  const batches = (await nullIfFailed(reader.poll())) ?? []
  partition.prefetched = batches.flatMap(({ records }) => records)
}

/** For a partition that may be trimmed. Resolves with its end, or null if that is not proven. */
export async function syncAndPrefetch(partition: Partition): Promise<number | null> {
  if ((await nullIfFailed(syncOnce(partition))) === null) return null
  if (partition.start < partition.end) await prefetch(partition)
  return partition.end
}

export function nullIfFailed<T>(request: Promise<T>): Promise<T | null> {
  return request.catch((error: unknown) => {
    if (error instanceof AssertionError) throw error
    return null
  })
}
