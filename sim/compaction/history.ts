/**
 * Everything that was committed to a compacted log. Whatever the cleaner removes from a replica:
 *
 * - Every record that it has is unchanged: offset, key, value and timestamp.
 * - A read_committed consumer sees nothing aborted, and ends with the newest value of each key.
 * - Every transaction that has a batch has its marker, unless it is still open.
 * - A new follower would learn each leader epoch's start and each producer's last sequence number.
 */
import {
  ABORT,
  isControl,
  isTransactional,
  readControlRecord,
  readRecords,
  wholeBatches,
} from '#kafka/records'
import type { BatchHeader, RecordView } from '#kafka/records'
import type { PartitionLog, ReadCache } from '#storage/log'
import { Violation } from '../violation.ts'

interface Batch {
  readonly header: BatchHeader
  readonly records: readonly RecordView[]
  isAborted: boolean
}

export class History {
  readonly #batches: Batch[] = []
  readonly #records = new Map<number, string>()
  readonly #open = new Map<number, Batch[]>()

  /** Adds a batch that has its offsets. */
  add(buffer: Buffer): void {
    for (const batch of batchesIn(buffer)) {
      const { header, records } = batch
      const open = this.#open.get(header.producerId) ?? []
      this.#batches.push(batch)
      for (const record of records) this.#records.set(record.offset, describe(record))
      if (isControl(header)) {
        for (const one of open) one.isAborted = isAbortMarker(batch)
        this.#open.delete(header.producerId)
      } else if (isTransactional(header)) this.#open.set(header.producerId, [...open, batch])
    }
  }

  /** Checks a replica that has caught up. Throws Violation. */
  check(log: PartitionLog, found: readonly Batch[]): void {
    for (const record of found.flatMap(({ records }) => records)) {
      expectSame(
        'changed',
        `offset ${record.offset}`,
        describe(record),
        this.#records.get(record.offset),
      )
    }
    const firstOffsets = [...this.#open.values()].map(([first]) => first?.header.baseOffset ?? 0)
    const stableEnd = Math.min(log.logEnd, ...firstOffsets)
    expectSame('hanging', 'the last stable offset', log.lastStableOffset, stableEnd)
    const written = new Map(this.#batches.map((batch) => [batch.header.baseOffset, batch]))
    for (const { header, records, isAborted } of found) {
      if (records.length === 0) continue
      const wanted = written.get(header.baseOffset)?.isAborted
      expectSame('aborted', `"is aborted" of offset ${header.baseOffset}`, isAborted, wanted)
    }
    const [has, wanted] = [factsOf(found, stableEnd), factsOf(this.#batches, stableEnd)]
    for (const name of new Set([...has.keys(), ...wanted.keys()])) {
      expectSame('compaction', name, has.get(name), wanted.get(name))
    }
  }
}

/** What a reader learns from the batches. Compaction must change none of it. */
function factsOf(batches: readonly Batch[], stableEnd: number): Map<string, unknown> {
  const facts = new Map<string, unknown>()
  let epoch = 0
  for (const { header, records, isAborted } of batches) {
    const { producerId, baseOffset, leaderEpoch } = header
    if (leaderEpoch > epoch) facts.set(`the start of epoch ${leaderEpoch}`, baseOffset)
    epoch = leaderEpoch
    if (isTransactional(header)) {
      facts.set(`the transaction of producer ${producerId}`, isControl(header) ? undefined : 'open')
    }
    if (isControl(header)) continue
    if (producerId >= 0) facts.set(`the sequence of producer ${producerId}`, header.baseSequence)
    if (isAborted || baseOffset >= stableEnd) continue
    for (const { key, value } of records)
      facts.set(`key ${key?.toString('hex')}`, value?.toString())
  }
  return facts
}

/** Reads the committed batches, and marks the aborted ones as a consumer does. Throws Violation. */
export async function consume(log: PartitionLog, cache?: ReadCache): Promise<Batch[]> {
  const batches: Batch[] = []
  const options = { maxBytes: 700, offsetEndMax: log.highWatermark, minOneBatch: true, cache }
  for (let offset = log.logStart; offset < options.offsetEndMax;) {
    // The log keeps bytes for sharing only once two readers have wanted the same.
    if (cache !== undefined) await log.read(offset, options)
    const result = await log.read(offset, { ...options, abortedTransactions: true })
    if (result.kind !== 'batches' || result.offsetEnd === offset) {
      throw new Violation('read', `offset ${offset} gives ${JSON.stringify(result)}`)
    }
    const aborted = new Set(result.abortedTransactions)
    for (const batch of batchesIn(result.buffer)) {
      const { header } = batch
      const begun = [...aborted].filter(
        (txn) => txn.producerId === header.producerId && txn.firstOffset <= header.baseOffset,
      )
      if (isAbortMarker(batch)) for (const txn of begun) aborted.delete(txn)
      batch.isAborted = begun.length > 0 && !isControl(header)
      batches.push(batch)
    }
    offset = result.offsetEnd
  }
  return batches
}

/** After a quiet time, only one value per key and a few headers may be left. Throws Violation. */
export function checkCompacted(batches: readonly Batch[], headersMax: number): void {
  const data = batches.filter(({ header, records }) => !isControl(header) && records.length > 0)
  const keys = new Set<string | undefined>()
  for (const { records, isAborted } of data) {
    for (const { key, value, offset } of records) {
      if (isAborted || value === null || keys.has(key?.toString('hex'))) {
        throw new Violation('not compacted', `the record at offset ${offset} should be gone`)
      }
      keys.add(key?.toString('hex'))
    }
  }
  const empty = batches.filter(({ records }) => records.length === 0).length
  const markers = batches.length - data.length - empty
  if (empty > headersMax || markers > data.length + headersMax) {
    throw new Violation('not compacted', `${empty} empty batches and ${markers} markers are left`)
  }
}

function batchesIn(buffer: Buffer): Batch[] {
  return [...wholeBatches(buffer)].map((header) => ({
    header,
    records: readRecords(buffer, header),
    isAborted: false,
  }))
}

function isAbortMarker({ header, records: [record] }: Batch): boolean {
  return isControl(header) && record !== undefined && readControlRecord(record).type === ABORT
}

function describe({ key, value, timestampMs }: RecordView): string {
  return `${key?.toString('hex')}=${value?.toString('hex')} at ${timestampMs}`
}

function expectSame(checker: string, what: string, found: unknown, wanted: unknown): void {
  if (found === wanted) return
  throw new Violation(checker, `${what} is ${String(found)}, wanted ${String(wanted)}`)
}
