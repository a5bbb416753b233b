/** Producers and consumers that replay prepared requests, and check each answer without decoding it. */
import { fetchErrorCode, fetchFrames } from '../lib/frames.ts'
import type { Partition } from './stage.ts'

/** Version 7 is what kafkajs sends. From 9 on, lengths are compact and structs have tags. */
export type ProduceVersion = 7 | 9

/** What each version of Produce says of a partition without an error. */
export const PARTITION_ANSWER_BYTES = { 7: 30, 9: 33 }

/** Where a Produce response has the error of its first partition. */
export function producedErrorAt(topic: string, version: ProduceVersion = 9): number {
  // Correlation id, tags in version 9, one topic, its name, the count of partitions, the index of the first.
  return 4 + (version === 9 ? 1 + 1 + 1 + topic.length + 1 : 4 + 2 + topic.length + 4) + 4
}

/** Where a Fetch response has the size of its records. */
export function fetchedSizeAt(topic: string): number {
  // Behind the partition's index: its error, three offsets, no aborted transactions, the preferred replica.
  return 28 + topic.length + 2 + 24 + 4 + 4
}

/** Throws unless the response acknowledges `count` partitions of the topic. */
export function checkAcknowledged(
  response: Buffer,
  topic: string,
  count: number,
  version: ProduceVersion = 9,
): void {
  const firstErrorAt = producedErrorAt(topic, version)
  for (let index = 0; index < count; index++) {
    const errorCode = response.readInt16BE(firstErrorAt + index * PARTITION_ANSWER_BYTES[version])
    if (errorCode !== 0) throw new Error(`A produce request for ${topic} got error ${errorCode}`)
  }
}

/** No load pauses for this long, so an empty answer is a failure. */
const WAIT_MS = 20_000

/** Reads a partition whose batches all have the same size and the same count of records. */
export class Consumer {
  offset = 0
  readonly #topic: string
  readonly #frameAt: (offset: number) => Buffer
  readonly #batchBytes: number
  readonly #batchRecords: number

  constructor({ topic, index }: Partition, batchBytes: number, batchRecords: number) {
    this.#topic = topic
    this.#frameAt = fetchFrames(topic, index, WAIT_MS)
    this.#batchBytes = batchBytes
    this.#batchRecords = batchRecords
  }

  request(): Buffer {
    return this.#frameAt(this.offset)
  }

  /** The count of records in the response. Throws unless they begin at {@link offset}. */
  recordsIn(sample: Buffer): number {
    const topic = this.#topic
    const errorCode = fetchErrorCode(sample, topic)
    if (errorCode !== 0) throw new Error(`A fetch from ${topic} got error ${errorCode}`)
    const sizeAt = fetchedSizeAt(topic)
    const batches = Math.floor(sample.readInt32BE(sizeAt) / this.#batchBytes)
    if (batches < 1) throw new Error(`A fetch from ${topic} at ${this.offset} came back empty`)
    const baseOffset = sample.readUIntBE(sizeAt + 4 + 2, 6)
    if (baseOffset !== this.offset)
      throw new Error(`A fetch from ${topic} at ${this.offset} began at ${baseOffset}`)
    return batches * this.#batchRecords
  }
}
