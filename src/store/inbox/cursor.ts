/**
 * One partition of an inbox in one instance: its stored position, and what has been fetched beyond it.
 * The fetched records are numbered from 0, and are decoded when somebody asks for them.
 */
import { recordBytes } from '../topics.ts'
import type { Chunk, Fetched, FetchedRecord, Place } from '../topics.ts'
import { parsePosition } from './format.ts'
import type { Position } from './format.ts'

/** About what a chunk takes in the heap besides its bytes. */
const CHUNK_BYTES = 1024

/** One request to a leader. Its ticks come from one counter, and so tell what happened before what. */
export interface Fetch {
  readonly startTick: number
  readonly endTick: number
  /** The time of the timers' clock when it began. -Infinity if that was unknown. */
  readonly startWallMs: number
}

export interface HeldChunk {
  readonly chunk: Chunk
  readonly from: Place
  readonly offsetEnd: number
  readonly fetch: Fetch
}

/** The last failure of a record or a timer. */
export interface Failure {
  readonly count: number
  /** When it may run again. */
  readonly dueMs: number
  /** If it is set, the inbox's `onFailure` runs next, and gets this error. */
  readonly thrown?: { readonly error: unknown }
}

export class Cursor {
  readonly partition: number
  readonly createdMs: number
  /** The position at which it was created. */
  readonly firstOffset: number
  /** The position's row. A transaction takes these records only while the row still has this text. */
  text: string
  stored: Position
  /** Where the next fetch begins. */
  next: Place
  /** The last fetch that has found nothing committed from `next` on. Null if there may be more. */
  atEnd: Fetch | null = null
  /** Of its first record. */
  failure: Failure | null = null
  /** The error of a batch that cannot be decoded, until it has been reported. */
  unreadable: { readonly error: unknown } | null = null
  /** What its chunks take as they were fetched, and what its decoded records take. */
  fetchedBytes = 0
  decodedBytes = 0
  /** The fetcher's notes: the leader that is being asked, the pause, and how much to ask for. */
  askedLeaderId: number | null = null
  fetchAtMs = 0
  fetchFailureCount = 0
  batchBytes = 0
  windowBytes = 0
  /** By event: when it was last reported that it cannot go on. */
  readonly reportedMs = new Map<string, number>()
  /** Each stays until its last record is stored. */
  readonly #chunks: HeldChunk[] = []
  /** How many of the chunks are wholly decoded. */
  #decodedCount = 0
  readonly #records: FetchedRecord[] = []

  constructor(partition: number, text: string, nowMs: number) {
    this.partition = partition
    this.createdMs = nowMs
    this.text = text
    this.next = this.stored = parsePosition(text)
    this.firstOffset = this.stored.offset
  }

  get chunkCount(): number {
    return this.#chunks.length
  }

  get hasRecords(): boolean {
    return this.#chunks.length > 0
  }

  /** Its position can move, even if only past markers and aborted records. */
  get isAhead(): boolean {
    const { next, stored } = this
    return this.hasRecords || next.offset !== stored.offset || next.epoch !== stored.epoch
  }

  add({ chunk, next, isAtEnd }: Extract<Fetched, { kind: 'records' }>, fetch: Fetch): void {
    const hasMoved = next.offset > this.next.offset
    if (chunk !== null) {
      this.#chunks.push({ chunk, from: this.next, offsetEnd: next.offset, fetch })
      this.fetchedBytes += CHUNK_BYTES + chunk.sizeBytes
    }
    if (hasMoved) this.next = next
    // A fetch that has waited for records may end after one that began later.
    if (hasMoved || fetch.startTick > (this.atEnd?.startTick ?? -1))
      this.atEnd = isAtEnd ? fetch : null
  }

  /**
   * Null if no such record has been fetched.
   *
   * @param bytesMax how much it may decode to find out
   */
  timestampAt(index: number, bytesMax: number): number | null {
    while (index >= this.#records.length) {
      const chunk = this.#chunks[this.#decodedCount]?.chunk
      if (chunk === undefined) return null
      if (chunk.nextTimestampMs !== null) return chunk.nextTimestampMs
      this.#decode(bytesMax, false)
    }
    return (this.#records[index] as FetchedRecord).timestampMs
  }

  /** Call it only if {@link timestampAt} has found that record. */
  recordAt(index: number, bytesMax: number): FetchedRecord {
    if (index >= this.#records.length) this.#decode(bytesMax, true)
    return this.#records[index] as FetchedRecord
  }

  chunkOf({ offset }: FetchedRecord): HeldChunk {
    return this.#chunks.find(({ offsetEnd }) => offset < offsetEnd) as HeldChunk
  }

  /** The place after so many of its records. */
  placeAfter(count: number): Place {
    if (count === this.#records.length && this.#decodedCount === this.#chunks.length)
      return this.next
    const last = this.#records[count - 1]
    return last === undefined ? this.stored : { offset: last.offset + 1, epoch: last.epoch }
  }

  /** Call it when so many records are stored, with this position. */
  advance(count: number, text: string): void {
    for (const record of this.#records.splice(0, count)) this.decodedBytes -= recordBytes(record)
    this.text = text
    this.stored = parsePosition(text)
    if (count > 0) this.failure = null
    this.#dropStoredChunks()
  }

  #decode(bytesMax: number, takesFirst: boolean): void {
    const { chunk, from } = this.#chunks[this.#decodedCount] as HeldChunk
    try {
      for (const record of chunk.decode(bytesMax, takesFirst)) {
        this.#records.push(record)
        this.decodedBytes += recordBytes(record)
      }
      if (chunk.isDecoded) this.#decodedCount += 1
    } catch (error) {
      if (!(error instanceof Error) || error.name !== 'RecordsError') throw error
      // The records before that batch still count. The rest is fetched again.
      for (const it of this.#chunks.splice(this.#decodedCount + 1))
        this.fetchedBytes -= CHUNK_BYTES + it.chunk.sizeBytes
      this.#decodedCount += 1
      const last = this.#records.at(-1)
      const place =
        last === undefined ? this.stored : { offset: last.offset + 1, epoch: last.epoch }
      this.next = place.offset > from.offset ? place : from
      const held = this.#chunks.pop() as HeldChunk
      this.#chunks.push({ ...held, offsetEnd: this.next.offset })
      this.atEnd = null
      this.unreadable = { error }
    }
    this.#dropStoredChunks()
  }

  #dropStoredChunks(): void {
    const firstOffset = this.#records[0]?.offset ?? Infinity
    for (; this.#decodedCount > 0; this.#decodedCount--) {
      const { chunk, offsetEnd } = this.#chunks[0] as HeldChunk
      if (firstOffset < offsetEnd) return
      this.#chunks.shift()
      this.fetchedBytes -= CHUNK_BYTES + chunk.sizeBytes
    }
  }
}
