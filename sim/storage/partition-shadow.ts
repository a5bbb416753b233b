import { keyOf } from './batch.ts'
import type { SeenRecord, SentBatch } from './batch.ts'
import type { FlushMode } from './profile.ts'
import { Violation } from '../violation.ts'

/** How far a node's clock may gain on the world's during a short retention. */
const DRIFT_MS = 100

/** A batch that was sent to a partition, and what is known of it. */
export interface BatchShadow {
  readonly sent: SentBatch
  /** `open`: it may be in the log, now or later. `refused`: it must never be there. */
  fate: 'open' | 'acked' | 'refused'
  /** Its offset, from an acknowledgement or a fetch. */
  baseOffset: number | null
  /** Its offset from a response with acks=1. The batch may be lost, but must not move. */
  toldOffset: number | null
  /** It was sent more than once, so an error does not prove that it is not in the log. */
  isRetried: boolean
  /** The world's time when it was first sent, if the partition has a {@link Retention}. */
  readonly sentMs: number
}

/** A topic's `retention.ms`, and the world's time. */
export interface Retention {
  readonly keepMs: number
  nowMs(): number
}

/** What a consumer read from the log start offset to the high watermark. */
export interface Scan {
  readonly logStart: number
  readonly highWatermark: number
  readonly batches: readonly ScannedBatch[]
}

export interface ScannedBatch {
  readonly baseOffset: number
  readonly offsetEnd: number
  readonly producerId: number
  readonly producerEpoch: number
  readonly baseSequence: number
  readonly records: readonly SeenRecord[]
}

/** The model that a partition is checked against: all that its clients have sent and seen. */
export class PartitionShadow {
  readonly name: string
  readonly #flush: FlushMode
  /** Every batch that was sent to the partition, by id. */
  readonly #batches = new Map<number, BatchShadow>()
  /** The batch at each offset that was acknowledged or seen. */
  readonly #placed = new Map<number, BatchShadow>()
  /** Exclusive end of what was acknowledged. */
  ackedEnd = 0
  /** Exclusive end of what was acknowledged or seen. */
  knownEnd = 0
  /** Records below this offset must survive a power cut. */
  floor = 0
  /** The highest offset of an acknowledged DeleteRecords. */
  startMin = 0
  /** The highest allowed log start offset. Infinity if the topic has retention. */
  startMax = 0
  /** Null unless the node's clock is right, and the topic is known to have `retention.ms`. */
  retention: Retention | null = null
  /** Like {@link startMax}, without what `retention.ms` deletes. */
  #deletedEnd = 0
  /** A power cut or a failed sync may have taken the tail since the last full scan. */
  mayHaveLostTail = false
  /** A scan has found that the tail was lost. */
  hasLostTail = false
  /** A record may be missing if a newer one has its key. */
  isCompacted = false
  /** An earlier power cut may have lost the whole log. */
  #hasLostAll = false

  constructor(name: string, flush: FlushMode) {
    this.name = name
    this.#flush = flush
  }

  /** Acknowledged records must survive a power cut. */
  get isSafe(): boolean {
    return (
      this.#flush.kind === 'beforeAck' ||
      (this.#flush.kind === 'messages' && this.#flush.count === 1)
    )
  }

  /** Exclusive end of what must be there now. */
  get promisedEnd(): number {
    return this.mayHaveLostTail && !this.isSafe ? this.floor : this.knownEnd
  }

  /** A request or `retention.bytes` may delete the records below this offset from now on. */
  mayDelete(offset: number): void {
    this.startMax = Math.max(this.startMax, offset)
    this.#deletedEnd = Math.max(this.#deletedEnd, offset)
  }

  sending(sent: SentBatch): BatchShadow {
    const batch: BatchShadow = {
      sent,
      fate: 'open',
      baseOffset: null,
      toldOffset: null,
      isRetried: false,
      sentMs: this.retention?.nowMs() ?? 0,
    }
    this.#batches.set(sent.id, batch)
    return batch
  }

  acked(batch: BatchShadow, baseOffset: number): void {
    if (batch.fate === 'refused') this.fail('phantom', `${nameOf(batch)} was refused, then acked`)
    this.#place(batch, baseOffset)
    batch.fate = 'acked'
    this.ackedEnd = Math.max(this.ackedEnd, baseOffset + batch.sent.count)
  }

  /** The leader has acknowledged the batch with acks=1, so it may still be lost. */
  told(batch: BatchShadow, baseOffset: number): void {
    batch.toldOffset = baseOffset
    if (batch.baseOffset !== null) this.#place(batch, batch.baseOffset)
  }

  /** A consumer read a record below the high watermark. */
  seen(record: SeenRecord): void {
    const batch = this.#batches.get(record.batchId)
    if (batch === undefined || record.index >= batch.sent.count) {
      this.fail('phantom', `offset ${record.offset} holds a record that nobody sent to it`)
    }
    if (batch.fate === 'refused') {
      this.fail('phantom', `offset ${record.offset} holds ${nameOf(batch)}, which was refused`)
    }
    this.#place(batch, record.offset - record.index)
  }

  /**
   * The node stopped cleanly, so its records are on disk. After a power cut, only a scan can tell
   * which records it still had.
   */
  settled(): void {
    if (!this.mayHaveLostTail) this.floor = Math.max(this.floor, this.knownEnd)
  }

  /** Compares a full scan of the partition with the model. */
  check(scan: Scan): void {
    const { logStart, highWatermark } = scan
    this.#hasLostAll ||= this.#mayHaveLostAll()
    if (logStart > this.startMax && !this.#mayHaveLostAll()) {
      this.fail(
        'lost',
        `the log begins at ${logStart}, though nothing above ${this.startMax} was deleted`,
      )
    }
    if (!this.#hasLostAll) this.#checkRetention(logStart)
    this.startMax = Math.max(this.startMax, logStart)
    // If the whole log was lost, a lower log start offset brings back no deleted record.
    if (highWatermark < this.startMin && this.#mayHaveLostAll()) this.startMin = logStart
    if (logStart < this.startMin) {
      this.fail('undeleted', `the log begins at ${logStart}, deleted was up to ${this.startMin}`)
    }
    if (highWatermark < this.knownEnd) this.#accept(highWatermark)
    this.mayHaveLostTail = false
    this.#checkContinuity(scan)
    for (const { records } of scan.batches) for (const record of records) this.seen(record)
    if (this.isCompacted) this.#checkNewestValues(scan)
  }

  /** A record stays for `retention.ms` after its append, whatever its timestamp says. */
  #checkRetention(logStart: number): void {
    const last = this.#placed.get(logStart - 1)
    if (this.retention === null || last === undefined || logStart <= this.#deletedEnd) return
    const ageMs = this.retention.nowMs() - last.sentMs
    if (ageMs < this.retention.keepMs - DRIFT_MS)
      this.fail(
        'expired early',
        `${nameOf(last)} is gone ${Math.round(ageMs)} ms after it was sent`,
      )
  }

  #checkNewestValues({ logStart, batches }: Scan): void {
    const records = batches.flatMap((batch) => batch.records)
    const newest = new Map(records.map((one) => [keyOf(one.batchId, one.index), one.offset]))
    for (const [offset, { sent, baseOffset }] of this.#placed) {
      const key = keyOf(sent.id, offset - (baseOffset ?? offset))
      if (offset < logStart || (newest.get(key) ?? -1) >= offset) continue
      this.fail('lost key', `offset ${offset} is gone, and no newer record has ${key}`)
    }
  }

  /** No record was known to be on disk, so after a power cut the log may start anywhere. */
  #mayHaveLostAll(): boolean {
    return this.mayHaveLostTail && !this.isSafe && this.floor <= this.startMax
  }

  /**
   * A deleted batch may be appended again if a power cut lost the whole log with its producer
   * state.
   */
  #mayComeAgain(baseOffset: number): boolean {
    return baseOffset < this.startMax && (this.#hasLostAll || this.#mayHaveLostAll())
  }

  fail(checker: string, message: string): never {
    throw new Violation(checker, `${this.name}: ${message}`)
  }

  #place(batch: BatchShadow, baseOffset: number): void {
    if (batch.toldOffset !== null && batch.toldOffset !== baseOffset) {
      this.fail('moved', `${nameOf(batch)} was written at ${batch.toldOffset}, is at ${baseOffset}`)
    }
    if (batch.baseOffset === baseOffset) return
    if (batch.baseOffset !== null && !this.#mayComeAgain(batch.baseOffset)) {
      this.fail('duplicate', `${nameOf(batch)} is at ${batch.baseOffset} and at ${baseOffset}`)
    }
    batch.baseOffset = baseOffset
    for (let index = 0; index < batch.sent.count; index++) {
      const other = this.#placed.get(baseOffset + index)
      if (other !== undefined) {
        this.fail(
          'two values',
          `offset ${baseOffset + index} has held ${nameOf(other)} and now ${nameOf(batch)}`,
        )
      }
      this.#placed.set(baseOffset + index, batch)
    }
    this.knownEnd = Math.max(this.knownEnd, baseOffset + batch.sent.count)
  }

  /**
   * The log ends below the known end. Checks that the flush mode allows this, and forgets the lost
   * tail.
   */
  #accept(end: number): void {
    let ackedRecords = 0
    for (const [offset, { fate }] of this.#placed) {
      if (offset >= end && fate === 'acked') ackedRecords += 1
    }
    const what = `the log ends at ${end}, known was up to ${this.knownEnd} (${ackedRecords} acknowledged records)`
    if (!this.mayHaveLostTail || this.isSafe) this.fail('lost', what)
    if (end < this.floor) this.fail('lost', `${what}, of which ${this.floor} were on disk`)
    if (this.#flush.kind === 'messages' && ackedRecords >= this.#flush.count) {
      this.fail('lost', `${what}, but flush.messages is ${this.#flush.count}`)
    }
    this.hasLostTail = true
    for (const [offset, batch] of this.#placed) {
      if (offset < end) continue
      this.#placed.delete(offset)
      batch.baseOffset = null
      if (batch.fate === 'acked') batch.fate = 'open'
    }
    this.knownEnd = end
    this.ackedEnd = Math.min(this.ackedEnd, end)
  }

  #checkContinuity({ logStart, highWatermark, batches }: Scan): void {
    let end = logStart
    const sequences = new Map<string, number>()
    for (const [index, batch] of batches.entries()) {
      const fits = index === 0 ? batch.baseOffset <= end : batch.baseOffset === end
      const followsGap = this.isCompacted && batch.baseOffset > end
      // The gap may have held the next batches of any producer.
      if (followsGap) sequences.clear()
      if (!(fits || followsGap) || batch.offsetEnd <= end) {
        this.fail('gap', `the batch at ${batch.baseOffset} does not follow offset ${end - 1}`)
      }
      end = batch.offsetEnd
      this.#checkSequence(batch, sequences)
    }
    if (end !== highWatermark) {
      this.fail('gap', `reading ended at ${end}, the high watermark is ${highWatermark}`)
    }
  }

  #checkSequence(batch: ScannedBatch, sequences: Map<string, number>): void {
    if (batch.producerId < 0) return
    const producer = `${batch.producerId}/${batch.producerEpoch}`
    const next = sequences.get(producer) ?? batch.baseSequence
    if (batch.baseSequence !== next) {
      this.fail(
        'sequence',
        `producer ${producer} wrote sequence ${batch.baseSequence} at ${batch.baseOffset}, next was ${next}`,
      )
    }
    sequences.set(
      producer,
      next + (this.isCompacted ? batch.offsetEnd - batch.baseOffset : batch.records.length),
    )
  }
}

function nameOf({ sent }: BatchShadow): string {
  return `batch ${sent.id}`
}
