/** Queues one partition's records as batches. Only the first batch is ever in flight. */
import { assert, INT32_MAX } from '#foundation/base'
import { buildBatch } from '#kafka/records'
import type { Codec, RecordDraft } from '#kafka/records'

export interface ProducerIdentity {
  readonly producerId: number
  readonly producerEpoch: number
}

export interface BatchSettings {
  readonly codec: Codec
  readonly compressionLevel: number | null
  /** A batch is full when its records reach this size before compression. */
  readonly batchBytes: number
  /** Null: not idempotent. */
  readonly identity: ProducerIdentity | null
}

interface QueuedBatch {
  readonly drafts: readonly RecordDraft[]
  readonly sizeBytes: number
  /** Encoded at the first send, so that retries send the same bytes. */
  encoded: Buffer | null
  /** -1 before the first send, and always if the producer is not idempotent. */
  baseSequence: number
}

/** Estimated bytes that a record needs besides its key, value and headers. */
const RECORD_OVERHEAD = 16

/** Estimates the record's size in a batch, before compression. */
export function estimateSize({ key, value, headers = [] }: RecordDraft): number {
  let sizeBytes = RECORD_OVERHEAD + (key?.length ?? 0) + (value?.length ?? 0)
  for (const header of headers) sizeBytes += header.key.length + (header.value?.length ?? 0) + 2
  return sizeBytes
}

export class BatchQueue {
  readonly partition: number
  readonly #settings: BatchSettings
  readonly #sealed: QueuedBatch[] = []
  #drafts: RecordDraft[] = []
  #draftBytes = 0
  #nextSequence = 0

  constructor(partition: number, settings: BatchSettings) {
    this.partition = partition
    this.#settings = settings
  }

  get isEmpty(): boolean {
    return this.#sealed.length === 0 && this.#drafts.length === 0
  }

  /**
   * Adds a record and returns true if a batch became full. Get `sizeBytes` from
   * {@link estimateSize}.
   */
  add(draft: RecordDraft, sizeBytes: number): boolean {
    const { batchBytes } = this.#settings
    const overflows = this.#drafts.length > 0 && this.#draftBytes + sizeBytes > batchBytes
    if (overflows) this.#seal()
    this.#drafts.push(draft)
    this.#draftBytes += sizeBytes
    if (this.#draftBytes >= batchBytes) this.#seal()
    return overflows || this.#drafts.length === 0
  }

  /** The next batch to send or retry, or null if the queue is empty. */
  head(): Buffer | null {
    if (this.#sealed.length === 0 && this.#drafts.length > 0) this.#seal()
    const head = this.#sealed[0]
    if (head === undefined) return null
    head.encoded ??= this.#encode(head)
    return head.encoded
  }

  /** Removes the first batch after it was acknowledged, and returns its size. */
  shift(): { readonly recordCount: number; readonly sizeBytes: number } {
    const head = this.#sealed.shift()
    assert(head !== undefined, 'Cannot finish a batch: none was sent')
    return { recordCount: head.drafts.length, sizeBytes: head.sizeBytes }
  }

  /**
   * Splits the first batch in half because it was too large. Returns false if it has one record.
   */
  split(): boolean {
    const head = this.#sealed[0]
    if (head === undefined || head.drafts.length < 2) return false
    const middle = head.drafts.length >> 1
    const halfBytes = Math.floor(head.sizeBytes / 2)
    const first = {
      ...head,
      drafts: head.drafts.slice(0, middle),
      sizeBytes: halfBytes,
      encoded: null,
    }
    const second = {
      ...head,
      drafts: head.drafts.slice(middle),
      sizeBytes: head.sizeBytes - halfBytes,
      encoded: null,
      baseSequence: head.baseSequence < 0 ? -1 : sequenceAfter(head.baseSequence, middle),
    }
    this.#sealed.splice(0, 1, first, second)
    return true
  }

  #seal(): void {
    const drafts = this.#drafts
    this.#sealed.push({ drafts, sizeBytes: this.#draftBytes, encoded: null, baseSequence: -1 })
    this.#drafts = []
    this.#draftBytes = 0
  }

  #encode(batch: QueuedBatch): Buffer {
    const { codec, compressionLevel, identity } = this.#settings
    const options = { codec, ...(compressionLevel !== null && { compressionLevel }) }
    if (identity === null) return buildBatch(batch.drafts, options)
    if (batch.baseSequence < 0) {
      batch.baseSequence = this.#nextSequence
      this.#nextSequence = sequenceAfter(this.#nextSequence, batch.drafts.length)
    }
    return buildBatch(batch.drafts, { ...options, ...identity, baseSequence: batch.baseSequence })
  }
}

/** Sequences wrap from 2^31-1 to 0. */
function sequenceAfter(sequence: number, count: number): number {
  const next = sequence + count
  return next > INT32_MAX ? next - INT32_MAX - 1 : next
}
