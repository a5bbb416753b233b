/** Request frames, made once and sent many times: the client must cost as little as possible. */
import { encodeRequest, FetchRequest, ProduceRequest } from '#kafka/protocol'
import { buildBatch } from '#kafka/records'

export interface Load {
  readonly name: string
  readonly recordBytes: number
  readonly batchBytes: number
}

/** Old records would be deleted by their age while they are measured. */
const NOW_MS = Date.now()

/** Records of `recordBytes` value bytes each, as many as fill `batchBytes`; at least one. */
export function makeBatch({ recordBytes, batchBytes }: Load): {
  batch: Buffer
  recordCount: number
} {
  const recordCount = Math.max(1, Math.floor(batchBytes / (recordBytes + 10)))
  const value = Buffer.alloc(recordBytes)
  for (let i = 0; i < recordBytes; i++) value[i] = 32 + ((i * 31) % 90)
  const records = Array.from({ length: recordCount }, () => ({
    key: null,
    value,
    timestampMs: NOW_MS,
  }))
  return { batch: buildBatch(records, {}), recordCount }
}

/** A Produce request (by default version 9, with acks=all) with the batch for one partition, or for each of several. */
export function produceFrame(
  topic: string,
  partitions: number | readonly number[],
  batch: Buffer,
  acks = -1,
  version: 7 | 9 = 9,
): Buffer {
  const header = { correlationId: 0, clientId: 'bench' }
  const partitionData = [partitions].flat().map((index) => ({ index, records: batch }))
  const topicData = [{ name: topic, partitionData }]
  return Buffer.concat(
    encodeRequest(ProduceRequest, version, header, { acks, timeoutMs: 30_000, topicData }),
  )
}

/** Kafka's clients ask for this much of a partition. */
export const FETCH_BYTES = 1024 * 1024
/** The default of Apache Kafka's consumer for `fetch.max.wait.ms`. */
export const FETCH_WAIT_MS = 500

/** A consumer that reads one partition from its beginning to its end, over and over, by sessionless Fetch requests (version 11). */
export class Sequential {
  records = 0
  readonly #frameAt: (offset: number) => Buffer
  readonly #batchBytes: number
  readonly #batchRecords: number
  readonly #logEnd: number
  #offset = 0

  /** The partition holds `batch` over and over, from offset 0 to `logEnd`. */
  constructor(options: {
    topic: string
    partition: number
    batch: Buffer
    recordCount: number
    logEnd: number
  }) {
    const { topic, partition, batch, recordCount, logEnd } = options
    this.#frameAt = fetchFrames(topic, partition)
    this.#batchBytes = batch.length
    this.#batchRecords = recordCount
    this.#logEnd = logEnd
  }

  next(): Buffer {
    return this.#frameAt(this.#offset)
  }

  /** Takes a response: what is not whole batches in it is less than one. */
  check(sample: Buffer, sizeBytes: number): void {
    const records = Math.floor(sizeBytes / this.#batchBytes) * this.#batchRecords
    if (records === 0) throw new Error(`A fetch came back empty: ${sample.toString('hex')}`)
    this.records += records
    this.#offset += records
    if (this.#offset >= this.#logEnd) this.#offset = 0
  }
}

/** An offset that stands for another one in a frame. */
const MARK = 0x0001_2345_6789_abcd

/** Gives the {@link fetchFrame} for an offset. It is the same buffer each time. */
export function fetchFrames(
  topic: string,
  partition: number,
  maxWaitMs = FETCH_WAIT_MS,
): (offset: number) => Buffer {
  const mark = Buffer.alloc(8)
  mark.writeBigInt64BE(BigInt(MARK))
  const frame = fetchFrame(topic, partition, MARK, maxWaitMs)
  const position = frame.indexOf(mark)
  frame.writeUInt16BE(0, position)
  return (offset) => {
    frame.writeUIntBE(offset, position + 2, 6)
    return frame
  }
}

/** A Fetch request for one partition, without a session. */
export function fetchRequest(topic: string, partition: number, fetchOffset: number) {
  const partitions = [{ partition, fetchOffset, partitionMaxBytes: FETCH_BYTES }]
  return {
    maxWaitMs: FETCH_WAIT_MS,
    minBytes: 1,
    maxBytes: FETCH_BYTES,
    sessionId: 0,
    sessionEpoch: -1,
    topics: [{ topic, partitions }],
  }
}

/** {@link fetchRequest} in version 11. */
export function fetchFrame(
  topic: string,
  partition: number,
  fetchOffset: number,
  maxWaitMs = FETCH_WAIT_MS,
): Buffer {
  const header = { correlationId: 0, clientId: 'bench' }
  const request = { ...fetchRequest(topic, partition, fetchOffset), maxWaitMs }
  return Buffer.concat(encodeRequest(FetchRequest, 11, header, request))
}

/** From the beginning of the response to a {@link fetchFrame}: the error of the request, or of its partition. */
export function fetchErrorCode(sample: Buffer, topic: string): number {
  // Correlation id, throttle time, error code, session id, one topic, its name, one partition: index.
  const partitionErrorAt = 4 + 4 + 2 + 4 + 4 + 2 + topic.length + 4 + 4
  return sample.readInt16BE(4 + 4) || sample.readInt16BE(partitionErrorAt)
}
