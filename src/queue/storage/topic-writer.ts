/**
 * Writes records to one topic, with a promise for each. The records of one turn of the event loop,
 * and those that come while others are on their way, share their batches and their outcome.
 */
import { Backoff, KafkaError, isRetriable } from '../../client/index.ts'
import type { ClusterClient, ProducedRecord } from '../../client/index.ts'
import { Producer } from '../../client/producer/index.ts'
import { nextTurn } from '../../io/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import { QueueError } from '../errors.ts'
import { batchBytesOf } from './job-record.ts'

/** A broker sends a worker whole batches, even for one job. */
const BATCH_BYTES = 32 * 1024
/** As long as a producer tries to deliver a record. */
const OPENING_MS = 120_000
/** How soon new partitions get records. */
const REFRESH_MS = 60_000

/** The leader has forgotten the producer, or has lost its last records or the whole topic. */
const NEEDS_NEW_PRODUCER = new Set<number>([
  errorCodes.OUT_OF_ORDER_SEQUENCE_NUMBER,
  errorCodes.UNKNOWN_PRODUCER_ID,
])

interface Group extends PromiseWithResolvers<void> {
  readonly records: Set<ProducedRecord>
  /** One listener for each signal, because Node warns of more than ten. */
  readonly bySignal: Map<AbortSignal, Part>
}

interface Part {
  readonly records: ProducedRecord[]
  readonly promise: Promise<void>
}

export class TopicWriter {
  readonly #client: ClusterClient
  readonly #topic: string
  readonly #batchBytesMax: number
  /** Null before the first write, and after a failure, which ends a producer. */
  #producer: Producer | null = null
  #refreshedMs = 0
  #nextPartition: number
  /** The group that still takes records. */
  #open: Group | null = null
  /** Resolves when all groups are written or have failed. */
  #written: Promise<void> = Promise.resolve()

  /** @param batchBytesMax the topic's `max.message.bytes` */
  constructor(client: ClusterClient, topic: string, batchBytesMax: number) {
    this.#client = client
    this.#topic = topic
    this.#batchBytesMax = batchBytesMax
    this.#nextPartition = Math.floor(client.io.entropy.random() * 2 ** 16)
  }

  /**
   * Resolves when all in-sync replicas have the record. Records without a partition take turns.
   * Rejects with TOO_LARGE if nothing was sent, and else with the client's error.
   *
   * @param spareBytes how much the record must stay below the topic's limit
   * @param signal rejects the write with its reason. A record that the producer has taken is still sent.
   */
  write(record: ProducedRecord, spareBytes = 0, signal?: AbortSignal): Promise<void> {
    const sizeBytes = batchBytesOf(record)
    const sizeBytesMax = this.#batchBytesMax - spareBytes
    // The broker's refusal would fail the whole group.
    if (sizeBytes > sizeBytesMax) {
      const message = `Cannot write a job of ${sizeBytes} bytes to topic '${this.#topic}': max.message.bytes allows ${sizeBytesMax}`
      return Promise.reject(new QueueError('TOO_LARGE', message))
    }
    if (signal?.aborted) return Promise.reject(signal.reason)
    const group = (this.#open ??= this.#openGroup())
    group.records.add(record)
    if (signal === undefined) return group.promise
    const part = group.bySignal.get(signal) ?? abortablePart(group, signal)
    group.bySignal.set(signal, part)
    part.records.push(record)
    return part.promise
  }

  /** Resolves when the writes so far have ended, in whichever way. */
  settled(): Promise<void> {
    return this.#written
  }

  #openGroup(): Group {
    const group: Group = {
      ...Promise.withResolvers<void>(),
      records: new Set(),
      bySignal: new Map(),
    }
    this.#written = this.#written.then(async () => {
      await nextTurn(this.#client.io.clock)
      this.#open = null
      await this.#sendWithRetries(group.records).then(group.resolve, group.reject)
    })
    return group
  }

  async #sendWithRetries(records: ReadonlySet<ProducedRecord>): Promise<void> {
    const backoff = new Backoff(this.#client, OPENING_MS)
    while (records.size > 0) {
      try {
        return await this.#send((this.#producer ??= await this.#openProducer()), records)
      } catch (error) {
        // An open producer has done its own retries.
        const mayRetry =
          this.#producer === null
            ? isRetriable(error)
            : error instanceof KafkaError && NEEDS_NEW_PRODUCER.has(error.errorCode)
        this.#producer = null
        if (!mayRetry || !(await backoff.pause())) throw error
      }
    }
  }

  async #send(producer: Producer, records: ReadonlySet<ProducedRecord>): Promise<void> {
    if (this.#client.nowMs() - this.#refreshedMs >= REFRESH_MS) {
      await producer.refresh()
      this.#refreshedMs = this.#client.nowMs()
    }
    for (const record of records) {
      const partition = record.partition ?? this.#nextPartition++ % producer.partitionCount
      producer.add({ ...record, partition })
    }
    await producer.flush()
  }

  #openProducer(): Promise<Producer> {
    this.#refreshedMs = this.#client.nowMs()
    return Producer.open(this.#client, this.#topic, {
      acks: -1,
      codec: 'uncompressed',
      compressionLevel: null,
      idempotence: 'auto',
      batchBytes: BATCH_BYTES,
      // A topic that the broker creates has a retention.
      mayCreateTopic: false,
      endsWithTopic: true,
    })
  }
}

/** At the signal, the part's records leave the group and its promise rejects. */
function abortablePart(group: Group, signal: AbortSignal): Part {
  const records: ProducedRecord[] = []
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  const abort = (): void => {
    for (const record of records) group.records.delete(record)
    reject(signal.reason)
  }
  signal.addEventListener('abort', abort)
  void group.promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort))
  return { records, promise }
}
