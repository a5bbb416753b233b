/**
 * `N.txnindex`: the aborted transactions whose marker lies in the segment. Entries of 34 bytes:
 * version 0 (int16), producer id, first offset, last offset (the marker), last stable offset at the
 * time of the abort (int64 each). The file does not exist until the segment has an aborted
 * transaction (org.apache.kafka.storage.internals.log.AbortedTxn). The log keeps it for Apache
 * Kafka. Highwater's reads use the transaction markers instead, unless the markers are corrupt
 * (read/aborts.ts).
 *
 * The generator methods yield file reads (disk/read-steps.ts), which may run on the event loop if
 * `inPageCache` is true.
 */
import { readInt64, writeInt64 } from '#foundation/base'
import type { DirWriter } from '../disk/dir-writer.ts'
import type { ReadSteps } from '../disk/read-steps.ts'
import { encodeEntries, IndexFile } from './index-file.ts'

const ENTRY_BYTES = 34
const VERSION = 0

export interface AbortedTxn {
  readonly producerId: number
  readonly firstOffset: number
  /** Offset of the abort marker. */
  readonly lastOffset: number
  /** The last stable offset once the marker is replicated. */
  readonly lastStableOffset: number
}

export class TxnIndex {
  readonly file: IndexFile

  constructor(writer: DirWriter, path: string) {
    this.file = new IndexFile(writer, path, ENTRY_BYTES)
  }

  /** Adds an entry. The index must be new, or have been opened by an earlier read. */
  add(txn: AbortedTxn): void {
    writeEntry(this.file.add(), 0, txn)
  }

  /**
   * Replaces the contents with `expected`. Leading entries that are already correct are not
   * rewritten, so that a crash cannot lose them.
   *
   * @param stored the result of {@link entries}
   */
  replace(stored: readonly AbortedTxn[], expected: readonly AbortedTxn[]): void {
    const firstMismatch = stored.findIndex((txn, index) => !isSameTxn(txn, expected[index]))
    const keptCount = firstMismatch === -1 ? stored.length : firstMismatch
    this.file.truncateToEntries(keptCount)
    for (const txn of expected.slice(keptCount)) this.add(txn)
    this.file.writePending()
  }

  /** All entries, with those that are pending in memory or were added during the reads. */
  *entries(inPageCache: boolean): ReadSteps<AbortedTxn[]> {
    const entries = decodeAbortedTxns(yield* this.file.readAll(inPageCache))
    while (entries.length < this.file.count)
      entries.push(parse(yield* this.file.readEntry(entries.length, inPageCache)))
    return entries
  }

  /** The entries whose marker lies between `offset` and `offsetEnd` (exclusive). */
  *entriesBetween(
    offset: number,
    offsetEnd: number,
    inPageCache: boolean,
  ): ReadSteps<AbortedTxn[]> {
    const first = yield* this.file.countKeysAtMost(offset - 1, lastOffsetAt, inPageCache)
    const found: AbortedTxn[] = []
    for (let index = first; index < this.file.count; index++) {
      const txn = parse(yield* this.file.readEntry(index, inPageCache))
      if (txn.lastOffset >= offsetEnd) break
      if (txn.lastOffset >= offset) found.push(txn)
    }
    return found
  }

  /** How many transactions have their marker below `offset`. */
  *countBelow(offset: number, inPageCache: boolean): ReadSteps<number> {
    const stored = yield* this.entries(inPageCache)
    // A power loss can leave zeros or garbage at the end, which would mislead a binary search.
    const last = stored.findLastIndex(
      ({ firstOffset, lastOffset }) =>
        0 <= firstOffset && firstOffset < lastOffset && lastOffset < offset,
    )
    return last + 1
  }
}

/** The entries in the bytes of an index file. */
export function decodeAbortedTxns(bytes: Buffer): AbortedTxn[] {
  const txns: AbortedTxn[] = []
  for (let at = 0; at + ENTRY_BYTES <= bytes.length; at += ENTRY_BYTES) {
    txns.push(parse(bytes.subarray(at, at + ENTRY_BYTES)))
  }
  return txns
}

export function encodeAbortedTxns(txns: readonly AbortedTxn[]): Buffer {
  return encodeEntries(txns, ENTRY_BYTES, writeEntry)
}

function writeEntry(bytes: Buffer, at: number, txn: AbortedTxn): void {
  bytes.writeInt16BE(VERSION, at)
  writeInt64(bytes, txn.producerId, at + 2)
  writeInt64(bytes, txn.firstOffset, at + 10)
  writeInt64(bytes, txn.lastOffset, at + 18)
  writeInt64(bytes, txn.lastStableOffset, at + 26)
}

function isSameTxn(a: AbortedTxn, b: AbortedTxn | undefined): boolean {
  return b !== undefined && encodeAbortedTxns([a]).equals(encodeAbortedTxns([b]))
}

function lastOffsetAt(buffer: Buffer, position: number): number {
  return readInt64(buffer, position + 18)
}

function parse(entry: Buffer): AbortedTxn {
  return {
    producerId: readInt64(entry, 2),
    firstOffset: readInt64(entry, 10),
    lastOffset: readInt64(entry, 18),
    lastStableOffset: readInt64(entry, 26),
  }
}
