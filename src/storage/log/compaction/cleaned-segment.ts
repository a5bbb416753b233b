/**
 * Writes one output segment of a compaction, or of the repair of a corrupt compacted log: its log
 * and index files, under the `.cleaned` suffix, until they are swapped in. Methods reject with
 * DiskError or LogError.
 */
import { INT32_MAX, present } from '#foundation/base'
import { DiskError, writeWholeFile } from '#foundation/io'
import type { AsyncFile } from '#foundation/io'
import { lastOffsetOf, readBatchHeader } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import { LogError } from '../errors.ts'
import type { LogState } from '../log-state.ts'
import {
  CLEANED_SUFFIX,
  INDEX_SUFFIX,
  LOG_SUFFIX,
  offsetFileName,
  TIME_INDEX_SUFFIX,
  TXN_INDEX_SUFFIX,
} from '../names.ts'
import type { OpenTransactions } from '../producers/transactions.ts'
import { IndexBuilder } from '../segments/index-builder.ts'
import { encodeOffsetEntries } from '../segments/offset-index.ts'
import { Segment } from '../segments/segment.ts'
import { encodeTimeEntries } from '../segments/time-index.ts'
import { encodeAbortedTxns } from '../segments/txn-index.ts'
import type { AbortedTxn } from '../segments/txn-index.ts'
import type { CleanerIoLimits } from './reader.ts'

/**
 * Fsync after this many bytes: one fsync of a whole segment would delay the flushes that producers
 * wait for.
 */
const UNSYNCED_BYTES_MAX = 32 * 1024 * 1024
/** The cleaner leaves this much disk space free for appends, or `segment.bytes` if that is less. */
const FREE_BYTES_MIN = 64 * 1024 * 1024

/** The free disk space that new segments may take. Throws DiskError. */
export function roomForRewrite({ env, config }: LogState): number {
  const { freeBytes, totalBytes } = env.disk.space(env.path)
  // A small disk never has that much free, and could erase nothing.
  const spareBytes = Math.min(FREE_BYTES_MIN, config.segmentBytes, Math.floor(totalBytes / 4))
  return Math.max(0, freeBytes - spareBytes)
}

export class CleanedSegment {
  readonly baseOffset: number
  /** The names of the files written so far, without the `.cleaned` suffix. */
  readonly fileNames: string[]
  sizeBytes = 0
  readonly #log: LogState
  readonly #throttle: CleanerIoLimits['throttle']
  readonly #transactions: OpenTransactions
  readonly #indexes: IndexBuilder
  readonly #abortedTxns: AbortedTxn[] = []
  /** The buffer ranges that were added since the last {@link write}. */
  readonly #pendingRanges: { buffer: Buffer; start: number; end: number }[] = []
  #file: AsyncFile | null = null
  #writtenBytes = 0
  #syncedBytes = 0

  /**
   * @param transactions the transactions that are open at `baseOffset`; {@link add} updates them
   */
  constructor(
    log: LogState,
    baseOffset: number,
    transactions: OpenTransactions,
    throttle: CleanerIoLimits['throttle'],
  ) {
    this.baseOffset = baseOffset
    this.fileNames = [offsetFileName(baseOffset, LOG_SUFFIX)]
    this.#log = log
    this.#throttle = throttle
    this.#transactions = transactions
    this.#indexes = new IndexBuilder(baseOffset, log.config.indexIntervalBytes)
  }

  async create(): Promise<void> {
    this.#file = await this.#log.env.disk.openAsync(this.#pathOf(LOG_SUFFIX), 'exclusive')
  }

  /**
   * True if the batch would keep the segment within `sizeBytesMax` and its offsets within an int32.
   */
  canAppend(header: BatchHeader, sizeBytesMax = INT32_MAX): boolean {
    const isOffsetInRange = lastOffsetOf(header) - this.baseOffset <= INT32_MAX
    return (
      isOffsetInRange && (this.sizeBytes === 0 || this.sizeBytes + header.sizeBytes <= sizeBytesMax)
    )
  }

  /** Adds the next batch. `buffer` must stay unchanged until {@link write} has resolved. */
  add(buffer: Buffer, header = readBatchHeader(buffer, 0)): void {
    const { position: start, sizeBytes } = header
    if (!this.canAppend(header)) {
      throw new LogError('TOO_LARGE', `The segment at offset ${this.baseOffset} would exceed 2 GiB`)
    }
    const last = this.#pendingRanges.at(-1)
    if (last?.buffer === buffer && last.end === start) last.end += sizeBytes
    else this.#pendingRanges.push({ buffer, start, end: start + sizeBytes })
    this.#indexes.addBatch(header, this.sizeBytes)
    this.sizeBytes += sizeBytes
    const aborted = this.#transactions.apply(buffer, header)
    if (aborted !== null) this.#abortedTxns.push(aborted)
  }

  /** Writes the batches that were added. */
  async write(): Promise<void> {
    const { env } = this.#log
    const sizeBytes = this.sizeBytes - this.#writtenBytes
    if (sizeBytes === 0) return
    await this.#throttle(sizeBytes)
    if (sizeBytes > roomForRewrite(this.#log)) {
      const { freeBytes } = env.disk.space(env.path)
      const message = `${env.path} has no room for the cleaned segment: ${freeBytes} bytes are free`
      throw new LogError('NO_SPACE', message)
    }
    const parts = this.#pendingRanges
      .splice(0)
      .map(({ buffer, start, end }) => buffer.subarray(start, end))
    await this.#openFile.writeAsync(parts, this.#writtenBytes)
    this.#writtenBytes = this.sizeBytes
    // No test can see this flush in what survives: it only keeps the last one short.
    if (this.sizeBytes - this.#syncedBytes >= UNSYNCED_BYTES_MAX) await this.#sync()
  }

  /** Writes the remaining batches, then fsyncs and closes the log file. */
  async finish(): Promise<void> {
    await this.write()
    await this.#sync()
    this.close()
  }

  /** Gives the finished log file the time of the last append to the segments that it replaces. */
  async backdate(lastAppendWallMs: number): Promise<void> {
    try {
      await this.#log.env.disk.setModifiedAsync?.(this.#pathOf(LOG_SUFFIX), lastAppendWallMs)
    } catch (error) {
      // Some network file systems refuse it. The records then stay longer after a restart.
      if (!(error instanceof DiskError) || error.code === 'IO') throw error
    }
  }

  /**
   * Writes and fsyncs the indexes. Returns the Segment, which is usable once the files have their
   * final names.
   */
  async writeIndexes(): Promise<Segment> {
    const { baseOffset } = this
    const { env, path } = this.#log
    const { offsets, times } = this.#indexes.finish()
    await this.#writeIndex(INDEX_SUFFIX, encodeOffsetEntries(offsets, baseOffset))
    await this.#writeIndex(TIME_INDEX_SUFFIX, encodeTimeEntries(times, baseOffset))
    if (this.#abortedTxns.length > 0) {
      await this.#writeIndex(TXN_INDEX_SUFFIX, encodeAbortedTxns(this.#abortedTxns))
    }
    const segment = new Segment(env.writer, path, baseOffset)
    // Every batch was validated before it was copied, so the segment needs no corruption scan.
    segment.onDisk = segment.wasScannedForDamage = true
    segment.sizeBytes = this.sizeBytes
    segment.durability.assumeSynced()
    segment.indexes.isOffsetIndexVerified = segment.indexes.isTimeIndexVerified = true
    segment.indexes.maxTimestampSoFar = times.at(-1) ?? null
    return segment
  }

  close(): void {
    this.#file?.close()
    this.#file = null
  }

  get #openFile(): AsyncFile {
    return present(this.#file ?? undefined, 'the cleaned segment is written only while open')
  }

  async #sync(): Promise<void> {
    await this.#openFile.sync()
    this.#syncedBytes = this.sizeBytes
  }

  #writeIndex(suffix: string, content: Buffer): Promise<void> {
    this.fileNames.push(offsetFileName(this.baseOffset, suffix))
    return writeWholeFile(this.#log.env.disk, this.#pathOf(suffix), content, { sync: true })
  }

  #pathOf(suffix: string): string {
    return `${this.#log.path}/${offsetFileName(this.baseOffset, suffix)}${CLEANED_SUFFIX}`
  }
}
