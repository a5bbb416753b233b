/**
 * Finds the records that a ShareFetch has acquired, and builds their acknowledgements (KIP-932).
 */
import { isTransactional, wholeBatches } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import type { ConsumedRecord, RecordSource } from '../record.ts'
import { batchesOf, isUnreadable } from './fetch.ts'
import type { FetchedBatch, FetchedPartition } from './fetch.ts'

/** Accept: it is done. Release: deliver it again. Reject: it cannot be done, so never again. */
export type Verdict = 'accept' | 'release' | 'reject'

/** `gap` is for an offset without a record: one that was compacted away, or a transaction marker. */
const TYPES = { gap: 0, accept: 1, release: 2, reject: 3, renew: 4 } as const

export type AcknowledgeType = keyof typeof TYPES

export interface AcquiredRange {
  readonly firstOffset: number
  readonly lastOffset: number
  readonly deliveryCount: number
}

/** Records of one batch that are locked for this member. */
export interface AcquiredBatch {
  readonly source: RecordSource
  readonly records: readonly ConsumedRecord[]
  /** 1 at their first delivery. */
  readonly deliveryCount: number
}

/** Leaves out what was not acquired: a broker sends whole batches, of which others may hold a part. */
export function acquiredBatches(
  batches: Iterable<FetchedBatch>,
  ranges: readonly AcquiredRange[],
): AcquiredBatch[] {
  const found: Array<AcquiredBatch & { records: ConsumedRecord[] }> = []
  let index = 0
  for (const { source, records } of batches) {
    for (const record of records) {
      while ((ranges[index]?.lastOffset ?? Infinity) < record.offset) index += 1
      const { firstOffset = Infinity, deliveryCount = 0 } = ranges[index] ?? {}
      if (record.offset < firstOffset) continue
      const last = found.at(-1)
      if (last?.source === source && last.deliveryCount === deliveryCount) last.records.push(record)
      else found.push({ source, records: [record], deliveryCount })
    }
  }
  return found
}

export interface AcquiredOffset {
  readonly offset: number
  readonly deliveryCount: number
  /** Null for a gap, or if it is `unreadable`. */
  readonly record: ConsumedRecord | null
  /** Of the record's batch; -1 without a record. */
  readonly leaderEpoch: number
  /** Whether a transaction has written the record. */
  readonly isTransactional: boolean
  /** Why it may be no gap: a batch of the answer cannot be read. */
  readonly unreadable: Error | null
}

/** Every offset that a fetch has acquired in one partition, for a member that judges them one by one. */
export function acquiredOffsets(
  fetched: Pick<FetchedPartition, 'topic' | 'partitionIndex' | 'records'> & {
    readonly acquiredRecords: readonly AcquiredRange[]
  },
  nodeId: number,
): AcquiredOffset[] {
  const { acquiredRecords: ranges } = fetched
  const records = new Map<number, { record: ConsumedRecord; header: BatchHeader }>()
  const bytes = fetched.records ?? Buffer.alloc(0)
  // A broker sends a whole batch even for one record.
  const [first, last] = [ranges[0]?.firstOffset ?? 0, ranges.at(-1)?.lastOffset ?? -1]
  let failure: Error | null = null
  // One by one, so that a damaged batch does not cost the records of those behind it.
  for (const header of wholeBatches(bytes)) {
    const batch = bytes.subarray(header.position, header.position + header.sizeBytes)
    // The broker acquires no aborted records for a group that reads only committed ones.
    const one = { ...fetched, records: batch, abortedTransactions: null }
    try {
      const [read] = batchesOf(one, first, nodeId, last + 1)
      for (const record of read?.records ?? []) records.set(record.offset, { record, header })
    } catch (error) {
      if (!isUnreadable(error)) throw error
      failure ??= error as Error
    }
  }
  return Array.from(offsetsOf(ranges), ({ offset, deliveryCount }) => {
    const { record = null, header } = records.get(offset) ?? {}
    return {
      offset,
      deliveryCount,
      record,
      leaderEpoch: header?.leaderEpoch ?? -1,
      isTransactional: header !== undefined && isTransactional(header),
      unreadable: record === null ? failure : null,
    }
  })
}

export interface AcknowledgementBatch {
  readonly firstOffset: number
  lastOffset: number
  readonly acknowledgeTypes: [number]
}

/**
 * Acknowledges every offset of the ranges.
 *
 * @param verdicts by offset, for every record in the ranges
 */
export function acknowledgementsOf(
  ranges: readonly AcquiredRange[],
  verdicts: ReadonlyMap<number, Verdict>,
): AcknowledgementBatch[] {
  return acknowledgementBatches(
    Array.from(offsetsOf(ranges), ({ offset }) => [offset, verdicts.get(offset) ?? 'gap']),
  )
}

/**
 * Acknowledges single offsets, in as few batches as one type for each allows.
 *
 * @param types by ascending offset
 */
export function acknowledgementBatches(
  types: Iterable<readonly [offset: number, type: AcknowledgeType]>,
): AcknowledgementBatch[] {
  const batches: AcknowledgementBatch[] = []
  for (const [offset, name] of types) {
    const type = TYPES[name]
    const last = batches.at(-1)
    if (last?.acknowledgeTypes[0] === type && last.lastOffset + 1 === offset) last.lastOffset += 1
    else batches.push({ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [type] })
  }
  return batches
}

export function renews({ acknowledgeTypes: [type] }: AcknowledgementBatch): boolean {
  return type === TYPES.renew
}

function* offsetsOf(ranges: readonly AcquiredRange[]) {
  for (const { firstOffset, lastOffset, deliveryCount } of ranges) {
    for (let offset = firstOffset; offset <= lastOffset; offset += 1)
      yield { offset, deliveryCount }
  }
}
