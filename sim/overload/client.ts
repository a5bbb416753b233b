import { sleep } from '#foundation/io'
import type { SimProcess } from '#foundation/simulated'
import type { Draft, Message } from '#kafka/codec'
import * as kafka from '#kafka/protocol'
import { NodeConnection, RpcError } from '#kafka/rpc'
import { KAFKA_PORT } from '../cluster/profile.ts'
import { encodeBatch } from '../storage/batch.ts'
import { fetchedOf, readFetched } from '../storage/fetching.ts'
import type { ScannedBatch } from '../storage/partition-shadow.ts'
import { Violation } from '../violation.ts'
import { TOPIC } from './topic.ts'
import type { LoadPartition } from './topic.ts'

/** The last version of Produce and of Fetch that names topics. */
export const VERSION = 12
/** Longer than a run. The checkers decide how long a client may wait. */
const TIMEOUT_MS = 600_000
/** The default of Kafka's producers. */
const PRODUCE_TIMEOUT_MS = 30_000

export function connect(
  { io, name }: SimProcess,
  nodeId: number,
  clientId = name,
): Promise<NodeConnection> {
  const { network, clock } = io
  const address = { host: `node${nodeId}`, port: KAFKA_PORT }
  return NodeConnection.connect({ network, clock, ...address, clientId, timeoutMs: TIMEOUT_MS })
}

export function fetchOf(
  { index }: LoadPartition,
  fetchOffset: number,
  maxBytes: number,
): Draft<typeof kafka.FetchRequest> {
  const partitions = [{ partition: index, fetchOffset, partitionMaxBytes: maxBytes }]
  return { maxWaitMs: 0, minBytes: 1, maxBytes, topics: [{ topic: TOPIC, partitions }] }
}

/**
 * An honest client of one partition, which may have many requests in flight. Nothing fails in this
 * profile, so it never retries: an error or a lost connection is a {@link Violation}.
 */
export class LoadClient {
  readonly process: SimProcess
  readonly partition: LoadPartition
  readonly #connection: NodeConnection

  private constructor(process: SimProcess, partition: LoadPartition, connection: NodeConnection) {
    this.process = process
    this.partition = partition
    this.#connection = connection
  }

  static async open(process: SimProcess, partition: LoadPartition): Promise<LoadClient> {
    return new LoadClient(process, partition, await connect(process, partition.leaderId))
  }

  async produce(id: number, valueBytes: number, acks: -1 | 1): Promise<void> {
    const { partition } = this
    const timestampMs = this.process.io.clock.wallMs()
    const plain = { codec: 'uncompressed', sender: null, baseSequence: -1 } as const
    const records = encodeBatch({ id, count: 1, valueBytes, timestampMs, ...plain })
    const topicData = [{ name: TOPIC, partitionData: [{ index: partition.index, records }] }]
    const draft = { acks, timeoutMs: PRODUCE_TIMEOUT_MS, topicData }
    const { responses } = await this.#send(kafka.ProduceRequest, kafka.ProduceResponse, draft)
    const result = responses[0]?.partitionResponses[0]
    if (result?.errorCode !== 0) throw this.#refused('Produce', result?.errorCode)
    partition.acked(id, result.baseOffset)
  }

  /** Resolves with the batches, which are the acknowledged ones, and with their size. */
  async fetch(
    offset: number,
    maxBytes: number,
  ): Promise<{ batches: ScannedBatch[]; sizeBytes: number }> {
    const draft = fetchOf(this.partition, offset, maxBytes)
    const found = fetchedOf(await this.#send(kafka.FetchRequest, kafka.FetchResponse, draft))
    if (typeof found === 'number') throw this.#refused('Fetch', found)
    if (found.errorCode !== 0) throw this.#refused('Fetch', found.errorCode)
    const batches = readFetched(this.partition.name, found.records)
    this.partition.check(batches)
    return { batches, sizeBytes: found.records?.length ?? 0 }
  }

  async askForMetadata(): Promise<void> {
    await this.#send(kafka.MetadataRequest, kafka.MetadataResponse, { topics: null })
  }

  sleep(delayMs: number): Promise<void> {
    return sleep(this.process.io.clock, delayMs)
  }

  close(): void {
    this.#connection.close()
  }

  async #send<A, Q>(
    request: Message<unknown, Q>,
    response: Message<A, unknown>,
    draft: Q,
  ): Promise<A> {
    try {
      return await this.#connection.send(request, response, draft, { versionMax: VERSION })
    } catch (error) {
      if (!(error instanceof RpcError) || error.code !== 'CLOSED') throw error
      throw new Violation('cut', `${this.process.name}: ${error.message}`)
    }
  }

  #refused(api: string, errorCode: number = kafka.errorCodes.UNKNOWN_SERVER_ERROR): Violation {
    const message = `${this.process.name}: ${api} gets ${kafka.errorName(errorCode)}`
    return new Violation('refused', message)
  }
}
