/** Reads an offset range of a partition page by page, with bounded memory. */
import type { TopicPartition } from '#foundation/base'
import type { ClusterClient } from '#client'
import { FetchLoop } from '#client/consumer'
import type { FetchedBatch } from '#client/consumer'
import type { Isolation } from '#client/offsets'
import { withLeaderEpoch } from './job-record.ts'
import type { FetchedRecord } from './job-record.ts'

export interface PartitionOffsetRange extends TopicPartition {
  readonly from: number
  /** Exclusive. */
  readonly to: number
}

/** The limits of one page. */
const PAGE_RECORDS = 5_000
const PAGE_BYTES = 4 * 1024 * 1024

/**
 * Yields no empty page, and skips records that are deleted meanwhile. Throws the client's errors.
 */
export async function* fetchRecordPages(
  client: ClusterClient,
  range: PartitionOffsetRange,
  isolation: Isolation = 'read_uncommitted',
): AsyncGenerator<FetchedRecord[]> {
  for (let { from } = range; from < range.to;) {
    const page: FetchedRecord[] = []
    let sizeBytes = 0
    // The fetch loop's callback for each batch. Resolves with the offset at which the loop must
    // stop, or with null to continue.
    const addToPage = ({ source, records, offsetEnd }: FetchedBatch): Promise<number | null> => {
      for (const record of records) {
        page.push(withLeaderEpoch(record, source.leaderEpoch))
        sizeBytes += record.value?.length ?? 0
      }
      const isFull = page.length >= PAGE_RECORDS || sizeBytes >= PAGE_BYTES
      return Promise.resolve(isFull ? offsetEnd : null)
    }
    const { signal } = new AbortController()
    const options = { isolation, signal, take: addToPage, warn: () => {} }
    const loop = new FetchLoop(client, [{ ...range, from }], options)
    await loop.run()
    from = loop.positions[0]?.position ?? range.to
    if (page.length > 0) yield page
  }
}
