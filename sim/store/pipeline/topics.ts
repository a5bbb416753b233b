/** The other clients of a pipeline's topics: they write its input, administer both, and read them. */
import { partitionName, present } from '#foundation/base'
import type { Prng } from '#foundation/base'
import { errorCodes, ProduceRequest, ProduceResponse } from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import type { RecordDraft } from '#kafka/records'
import { checkError, isRetriable, KafkaError } from '#client'
import type { ClusterClient } from '#client'
import { addPartitions, createTopics, deleteRecords, deleteTopics } from '#client/admin'
import { batchesOf, fetchOnce } from '#client/consumer'
import { END, listOffsets, START } from '#client/offsets'
import { TransactionalProducer } from '#client/transactional'
import type { InboxRecord } from '#libraries/store'
import type { Poller } from '../../poller.ts'
import { INPUT, KIND_HEADER, NAME_HEADER, OUTPUT } from './tables.ts'
import type { Kind } from './tables.ts'

export const OUTPUT_PARTITIONS = 2
export const OUTPUT_BATCH_BYTES = 20_000
const ABORT = new KafkaError(errorCodes.PRODUCER_FENCED, 'commit')

export function headerOf({ headers }: InboxRecord, name: string): string | undefined {
  return headers[name]?.toString()
}

export function kindOf(record: InboxRecord): string | undefined {
  return headerOf(record, KIND_HEADER)
}

/** All that a record has. No two are alike, even at one offset. */
export function textOf({ partition, offset, timestampMs, key, value, headers }: InboxRecord) {
  const fields = [key, value, ...Object.entries(headers).flat()].map(String)
  return `${partition}@${offset} (${timestampMs} ${fields.join(' ')})`
}

export class Topics {
  readonly #client: ClusterClient
  readonly #poller: Poller
  readonly #prng: Prng
  readonly #flushes: boolean
  #producer: TransactionalProducer | null = null
  #recordCount = 0
  partitionCount = 2

  constructor(client: ClusterClient, poller: Poller, prng: Prng, flushes: boolean) {
    this.#client = client
    this.#poller = poller
    this.#prng = prng
    this.#flushes = flushes
  }

  async create(): Promise<void> {
    // Wrong clocks give records any time.
    const kept = { 'retention.ms': '-1' }
    const input = { ...kept, 'flush.before.ack': String(this.#flushes) }
    const output = { ...kept, 'max.message.bytes': String(OUTPUT_BATCH_BYTES) }
    this.partitionCount = 2
    const topics = [
      { name: INPUT, partitions: this.partitionCount, configs: input },
      { name: OUTPUT, partitions: OUTPUT_PARTITIONS, configs: output },
    ]
    await this.#administer(errorCodes.TOPIC_ALREADY_EXISTS, (to) => createTopics(to, topics))
  }

  async delete(): Promise<void> {
    const topics = [{ name: INPUT }, { name: OUTPUT }]
    await this.#administer(errorCodes.UNKNOWN_TOPIC_OR_PARTITION, (to) => deleteTopics(to, topics))
    // All brokers have heard of it by then.
    await this.#client.sleep(1_000)
  }

  async grow(): Promise<void> {
    const topics = [{ name: INPUT, count: 3 }]
    await this.#administer(errorCodes.INVALID_PARTITIONS, (to) => addPartitions(to, topics))
    this.partitionCount = 3
  }

  /** Deletes all records of the input. */
  async trim(): Promise<void> {
    const cuts = this.#partitionsOf(INPUT).map((it) => ({ ...it, newStart: -1 }))
    await this.#administer(0, (client) => deleteRecords(client, cuts))
  }

  /** Tries once to write a few records, at times in a transaction that it leaves open for a while. */
  async writeSome(): Promise<void> {
    const prng = this.#prng
    const partition = prng.int(0, this.partitionCount - 1)
    if (prng.chance(0.7)) {
      await unlessFault(this.#produce(partition, this.#drafts()))
      return
    }
    const aborts = prng.chance(0.5)
    const transact = async (): Promise<true> => {
      const producer = (this.#producer ??= await TransactionalProducer.open(this.#client, 'writer'))
      const target = { topic: await this.#client.topic(INPUT), codec: 'uncompressed' } as const
      const decision = this.#client
        .sleep(prng.pick([0, 0, 600]))
        .then(() => (aborts ? Promise.reject(ABORT) : undefined))
      decision.catch(() => {})
      const drafts = this.#drafts(aborts ? 'aborted' : undefined)
      await producer.transact(target, drafts, { topic: INPUT, partition, metadata: '' }, decision)
      return true
    }
    if ((await unlessFault(transact())) === null) this.#producer = null
  }

  /** Tries once to find the input's last stable offsets, by partition, and gives the writer's time after that. */
  async findStableEnds(): Promise<{ ends: number[]; wallMs: number } | null> {
    const client = this.#client
    const places = this.#partitionsOf(INPUT)
    const found = await unlessFault(listOffsets(client, places, END, 'read_committed'))
    const ends = places.map((it) => found?.get(partitionName(it)) ?? 0)
    return found && { ends, wallMs: client.io.clock.wallMs() }
  }

  /** Aborts what {@link writeSome} has left open. */
  async endTransactions(): Promise<void> {
    await this.#insist('a fence', () => TransactionalProducer.open(this.#client, 'writer'))
  }

  /** Resolves with the offset of the first record. */
  write(partition: number, kind?: Kind): Promise<number> {
    return this.#insist('a write', () => this.#produce(partition, this.#drafts(kind)))
  }

  async writeToEach(): Promise<number[]> {
    const offsets: number[] = []
    for (const { partition } of this.#partitionsOf(INPUT)) offsets.push(await this.write(partition))
    return offsets
  }

  /** By partition, what a `read_committed` consumer gets. */
  read(topic: string): Promise<InboxRecord[][]> {
    const client = this.#client
    const readOne = async (place: { topic: string; partition: number }) => {
      const [start = 0] = (await listOffsets(client, [place], START, 'read_committed')).values()
      const [end = 0] = (await listOffsets(client, [place], END, 'read_committed')).values()
      const node = await this.#leaderOf(topic, place.partition)
      const records: InboxRecord[] = []
      for (let position = start; position < end;) {
        const { partitions } = await fetchOnce(node, [{ ...place, position }], 'read_committed')
        const fetched = present(partitions[0], 'It has asked for one')
        checkError(fetched.errorCode, `read '${topic}'`)
        for (const batch of batchesOf(fetched, position, -1)) {
          for (const record of batch.records) {
            const headers = Object.fromEntries(record.headers.map((it) => [it.key, it.value]))
            records.push({ ...record, ...place, headers })
          }
          position = batch.offsetEnd
        }
      }
      return records
    }
    return this.#insist('a reading', () => Promise.all(this.#partitionsOf(topic).map(readOne)))
  }

  #partitionsOf(topic: string) {
    const length = topic === INPUT ? this.partitionCount : OUTPUT_PARTITIONS
    return Array.from({ length }, (_, partition) => ({ topic, partition }))
  }

  #drafts(kind?: Kind): RecordDraft[] {
    const prng = this.#prng
    return Array.from({ length: kind === 'large' ? 1 : prng.int(1, 3) }, () => {
      const name = Buffer.from(`record ${this.#recordCount++}`)
      const hasValue = prng.chance(0.8)
      const headers = hasValue ? [] : [{ key: NAME_HEADER, value: name }]
      if (kind !== undefined) headers.push({ key: KIND_HEADER, value: Buffer.from(kind) })
      return { key: prng.chance(0.7) ? name : null, value: hasValue ? name : null, headers }
    })
  }

  async #leaderOf(topic: string, partition: number) {
    const { partitions } = await this.#client.topic(topic)
    return this.#client.node(
      partitions.find((it) => it.partitionIndex === partition)?.leaderId ?? -1,
    )
  }

  /** It never sends a record twice. */
  async #produce(index: number, drafts: readonly RecordDraft[]): Promise<number> {
    const node = await this.#leaderOf(INPUT, index)
    const records = buildBatch(drafts, { timestampMs: this.#client.io.clock.wallMs() })
    const topicData = [{ name: INPUT, partitionData: [{ index, records }] }]
    const request = { acks: -1, timeoutMs: this.#client.timeoutMs, topicData }
    const { responses } = await node.send(ProduceRequest, ProduceResponse, request, { version: 11 })
    const { errorCode = -1, baseOffset = -1 } = responses[0]?.partitionResponses[0] ?? {}
    checkError(errorCode, 'write')
    return baseOffset
  }

  /** @param repeatCode what a broker answers if an earlier attempt has succeeded */
  async #administer(
    repeatCode: number,
    ask: (client: ClusterClient) => Promise<ReadonlyArray<{ readonly errorCode: number }>>,
  ): Promise<void> {
    await this.#insist('a change of the topics', async () => {
      for (const { errorCode } of await ask(this.#client))
        if (errorCode !== repeatCode) checkError(errorCode, 'change a topic')
      return true
    })
  }

  async #insist<T>(what: string, attempt: () => Promise<T>): Promise<T> {
    const last: { result: T | null } = { result: null }
    await this.#poller.retry(
      what,
      async () => (last.result = await unlessFault(attempt())) !== null,
    )
    return present(last.result, 'The last attempt has succeeded')
  }
}

function unlessFault<T>(attempt: Promise<T>): Promise<T | null> {
  return attempt.catch((error: unknown) => {
    if (error instanceof KafkaError || isRetriable(error)) return null
    throw error
  })
}
