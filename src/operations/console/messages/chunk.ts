/**
 * Turns one fetch response into records, and finds out whether their transactions are committed,
 * aborted or open.
 */
import { isTransactional, offsetEndOf, wholeBatches } from '#kafka/records'
import type { RecordView } from '#kafka/records'
import { AbortedFilter, batchesOf } from '#client/consumer'
import type { FetchedPartition } from '#client/consumer'
import type { DecodedParts } from '#client/decoding'
import type { Isolation } from '#client/offsets'
import type { Range, Transaction } from '../contract/index.ts'

export interface ChunkRecord extends RecordView {
  readonly transaction?: Transaction | undefined
  /** The broker has set its timestamp. */
  readonly hasAppendTime?: boolean
  /** Only in the coordinators' topics. */
  readonly decoded?: DecodedParts | undefined
}

/** The records of one fetch. `next` is where the next fetch begins, and at most the range's `to`. */
export interface Chunk {
  readonly records: readonly ChunkRecord[]
  readonly next: number
}

/** Compressed batches grow when they are read. A chunk ends with the batch that passes this size. */
const CHUNK_BYTES = 16 * 1024 * 1024
const RECORD_OVERHEAD_BYTES = 200
const HEADER_OVERHEAD_BYTES = 32

/**
 * Reads from the start of `range`. Transaction markers, empty batches and the gaps of compaction
 * move `next` and give no record.
 *
 * Only read_uncommitted returns the records of open transactions, and only read_committed tells
 * which transactions were aborted. So batches of ended transactions are fetched a second time.
 */
export async function readChunk(
  fetch: (isolation: Isolation) => Promise<FetchedPartition>,
  range: Range,
): Promise<Chunk> {
  const all = await fetch('read_uncommitted')
  const hasEnded = [...transactionsOf(all).values()].includes('committed')
  return chunkOf(hasEnded ? await fetch('read_committed') : all, range)
}

/** About how many bytes a record takes in memory, or in an answer. */
export function sizeOf({ key, value, headers }: RecordView): number {
  let sizeBytes = RECORD_OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0)
  for (const it of headers)
    sizeBytes += HEADER_OVERHEAD_BYTES + it.key.length + (it.value?.length ?? 0)
  return sizeBytes
}

/** The state of each transactional batch, by the offset at which the batch ends. */
function transactionsOf(fetched: FetchedPartition): Map<number, Transaction> {
  const { records, abortedTransactions, lastStableOffset } = fetched
  const states = new Map<number, Transaction>()
  if (records === null) return states
  const filter = new AbortedFilter(abortedTransactions)
  for (const header of wholeBatches(records)) {
    const outcome = filter.passes(records, header) ? 'committed' : 'aborted'
    if (!isTransactional(header)) continue
    states.set(offsetEndOf(header), header.baseOffset < lastStableOffset ? outcome : 'pending')
  }
  return states
}

function chunkOf(fetched: FetchedPartition, { from, to }: Range): Chunk {
  const transactions = transactionsOf(fetched)
  const records: ChunkRecord[] = []
  let next = from
  let sizeBytes = 0
  // Without the list of aborted transactions, `batchesOf` hides none of their records.
  for (const batch of batchesOf({ ...fetched, abortedTransactions: null }, from, -1)) {
    const transaction = transactions.get(batch.offsetEnd)
    const hasAppendTime = batch.source.timestampType === 'logappend'
    for (const it of batch.records) {
      if (it.offset < to)
        records.push(transaction || hasAppendTime ? { ...it, transaction, hasAppendTime } : it)
      sizeBytes += sizeOf(it)
    }
    next = Math.min(batch.offsetEnd, to)
    if (next === to || sizeBytes > CHUNK_BYTES) break
  }
  return { records, next }
}
