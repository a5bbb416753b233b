/**
 * The interfaces through which a store's inboxes read and its outboxes write a cluster's topics.
 * `libraries/replicated-log/topics` implements them.
 */
import type { InboxRecord } from './contracts.ts'
import type { Headers } from './headers.ts'

export interface TopicLayout {
  readonly id: string
  /** By partition. `leaderId` is -1 where there is none now. */
  readonly partitions: ReadonlyArray<{ readonly leaderId: number; readonly leaderEpoch: number }>
}

/** A place in a partition's history. */
export interface TopicPosition {
  /** Of the next record. */
  readonly offset: number
  /** The leader epoch of the record before it, or a later one that has reached this offset; -1 if unknown. */
  readonly epoch: number
}

export interface FetchedRecord extends Omit<InboxRecord, 'topic' | 'partition' | 'headers'> {
  readonly epoch: number
  readonly headers: Headers
}

/** Some records that are ready to be read. */
export interface Slice {
  readonly count: number
  /** The memory that it takes besides its chunk. */
  readonly sizeBytes: number
  timestampAt(index: number): number
  /** Each call gives new copies of the bytes. */
  recordAt(index: number): FetchedRecord
}

/** The committed records that one fetch has given for one partition. They stay compressed until `decode`. */
export interface Chunk {
  readonly sizeBytes: number
  readonly isDecoded: boolean
  /** That of the first record that `decode` has not given, if it has seen that record. */
  readonly nextTimestampMs: number | null
  /**
   * Gives the next records, of one batch and perhaps none. Throws RecordsError if that batch cannot be read.
   *
   * @param bytesMax for the slice's size
   * @param takesFirst gives the first record whatever its size
   */
  decode(bytesMax: number, takesFirst: boolean): Slice
}

/** What a fetch asks of one partition. */
export interface Wanted {
  readonly topic: string
  readonly layout: TopicLayout
  readonly partition: number
  readonly from: TopicPosition
  /** A larger batch comes only if it is the first of the whole answer. */
  readonly bytesMax: number
}

export type Fetched =
  | {
      readonly kind: 'records'
      /** Null if there are only markers and aborted records, or nothing. */
      readonly chunk: Chunk | null
      /** It lies behind markers and aborted records too. */
      readonly next: TopicPosition
      /** The last stable offset: nothing from there on is committed yet. */
      readonly stableEnd: number
      /** The size of the largest batch in the answer, even if that was cut off. 0 without any. */
      readonly batchBytes: number
    }
  /** The log has another history from `next` on. */
  | { readonly kind: 'diverged'; readonly next: TopicPosition }
  | { readonly kind: 'outOfRange'; readonly start: number; readonly end: number }
  | { readonly kind: 'failed'; readonly error: unknown }

export interface OutgoingRecord {
  readonly key: Buffer | null
  readonly value: Buffer | null
  readonly headers: Headers
}

/** After any error it is of no further use. Open another, which fences it. */
export interface TopicWriter {
  /** The mark of the last transaction that any writer of this outbox has committed, or ''. */
  readonly mark: string
  /** Writes the records and the mark in one Kafka transaction, and commits it once `mayCommit` resolves. */
  publish(records: readonly OutgoingRecord[], mark: string, mayCommit: Promise<void>): Promise<void>
}

/** Its calls reject with the client's errors, whose `code` is Kafka's name for the error. */
export interface Topics {
  describe(topic: string): Promise<TopicLayout>
  /** By partition. A time gives the first record from then on, or else the committed end. */
  offsets(
    topic: string,
    partitions: readonly number[],
    at: 'start' | 'end' | number,
  ): Promise<TopicPosition[]>
  /**
   * Committed records, from one leader. The result is in the order of `wanted`, and a quota may leave gaps.
   *
   * @param connection fetches that name the same one wait for each other
   * @param waitMs how long the leader waits if it has no record
   */
  fetch(
    leaderId: number,
    wanted: readonly Wanted[],
    options: { readonly connection: string; readonly waitMs: number },
  ): Promise<Array<Fetched | undefined>>
  /** Fences the outbox's last writer, and then reads its mark. */
  openWriter(outbox: string, topic: string): Promise<TopicWriter>
  /** A time that a broker's clock has shown during the call. */
  readClock(): Promise<number>
}
