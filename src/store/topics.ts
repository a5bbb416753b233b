/** What a store on a cluster needs of that cluster's topics. `replicated/topics` supplies it. */
import type { InboxRecord } from './contracts.ts'
import type { Headers } from './headers.ts'

export interface TopicLayout {
  readonly id: string
  /** By partition. `leaderId` is -1 where there is none now. */
  readonly partitions: ReadonlyArray<{ readonly leaderId: number; readonly leaderEpoch: number }>
}

/** A place in a partition's history. */
export interface Place {
  /** Of the next record. */
  readonly offset: number
  /** The leader epoch of the record before it, or a later one that has reached this offset; -1 if unknown. */
  readonly epoch: number
}

export interface FetchedRecord extends Omit<InboxRecord, 'topic' | 'partition' | 'headers'> {
  readonly epoch: number
  readonly headers: Headers
}

export type Fetched =
  /** `next` lies behind markers and aborted records too. */
  | { readonly kind: 'records'; readonly records: FetchedRecord[]; readonly next: Place }
  /** The log has another history from `next` on. */
  | { readonly kind: 'diverged'; readonly next: Place }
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
  ): Promise<Place[]>
  /** Committed records, from one leader, which waits a moment for some. The result is by partition. */
  fetch(
    topic: string,
    layout: TopicLayout,
    leaderId: number,
    from: ReadonlyMap<number, Place>,
  ): Promise<Map<number, Fetched>>
  /** Fences the outbox's last writer, and then reads its mark. */
  openWriter(outbox: string, topic: string): Promise<TopicWriter>
  /** A time that a broker's clock has shown during the call. */
  readClock(): Promise<number>
}
