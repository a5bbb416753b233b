/** Finds the records that a ShareFetch has acquired, and words their acknowledgement (KIP-932). */
import type { ConsumedRecord, RecordSource } from '../record.ts'
import type { FetchedBatch } from './fetch.ts'

/** Accept: it is done. Release: deliver it again. Reject: it cannot be done, so never again. */
export type Verdict = 'accept' | 'release' | 'reject'

/** `gap` is for an offset without a record: one that was compacted away, or a transaction marker. */
const TYPES = { gap: 0, accept: 1, release: 2, reject: 3 } as const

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

export interface AcknowledgementBatch {
  readonly firstOffset: number
  lastOffset: number
  readonly acknowledgeTypes: [number]
}

/**
 * Acknowledges every offset of the ranges, in as few batches as one type for each allows.
 *
 * @param verdicts by offset, for every record in the ranges
 */
export function acknowledgementsOf(
  ranges: readonly AcquiredRange[],
  verdicts: ReadonlyMap<number, Verdict>,
): AcknowledgementBatch[] {
  const batches: AcknowledgementBatch[] = []
  for (const { firstOffset, lastOffset } of ranges) {
    for (let offset = firstOffset; offset <= lastOffset; offset += 1) {
      const type = TYPES[verdicts.get(offset) ?? 'gap']
      const last = batches.at(-1)
      if (last?.acknowledgeTypes[0] === type && last.lastOffset + 1 === offset) last.lastOffset += 1
      else batches.push({ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [type] })
    }
  }
  return batches
}
