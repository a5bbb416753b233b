/**
 * Sends records to one topic in batches. Each leader gets one request at a time, with at most one
 * batch per partition, which keeps records in order. The next batches grow while a request is in
 * flight, and a slow leader does not delay the other leaders.
 */
import { present } from '#foundation/base'
import type { Timer } from '#foundation/io'
import { errorCodes, InitProducerIdRequest, InitProducerIdResponse } from '#kafka/protocol'
import type { Codec } from '#kafka/records'
import { Backoff, withRetries } from '../backoff.ts'
import type { ClusterClient, TopicMetadata } from '../cluster-client.ts'
import { ArgumentError, KafkaError, isRetriable } from '../errors.ts'
import { PARTITION_CHECK_MS } from '../partitions.ts'
import type { ProducedRecord } from '../record.ts'
import { BatchQueue, estimateSize } from './batch-queue.ts'
import type { BatchSettings, ProducerIdentity } from './batch-queue.ts'
import { partitionOfKey } from './partitioner.ts'
import { sendBatches } from './produce.ts'
import type { Acks } from './produce.ts'

/** The default of Apache Kafka's `delivery.timeout.ms`. */
const DELIVERY_MS = 120_000
const BUFFER_BYTES_MAX = 32 * 1024 * 1024
/** How long the producer waits for more records before it sends a batch. */
const LINGER_MS = 5
/** Slightly below a topic's default batch limit of 1 MiB, to leave room for headers. */
const BATCH_BYTES = 1_000_000

export interface ProducerOptions {
  readonly acks: Acks
  readonly codec: Codec
  readonly compressionLevel: number | null
  /** `auto` uses idempotence if the cluster allows it. */
  readonly idempotence: 'auto' | 'required' | 'off'
  /** A batch is full when its records reach this size. Default: nearly a topic's default limit. */
  readonly batchBytes?: number
  /** Lets the broker create a missing topic. Default: true. */
  readonly mayCreateTopic?: boolean
  /**
   * Fails with UNKNOWN_PRODUCER_ID when the topic is a new one of the same name. A cluster that was
   * wiped gives this producer's id to another, whose batches would pass for repetitions of its own.
   */
  readonly failsIfTopicRecreated?: boolean
  /** Is told when the topic is deleted, and when it is created again. */
  readonly warn?: (message: string) => void
  /** Called when a batch is acknowledged. `baseOffset` is -1 if the leader did not report it. */
  readonly onAcked?: (partition: number, baseOffset: number, recordCount: number) => void
}

export class Producer {
  readonly #client: ClusterClient
  readonly #options: ProducerOptions
  readonly #settings: BatchSettings
  /** By partition. */
  readonly #queues: BatchQueue[] = []
  #topic: TopicMetadata
  /** By the id of a leader: the partitions of its request, until that has ended or may be retried. */
  readonly #inFlight = new Map<number, readonly BatchQueue[]>()
  /** By partition, from when a batch is first sent until it is acknowledged. */
  readonly #backoffs = new Map<number, Backoff>()
  #timer: Timer | null = null
  #bufferedBytes = 0
  #sticky = 0
  #checkedMs: number
  #failure: unknown = null
  #isTopicMissing = false
  /** Resolves when the next request has ended. */
  #progress = Promise.withResolvers<void>()

  private constructor(
    client: ClusterClient,
    topic: TopicMetadata,
    identity: ProducerIdentity | null,
    options: ProducerOptions,
  ) {
    this.#client = client
    this.#topic = topic
    this.#options = options
    this.#checkedMs = client.nowMs()
    const { codec, compressionLevel, batchBytes = BATCH_BYTES } = options
    this.#settings = { codec, compressionLevel, identity, batchBytes }
    this.#addQueues()
    this.#sticky = Math.floor(this.#client.io.entropy.random() * this.#queues.length)
  }

  /** Looks up the topic, and gets a producer id. */
  static async open(
    client: ClusterClient,
    topicName: string,
    options: ProducerOptions,
  ): Promise<Producer> {
    const topic = await client.topic(topicName, options.mayCreateTopic ?? true)
    const identity = options.idempotence === 'off' ? null : await initProducerId(client, options)
    return new Producer(client, topic, identity, options)
  }

  get partitionCount(): number {
    return this.#queues.length
  }

  /** Queues a record. {@link room} and {@link flush} report send errors. */
  add(record: ProducedRecord): void {
    const queue = this.#queueFor(record)
    const { key, value, headers, timestampMs = this.#client.io.clock.wallMs() } = record
    const draft = { key, value, headers, timestampMs }
    const sizeBytes = estimateSize(draft)
    const isFull = queue.add(draft, sizeBytes)
    this.#bufferedBytes += sizeBytes
    if (isFull) {
      if (queue.partition === this.#sticky) this.#nextStickyPartition()
      this.#start()
    } else {
      this.#timer ??= this.#client.io.clock.after(LINGER_MS, () => this.#start())
    }
  }

  /** Resolves when the buffer has room for more records. Rejects if sending has failed. */
  async room(): Promise<void> {
    while (this.#failure === null && this.#bufferedBytes >= BUFFER_BYTES_MAX) {
      await this.#progress.promise
    }
    this.#throwFailure()
  }

  /** Resolves when all added records are acknowledged. Rejects if sending has failed. */
  async flush(): Promise<void> {
    this.#start()
    while (this.#inFlight.size > 0) await this.#progress.promise
    this.#throwFailure()
  }

  /** Await it before adding records, so that keys go where other producers send them. It rarely asks. */
  async findNewPartitions(): Promise<void> {
    if (this.#client.nowMs() - this.#checkedMs < PARTITION_CHECK_MS) return
    await this.#refresh()
    this.#checkedMs = this.#client.nowMs()
  }

  /** Looks for new leaders and partitions. Keeps what it knows if the cluster does not answer. */
  async #refresh(): Promise<void> {
    try {
      const topic = await this.#client.topic(this.#topic.name ?? '')
      if (this.#options.failsIfTopicRecreated && topic.topicId !== this.#topic.topicId) {
        const action = `produce to '${topic.name}'`
        throw new KafkaError(errorCodes.UNKNOWN_PRODUCER_ID, action, 'The topic was created anew.')
      }
      if (topic.topicId !== this.#topic.topicId)
        this.#warn('was deleted, and created again; going on with the new one')
      this.#isTopicMissing = false
      this.#topic = topic
      this.#addQueues()
    } catch (error) {
      if (!isRetriable(error)) throw error
      if ((error as KafkaError).errorCode !== errorCodes.UNKNOWN_TOPIC_OR_PARTITION) return
      if (!this.#isTopicMissing)
        this.#warn('was deleted; waiting up to two minutes for a new one of that name')
      this.#isTopicMissing = true
    }
  }

  #warn(news: string): void {
    this.#options.warn?.(`topic '${this.#topic.name ?? ''}' ${news}`)
  }

  #addQueues(): void {
    while (this.#queues.length < this.#topic.partitions.length) {
      this.#queues.push(new BatchQueue(this.#queues.length, this.#settings))
    }
  }

  #throwFailure(): void {
    if (this.#failure !== null) throw this.#failure
  }

  #queueFor({ key, partition }: ProducedRecord): BatchQueue {
    const count = this.#queues.length
    const number = partition ?? (key === null ? this.#sticky : partitionOfKey(key, count))
    const queue = this.#queues[number]
    if (queue !== undefined) return queue
    const name = this.#topic.name ?? ''
    throw new ArgumentError(`Cannot produce to partition ${number} of '${name}': it has ${count}`)
  }

  /** Records without a key go to one partition until its batch is full (KIP-480). */
  #nextStickyPartition(): void {
    const count = this.#queues.length
    const step = count > 2 ? 1 + Math.floor(this.#client.io.entropy.random() * (count - 1)) : 1
    this.#sticky = (this.#sticky + step) % count
  }

  /** Sends the first batch of each partition whose leader has no request. */
  #start(): void {
    this.#timer?.cancel()
    this.#timer = null
    if (this.#failure !== null) return
    // A partition may be in flight at its former leader.
    const busy = new Set([...this.#inFlight.values()].flat())
    const ready = this.#queues.filter((queue) => !queue.isEmpty && !busy.has(queue))
    for (const [leaderId, queues] of Map.groupBy(ready, (it) => this.#leaderOf(it.partition))) {
      if (this.#inFlight.has(leaderId)) continue
      this.#inFlight.set(leaderId, queues)
      void this.#sendTo(leaderId, queues)
        .catch((error: unknown) => this.#backOff(error, queues))
        .then(() => {
          this.#inFlight.delete(leaderId)
          this.#start()
          this.#progress.resolve()
          this.#progress = Promise.withResolvers()
        })
    }
  }

  /** Prepares the retry of a failed request, or fails the producer. */
  async #backOff(error: unknown, queues: readonly BatchQueue[]): Promise<void> {
    const backoff = queues.map((it) => this.#backoffs.get(it.partition)).find(Boolean)
    try {
      if (!isRetriable(error) || (await backoff?.wait()) === false) throw error
      await this.#refresh()
    } catch (failure) {
      this.#failure ??= failure
    }
  }

  #leaderOf(partition: number): number {
    const found = this.#topic.partitions.find(({ partitionIndex }) => partitionIndex === partition)
    return found?.leaderId ?? -1
  }

  async #sendTo(leaderId: number, queues: readonly BatchQueue[]): Promise<void> {
    const batches = queues.map((queue) => {
      const { partition } = queue
      if (partition === this.#sticky) this.#nextStickyPartition()
      if (!this.#backoffs.has(partition))
        this.#backoffs.set(partition, new Backoff(this.#client, DELIVERY_MS))
      return { partition, batch: present(queue.head(), 'A queue that is not empty has a batch') }
    })
    const node = await this.#client.node(leaderId)
    const { acks } = this.#options
    const results = await sendBatches(node, this.#topic, batches, acks, this.#client.timeoutMs)
    let failure: unknown = null
    for (const { partition, errorCode, baseOffset, message } of results) {
      const action = `produce to partition ${partition} of '${this.#topic.name ?? ''}'`
      if (errorCode === 0 || errorCode === errorCodes.DUPLICATE_SEQUENCE_NUMBER) {
        this.#finish(partition, errorCode === 0 ? baseOffset : -1)
      } else if (!this.#splitIfTooLarge(partition, errorCode)) {
        failure = worse(failure, new KafkaError(errorCode, action, message))
      }
    }
    if (failure !== null) throw failure
  }

  #finish(partition: number, baseOffset: number): void {
    const queue = this.#queues[partition]
    if (queue === undefined) return
    const { recordCount, sizeBytes } = queue.shift()
    this.#bufferedBytes -= sizeBytes
    this.#options.onAcked?.(partition, baseOffset, recordCount)
    this.#backoffs.delete(partition)
  }

  #splitIfTooLarge(partition: number, errorCode: number): boolean {
    const isTooLarge =
      errorCode === errorCodes.MESSAGE_TOO_LARGE || errorCode === errorCodes.RECORD_LIST_TOO_LARGE
    return isTooLarge && this.#queues[partition]?.split() === true
  }
}

/** Chooses between two errors, preferring one that cannot be retried. */
function worse(known: unknown, added: unknown): unknown {
  return known === null || isRetriable(known) ? added : known
}

/**
 * Gets a producer id, which lets brokers detect duplicates. With `auto`, returns null if the
 * cluster does not support it or the user lacks permission.
 */
async function initProducerId(
  client: ClusterClient,
  { idempotence }: ProducerOptions,
): Promise<ProducerIdentity | null> {
  return withRetries(client, async () => {
    const node = await client.any()
    const isKnown = node.versionOf(InitProducerIdRequest) !== null
    if (!isKnown && idempotence === 'auto') return null
    const { errorCode, producerId, producerEpoch } = await node.send(
      InitProducerIdRequest,
      InitProducerIdResponse,
      { transactionalId: null, transactionTimeoutMs: 0 },
    )
    if (errorCode === 0) return { producerId, producerEpoch }
    const isDenied = errorCode === errorCodes.CLUSTER_AUTHORIZATION_FAILED
    if (isDenied && idempotence === 'auto') return null
    throw new KafkaError(errorCode, 'get a producer id')
  })
}
