/**
 * Checks one partition of a Fetch response for a store's inbox, and decodes its records on demand.
 */
import { partitionName, present } from '#foundation/base'
import { BATCH_HEADER_SIZE, offsetEndOf, readBatchHeader, RecordSlice } from '#kafka/records'
import { checkError } from '#client'
import { isUnreadable, verifiedBatchesOf } from '#client/consumer'
import type { FetchedPartition } from '#client/consumer'
import type { Chunk, Fetched, TopicPosition, Slice } from '#libraries/store'

/** Throws the partition's error. The batches before a damaged one come first, and the next fetch throws. */
export function fetchedIn(fetched: FetchedPartition, from: TopicPosition): Fetched {
  const { topic, partitionIndex, errorCode, divergingEpoch, records: bytes } = fetched
  if (errorCode !== 0)
    checkError(errorCode, `fetch offset ${from.offset} of ${partitionName(topic, partitionIndex)}`)
  const { epoch, endOffset } = divergingEpoch
  if (endOffset >= 0) return { kind: 'diverged', next: { offset: endOffset, epoch } }
  const positions: number[] = []
  let [next, end, batchBytes] = [from, 0, 0]
  try {
    for (const { header, isVisible } of verifiedBatchesOf(fetched, from.offset)) {
      const offset = offsetEndOf(header)
      if (isVisible) positions.push(header.position)
      if (offset > next.offset) next = { offset, epoch: header.leaderEpoch }
      end = header.position + header.sizeBytes
      batchBytes = Math.max(batchBytes, header.sizeBytes)
    }
  } catch (error) {
    if (next === from || !isUnreadable(error)) throw error
  }
  if (end === 0 && bytes !== null && bytes.length >= BATCH_HEADER_SIZE)
    batchBytes = readBatchHeader(bytes, 0).sizeBytes
  // A copy, because a partition that waits would otherwise keep the answer for all partitions in memory.
  const chunk =
    bytes === null || positions.length === 0
      ? null
      : new BatchChunk(Buffer.from(bytes.subarray(0, end)), positions, from.offset)
  return { kind: 'records', chunk, next, stableEnd: fetched.lastStableOffset, batchBytes }
}

class BatchChunk implements Chunk {
  nextTimestampMs: number | null = null
  readonly #bytes: Buffer
  /** Of the batches that a consumer may see. */
  readonly #positions: readonly number[]
  #index = 0
  /** The records before it have been given, or are not wanted. */
  #offset: number

  constructor(bytes: Buffer, positions: readonly number[], offset: number) {
    this.#bytes = bytes
    this.#positions = positions
    this.#offset = offset
  }

  get sizeBytes(): number {
    return this.#bytes.length
  }

  get isDecoded(): boolean {
    return this.#index === this.#positions.length
  }

  decode(bytesMax: number, takesFirst: boolean): Slice {
    const position = present(this.#positions[this.#index], 'A chunk is decoded once')
    const limits = { firstOffset: this.#offset, bytesMax, takesFirst }
    const slice = new RecordSlice(this.#bytes, readBatchHeader(this.#bytes, position), limits)
    const { following } = slice
    this.nextTimestampMs = following?.timestampMs ?? null
    if (following === null) this.#index += 1
    else this.#offset = following.offset
    return slice
  }
}
