/**
 * Writes records to one topic, with a promise for each. Records that are written in the same event
 * loop iteration, or while an earlier write is in flight, are sent together and succeed or fail
 * together.
 */
import { nextTurn } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { KafkaError, isRetriable, retry } from '#client'
import type { ClusterClient, ProducedRecord } from '#client'
import { Producer } from '#client/producer'
import { QueueError } from '../errors.ts'
import { batchBytesOf } from './job-record.ts'

/** Small, because a broker sends a worker the whole batch even if it acquires only one job. */
const BATCH_BYTES = 32 * 1024
/** How long to retry opening a producer. The default of Kafka's `delivery.timeout.ms`. */
const OPEN_TIMEOUT_MS = 120_000

/**
 * With these errors the leader has lost the producer's state, its last records, or the whole topic.
 */
const NEEDS_NEW_PRODUCER = new Set<number>([
  errorCodes.OUT_OF_ORDER_SEQUENCE_NUMBER,
  errorCodes.UNKNOWN_PRODUCER_ID,
])

/** The records that are sent together, and the promise for their common result. */
interface PendingWrite extends PromiseWithResolvers<void> {
  readonly records: Set<ProducedRecord>
  /**
   * The records by their abort signal. They share one listener, because Node warns of more than
   * ten.
   */
  readonly bySignal: Map<AbortSignal, AbortablePart>
}

/** The records of a pending write that share one abort signal. */
interface AbortablePart {
  readonly records: ProducedRecord[]
  readonly promise: Promise<void>
}

export class TopicWriter {
  readonly #client: ClusterClient
  readonly #topic: string
  readonly #batchBytesMax: number
  readonly #codec: 'uncompressed' | 'gzip'
  /** For the records that fit only compressed. Null before the first. */
  #gzipWriter: TopicWriter | null = null
  /** Null before the first write, and after a failure, which makes a producer unusable. */
  #producer: Producer | null = null
  #isPrepared = false
  #nextPartition: number
  /** The write that has not been sent yet, and so can accept more records. */
  #unsentWrite: PendingWrite | null = null
  /** Resolves when all writes so far have succeeded or failed. */
  #allSettled: Promise<void> = Promise.resolve()

  /** @param batchBytesMax the topic's `max.message.bytes` */
  constructor(
    client: ClusterClient,
    topic: string,
    batchBytesMax: number,
    codec: 'uncompressed' | 'gzip' = 'uncompressed',
  ) {
    this.#codec = codec
    this.#client = client
    this.#topic = topic
    this.#batchBytesMax = batchBytesMax
    this.#nextPartition = Math.floor(client.io.entropy.random() * 2 ** 16)
  }

  /**
   * Resolves when all in-sync replicas have the record. Records without a partition are spread
   * round-robin. Rejects with TOO_LARGE before sending anything, or with the client's error.
   *
   * @param headroomBytes how far the record must stay below the topic's limit
   * @param signal rejects the write with its reason. A record that was handed to the producer is
   * still sent.
   */
  write(record: ProducedRecord, headroomBytes = 0, signal?: AbortSignal): Promise<void> {
    const sizeBytes = batchBytesOf(record)
    const sizeBytesMax = this.#batchBytesMax - headroomBytes
    // Check here, because the broker's error would fail all records that are sent with this one.
    if (sizeBytes > sizeBytesMax)
      return Promise.reject(this.#tooLargeError(sizeBytes, sizeBytesMax))
    if (signal?.aborted) return Promise.reject(signal.reason)
    const pending = (this.#unsentWrite ??= this.#startWrite())
    pending.records.add(record)
    if (signal === undefined) return pending.promise
    const part = pending.bySignal.get(signal) ?? createAbortablePart(pending, signal)
    pending.bySignal.set(signal, part)
    part.records.push(record)
    return part.promise
  }

  /**
   * As {@link write}, but compresses a record that would not fit otherwise. Its producer may have
   * done the same, or have left no room for the queue's headers.
   */
  writeCopy(record: ProducedRecord): Promise<void> {
    const sizeBytes = batchBytesOf(record)
    if (sizeBytes <= this.#batchBytesMax) return this.write(record)
    const tooLarge = this.#tooLargeError(sizeBytes, this.#batchBytesMax)
    if (!this.fitsCopy(record)) return Promise.reject(tooLarge)
    this.#gzipWriter ??= new TopicWriter(this.#client, this.#topic, this.#batchBytesMax, 'gzip')
    // It is sent alone, because a topic with a `compression.type` of its own may still refuse it.
    const pending = this.#gzipWriter.#startWrite()
    pending.records.add(record)
    return pending.promise.catch((error: unknown) => {
      throw error instanceof KafkaError && error.code === 'MESSAGE_TOO_LARGE' ? tooLarge : error
    })
  }

  /** Tries once to open the producer, for a caller that has other requests to await before it writes. */
  prepare(): void {
    if (this.#isPrepared) return
    this.#isPrepared = true
    this.#allSettled = this.#allSettled.then(async () => {
      // The write tries again, and has the error.
      this.#producer ??= await this.#openProducer().catch(() => null)
    })
  }

  /** Whether {@link writeCopy} can write the record. */
  fitsCopy(record: ProducedRecord): boolean {
    if (batchBytesOf(record) <= this.#batchBytesMax) return true
    return buildBatch([record], { codec: 'gzip' }).length <= this.#batchBytesMax
  }

  /** Resolves when all writes so far have succeeded or failed. */
  settled(): Promise<unknown> {
    return Promise.all([this.#allSettled, this.#gzipWriter?.settled()])
  }

  #tooLargeError(sizeBytes: number, sizeBytesMax: number): QueueError {
    const message = `Cannot write a job of ${sizeBytes} bytes to topic '${this.#topic}': max.message.bytes allows ${sizeBytesMax}`
    return new QueueError('TOO_LARGE', message)
  }

  #startWrite(): PendingWrite {
    const pending: PendingWrite = {
      ...Promise.withResolvers<void>(),
      records: new Set(),
      bySignal: new Map(),
    }
    this.#allSettled = this.#allSettled.then(async () => {
      // Collect the remaining records of this event loop iteration.
      await nextTurn(this.#client.io.clock)
      this.#unsentWrite = null
      await this.#sendWithRetries(pending.records).then(pending.resolve, pending.reject)
    })
    return pending
  }

  #sendWithRetries(records: ReadonlySet<ProducedRecord>): Promise<void> {
    const send = async (): Promise<void> => {
      if (records.size > 0)
        await this.#send((this.#producer ??= await this.#openProducer()), records)
    }
    const shouldRetry = (error: unknown): boolean => {
      if (this.#producer === null) return isRetriable(error)
      // An open producer has already retried, so retry only if a new producer could succeed.
      this.#producer = null
      return error instanceof KafkaError && NEEDS_NEW_PRODUCER.has(error.errorCode)
    }
    return retry(this.#client, send, { forMs: OPEN_TIMEOUT_MS, shouldRetry })
  }

  async #send(producer: Producer, records: ReadonlySet<ProducedRecord>): Promise<void> {
    await producer.findNewPartitions()
    for (const record of records) {
      const partition = record.partition ?? this.#nextPartition++ % producer.partitionCount
      producer.add({ ...record, partition })
    }
    await producer.flush()
  }

  #openProducer(): Promise<Producer> {
    return Producer.open(this.#client, this.#topic, {
      acks: -1,
      codec: this.#codec,
      compressionLevel: null,
      idempotence: 'auto',
      batchBytes: BATCH_BYTES,
      // An auto-created topic would have the default retention, which deletes waiting jobs.
      mayCreateTopic: false,
      // Fail with UNKNOWN_PRODUCER_ID if a refresh finds that the topic was deleted and recreated.
      failsIfTopicRecreated: true,
    })
  }
}

/**
 * When the signal is aborted, removes its records from the pending write and rejects their promise.
 */
function createAbortablePart(pending: PendingWrite, signal: AbortSignal): AbortablePart {
  const records: ProducedRecord[] = []
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  const abort = (): void => {
    for (const record of records) pending.records.delete(record)
    reject(signal.reason)
  }
  signal.addEventListener('abort', abort)
  void pending.promise
    .then(resolve, reject)
    .finally(() => signal.removeEventListener('abort', abort))
  return { records, promise }
}
