/**
 * Chooses which available records one fetch gets from a partition.
 *
 * A record that crashes its consumer also uses up a delivery of every record that was fetched with
 * it. So records that have used half of their allowed deliveries are *suspects*: they are delivered
 * apart from other records, in ever smaller groups, and one by one at their last delivery (as in
 * SharePartition.acquireSubsetBatchRecords).
 */
import type { LogBatch } from './batches.ts'
import { AVAILABLE, lengthOf } from './runs.ts'
import type { Run } from './runs.ts'

/** The answer is one piece of the log. It may hold this many bytes that the member does not get. */
const IDLE_BYTES_MAX = 32 * 1024

/** What a fetch asks of one partition. */
export interface AcquireRequest {
  readonly memberId: string
  /** At least 1. */
  readonly recordsMax: number
  /** Obey `recordsMax` exactly (KIP-1206). Otherwise the last batch is taken whole. */
  readonly isExact: boolean
  /** A range of this many records ends with its batch; 0 for no limit. */
  readonly rangeRecords: number
  readonly bytesMax: number
  /** The memory that is reserved for the read. Not even a first batch may exceed it. */
  readonly roomBytes?: number
  /** The answer has no records yet. Only then may it get suspects, or exceed `bytesMax` (KIP-74). */
  readonly isFirst: boolean
}

export interface AcquiredRange {
  readonly first: number
  end: number
  /** Includes this delivery. */
  readonly deliveryCount: number
}

export class Selection {
  readonly ranges: AcquiredRange[] = []
  recordCount = 0
  /** Where the batches with the chosen records lie in the bytes that were read. */
  position = 0
  positionEnd = 0
  readonly #wanted: AcquireRequest
  readonly #deliveriesMax: number
  /** How many more records may be chosen, even in the middle of a batch. */
  #room: number
  /** How often the chosen suspects were delivered; null if there are none. */
  #suspicion: number | null = null
  #idleBytes = 0

  constructor(wanted: AcquireRequest, deliveriesMax: number) {
    this.#wanted = wanted
    this.#deliveriesMax = deliveriesMax
    this.#room = wanted.isExact ? wanted.recordsMax : Infinity
  }

  /** True if the answer must have no other records, of whichever partition. */
  get isIsolated(): boolean {
    return this.#suspicion !== null
  }

  /** True if some record is delivered for the last time. */
  get hasLastDelivery(): boolean {
    return this.ranges.some(({ deliveryCount }) => deliveryCount >= this.#deliveriesMax)
  }

  /** False once no record of this or a later batch can be chosen. */
  wants({ position, sizeBytes }: LogBatch): boolean {
    const { recordsMax, bytesMax, isFirst } = this.#wanted
    if (this.#room === 0) return false
    if (this.recordCount === 0) return isFirst || sizeBytes <= bytesMax
    return (
      this.recordCount < recordsMax &&
      position + sizeBytes - this.position <= bytesMax &&
      this.#idleBytes + position - this.positionEnd <= IDLE_BYTES_MAX
    )
  }

  /** @param runs the records of `batch`, in order */
  offer(batch: LogBatch, runs: readonly Run[]): void {
    const countBefore = this.recordCount
    for (const run of runs) {
      if (run.state !== AVAILABLE) continue
      this.#room = Math.min(this.#room, this.#roomFor(run))
      if (this.#room === 0) break
      this.#take(run, batch)
    }
    if (this.recordCount === countBefore) return
    if (countBefore === 0) this.position = batch.position
    else this.#idleBytes += batch.position - this.positionEnd
    this.positionEnd = batch.position + batch.sizeBytes
  }

  #roomFor({ deliveryCount, company }: Run): number {
    if (this.#suspicion !== null) return deliveryCount === this.#suspicion ? Infinity : 0
    if (deliveryCount < Math.max(2, Math.ceil(this.#deliveriesMax / 2))) return Infinity
    if (this.recordCount > 0 || !this.#wanted.isFirst) return 0
    this.#suspicion = deliveryCount
    return deliveryCount + 1 >= this.#deliveriesMax ? 1 : Math.max(1, Math.floor(company / 2))
  }

  #take(run: Run, batch: LogBatch): void {
    const { first } = run
    const count = Math.min(lengthOf(run), this.#room)
    const deliveryCount = run.deliveryCount + 1
    const last = this.ranges.at(-1)
    const { rangeRecords } = this.#wanted
    const goesOn =
      last?.end === first &&
      last.deliveryCount === deliveryCount &&
      (first > batch.first || rangeRecords === 0 || lengthOf(last) < rangeRecords)
    if (goesOn) last.end += count
    else this.ranges.push({ first, end: first + count, deliveryCount })
    this.recordCount += count
    this.#room -= count
  }
}
