/**
 * Tracks an instance's reading of one partition of an inbox: the stored position, and a buffer of
 * the records fetched beyond it. The fetched records are numbered from 0, and are decoded when
 * somebody asks for them.
 */
import { present } from '#foundation/base'
import type { Chunk, Fetched, FetchedRecord, TopicPosition, Slice } from '../topics.ts'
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

interface HeldChunk {
  readonly chunk: Chunk
  readonly from: TopicPosition
  /** The first fetch that has shown all its records as committed. */
  readonly fetch: Fetch
}

interface HeldSlice {
  readonly slice: Slice
  readonly held: HeldChunk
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
  next: TopicPosition
  /** The last fetch that has found nothing committed from `next` on. Null if there may be more. */
  atEnd: Fetch | null = null
  /** Of its first record. */
  failure: Failure | null = null
  /** The error of a batch that cannot be decoded, until it has been reported. */
  unreadable: { readonly error: unknown } | null = null
  /** What its chunks take as they were fetched, and what its slices take. */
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
  /** None is empty. */
  readonly #slices: HeldSlice[] = []
  /** How many records of the first slice are stored, and how many of all slices are not. */
  #storedCount = 0
  #recordCount = 0
  /** The slice that was used last, its place among the slices, and the number of its first record. */
  #used: HeldSlice | undefined
  #sliceIndex = 0
  #sliceStart = 0
  /** A last stable offset, and the fetch that has first shown it. It stays until the cursor has passed it. */
  #known: { readonly stableEnd: number; readonly fetch: Fetch } | null = null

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

  add({ chunk, next, stableEnd }: Extract<Fetched, { kind: 'records' }>, fetch: Fetch): void {
    const hasMoved = next.offset > this.next.offset
    if (this.#known === null || next.offset > this.#known.stableEnd)
      this.#known = { stableEnd, fetch }
    if (chunk !== null) {
      this.#chunks.push({ chunk, from: this.next, fetch: this.#known.fetch })
      this.fetchedBytes += CHUNK_BYTES + chunk.sizeBytes
    }
    if (hasMoved) this.next = next
    // A fetch that has waited for records may end after one that began later.
    if (hasMoved || fetch.startTick > (this.atEnd?.startTick ?? -1))
      this.atEnd = next.offset >= stableEnd ? fetch : null
  }

  /**
   * Null if no such record has been fetched.
   *
   * @param bytesMax how much it may decode to find out
   */
  timestampAt(index: number, bytesMax: number): number | null {
    while (index >= this.#recordCount) {
      const chunk = this.#chunks[this.#decodedCount]?.chunk
      if (chunk === undefined) return null
      if (chunk.nextTimestampMs !== null) return chunk.nextTimestampMs
      this.#decode(bytesMax, false)
    }
    return this.#sliceOf(index).slice.timestampAt(index - this.#sliceStart)
  }

  /** A new copy of a record that {@link timestampAt} has found. */
  recordAt(index: number, bytesMax: number): FetchedRecord {
    if (index >= this.#recordCount) this.#decode(bytesMax, true)
    return this.#sliceOf(index).slice.recordAt(index - this.#sliceStart)
  }

  /** The fetch by whose end this record, which {@link recordAt} has given, was committed. */
  fetchOf(index: number): Fetch {
    return this.#sliceOf(index).held.fetch
  }

  /** The place after so many of its records. */
  placeAfter(count: number): TopicPosition {
    if (count === this.#recordCount && this.#decodedCount === this.#chunks.length) return this.next
    return this.#placeAfterRecords(count)
  }

  /** Call it when so many records are stored, with this position. */
  advance(count: number, text: string): void {
    this.text = text
    this.stored = parsePosition(text)
    if (count > 0) this.failure = null
    this.#recordCount -= count
    this.#storedCount += count
    let doneCount = 0
    for (const { slice } of this.#slices) {
      if (slice.count > this.#storedCount) break
      this.#storedCount -= slice.count
      this.decodedBytes -= slice.sizeBytes
      doneCount += 1
    }
    this.#slices.splice(0, doneCount)
    this.#used = undefined
    this.#sliceIndex = 0
    this.#sliceStart = -this.#storedCount
    this.#dropStoredChunks()
  }

  #placeAfterRecords(count: number): TopicPosition {
    if (count === 0) return this.stored
    const { offset, epoch } = this.recordAt(count - 1, 0)
    return { offset: offset + 1, epoch }
  }

  /** Records are read in their order, so the search begins at the last slice. */
  #sliceOf(index: number): HeldSlice {
    for (;;) {
      const used = (this.#used ??= present(this.#slices[this.#sliceIndex], 'The record is decoded'))
      if (index < this.#sliceStart) {
        this.#sliceIndex = 0
        this.#sliceStart = -this.#storedCount
      } else if (index >= this.#sliceStart + used.slice.count) {
        this.#sliceIndex += 1
        this.#sliceStart += used.slice.count
      } else return used
      this.#used = undefined
    }
  }

  #decode(bytesMax: number, takesFirst: boolean): void {
    const held = this.#chunks[this.#decodedCount] as HeldChunk
    try {
      const slice = held.chunk.decode(bytesMax, takesFirst)
      if (held.chunk.isDecoded) this.#decodedCount += 1
      if (slice.count > 0) {
        this.#slices.push({ slice, held })
        this.#recordCount += slice.count
        this.decodedBytes += slice.sizeBytes
      }
    } catch (error) {
      if (!(error instanceof Error) || error.name !== 'RecordsError') throw error
      // The records before that batch still count. The rest is fetched again.
      for (const it of this.#chunks.splice(++this.#decodedCount))
        this.fetchedBytes -= CHUNK_BYTES + it.chunk.sizeBytes
      const place = this.#placeAfterRecords(this.#recordCount)
      this.next = place.offset > held.from.offset ? place : held.from
      this.atEnd = null
      this.unreadable = { error }
    }
    this.#dropStoredChunks()
  }

  #dropStoredChunks(): void {
    while (this.#decodedCount > 0 && this.#chunks[0] !== this.#slices[0]?.held) {
      this.fetchedBytes -= CHUNK_BYTES + (this.#chunks.shift() as HeldChunk).chunk.sizeBytes
      this.#decodedCount -= 1
    }
  }
}
