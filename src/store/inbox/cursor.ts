/** One partition of an inbox in one instance: its stored position, and what has been fetched beyond it. */
import type { FetchedRecord, Place } from '../topics.ts'
import { parsePosition } from './format.ts'
import type { Position } from './format.ts'

/** About what a fetched record takes in the heap besides its bytes. */
const RECORD_BYTES = 256

function sizeOf(records: readonly FetchedRecord[]): number {
  let bytes = 0
  for (const { key, value } of records)
    bytes += RECORD_BYTES + (key?.length ?? 0) + (value?.length ?? 0)
  return bytes
}

export class Cursor {
  readonly partition: number
  readonly createdMs: number
  /** The position's row. A transaction takes these records only while the row still has this text. */
  text: string
  stored: Position
  /** Where the next fetch begins. */
  next: Place
  records: FetchedRecord[] = []
  sizeBytes = 0
  /** The leader that is being asked for it. */
  askedLeaderId: number | null = null
  fetchAtMs = 0
  fetchFailureCount = 0
  /** By event: when it was last reported that it cannot go on. */
  readonly reportedMs = new Map<string, number>()
  /** The records from `first` to `last` get a transaction each, and none before `dueMs`. */
  suspects: { first: number; last: number; dueMs: number; failureCount: number } | null = null

  constructor(partition: number, text: string, nowMs: number) {
    this.partition = partition
    this.createdMs = nowMs
    this.text = text
    this.next = this.stored = parsePosition(text)
  }

  get isAhead(): boolean {
    const { next, stored } = this
    return this.records.length > 0 || next.offset !== stored.offset || next.epoch !== stored.epoch
  }

  get firstOffset(): number {
    return this.records[0]?.offset ?? this.stored.offset
  }

  get isAtSuspect(): boolean {
    return this.suspects !== null && this.firstOffset >= this.suspects.first
  }

  /** When it has something to store. */
  get dueMs(): number {
    if (!this.isAhead) return Infinity
    return this.isAtSuspect ? (this.suspects?.dueMs ?? 0) : 0
  }

  add(records: FetchedRecord[], next: Place): void {
    this.records = this.records.concat(records)
    this.sizeBytes += sizeOf(records)
    this.next = next
  }

  /** The place after so many of its records. */
  placeAfter(count: number): Place {
    if (count === this.records.length) return this.next
    const last = this.records[count - 1]
    return last === undefined ? this.stored : { offset: last.offset + 1, epoch: last.epoch }
  }

  /** Call it when so many records are stored, with this position. */
  advance(count: number, text: string): void {
    const wasAtSuspect = this.isAtSuspect
    this.sizeBytes -= sizeOf(this.records.splice(0, count))
    this.text = text
    this.stored = parsePosition(text)
    const { suspects } = this
    if (suspects === null || !wasAtSuspect) return
    const isOver = this.records.length === 0 || this.firstOffset > suspects.last
    this.suspects = isOver ? null : { ...suspects, dueMs: 0, failureCount: 0 }
  }
}
