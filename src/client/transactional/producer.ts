/**
 * Writes records and an offset in Kafka transactions, one transaction at a time.
 *
 * The producer never repeats a request whose outcome is unknown, and cannot be used after an error.
 * The producer that replaces it gets a new epoch, so a delayed request cannot join or end a later
 * transaction. That makes version 1 of the transaction protocol, which every broker supports, safe
 * to use (KIP-890).
 */
import type { TopicPartition } from '#foundation/base'
import {
  AddOffsetsToTxnRequest,
  AddOffsetsToTxnResponse,
  AddPartitionsToTxnRequest,
  AddPartitionsToTxnResponse,
  DescribeTransactionsRequest,
  DescribeTransactionsResponse,
  EndTxnRequest,
  EndTxnResponse,
  errorCodes,
  InitProducerIdRequest,
  InitProducerIdResponse,
  OffsetFetchRequest,
  OffsetFetchResponse,
  ProduceRequest,
  ProduceResponse,
  TxnOffsetCommitRequest,
  TxnOffsetCommitResponse,
} from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import type { Codec, RecordDraft } from '#kafka/records'
import type { NodeConnection } from '#kafka/rpc'
import { withRetries } from '../backoff.ts'
import type { ClusterClient, TopicMetadata } from '../cluster-client.ts'
import { checkError, KafkaError } from '../errors.ts'
import { partitionOfKey } from '../producer/partitioner.ts'

/** If its producer dies and no other comes, a transaction holds up consumers for so long. */
const TRANSACTION_TIMEOUT_MS = 30_000
/** The last versions of that protocol, which also name topics and a single group. */
const VERSION_MAX = { produce: 11, addPartitions: 3, commitOffset: 4, end: 4, fetchOffset: 7 }
const SEQUENCE_END = 2 ** 31

interface Identity {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
}

/** Its transactional id also names the group of its offsets. Its calls reject with the client's errors. */
export class TransactionalProducer {
  readonly #client: ClusterClient
  readonly #identity: Identity
  readonly #coordinator: NodeConnection
  #groupCoordinator: NodeConnection | null = null
  /** By topic and partition. */
  readonly #sequences = new Map<string, number>()
  /**
   * Records without a key go to one partition with a leader, which changes with each call. The first is
   * random, so that the successor of a producer that has failed does not repeat its choice.
   */
  #keylessTurn: number | undefined

  private constructor(client: ClusterClient, identity: Identity, coordinator: NodeConnection) {
    this.#client = client
    this.#identity = identity
    this.#coordinator = coordinator
  }

  /** Fences the earlier producers with this id, and ends their open transaction. */
  static open(client: ClusterClient, transactionalId: string): Promise<TransactionalProducer> {
    return withRetries(client, async () => {
      const node = await client.transactionCoordinator(transactionalId)
      const request = { transactionalId, transactionTimeoutMs: TRANSACTION_TIMEOUT_MS }
      let identity = { transactionalId, producerId: -1, producerEpoch: -1 }
      await whenFree(client, `use the transactional id '${transactionalId}'`, async () => {
        const { errorCode, producerId, producerEpoch } = await node.send(
          InitProducerIdRequest,
          InitProducerIdResponse,
          request,
          { versionMax: 4 },
        )
        identity = { transactionalId, producerId, producerEpoch }
        return [errorCode]
      })
      return new TransactionalProducer(client, identity, node)
    })
  }

  /** The metadata of the group's offset, once no transaction has one pending. Empty if there is none. */
  readMetadata({ topic, partition }: TopicPartition): Promise<string> {
    const groupId = this.#identity.transactionalId
    const topics = [{ name: topic, partitionIndexes: [partition] }]
    return withRetries(this.#client, async () => {
      const node = (this.#groupCoordinator = await this.#client.coordinator(groupId, groupId))
      const request = { groupId, topics, requireStable: true }
      const version = VERSION_MAX.fetchOffset
      const answer = await node.send(OffsetFetchRequest, OffsetFetchResponse, request, { version })
      const found = answer.topics[0]?.partitions[0]
      checkError(
        answer.errorCode || (found?.errorCode ?? -1),
        `read the offset of group '${groupId}'`,
      )
      return found?.metadata ?? ''
    })
  }

  /**
   * Writes the records, and the metadata of an offset. It commits once `mayCommit` has resolved too.
   * If it rejects, the transaction may be committed all the same.
   */
  async transact(
    target: { readonly topic: TopicMetadata; readonly codec: Codec },
    records: readonly RecordDraft[],
    offset: TopicPartition & { readonly metadata: string },
    mayCommit: Promise<void>,
  ): Promise<void> {
    const { topic, codec } = target
    const count = topic.partitions.length
    const led = topic.partitions.filter(({ leaderId }) => leaderId >= 0)
    this.#keylessTurn ??= Math.floor(this.#client.io.entropy.random() * count)
    const keyless = led[this.#keylessTurn++ % led.length]?.partitionIndex ?? 0
    const drafts = Map.groupBy(records, ({ key }) => (key ? partitionOfKey(key, count) : keyless))
    try {
      await this.#addPartitions(topic.name ?? '', [...drafts.keys()])
      await all([this.#commitOffset(offset), this.#produce(topic, drafts, codec), mayCommit])
    } catch (error) {
      // If this fails too, the next producer or the timeout aborts it.
      await this.#end(false).catch(() => {})
      throw error
    }
    await this.#end(true)
  }

  /** A time that the coordinator's clock has shown during the call: the start of an empty transaction. */
  async readClock(): Promise<number> {
    const { transactionalId } = this.#identity
    await this.#addGroup()
    const { transactionStates } = await this.#coordinator.send(
      DescribeTransactionsRequest,
      DescribeTransactionsResponse,
      { transactionalIds: [transactionalId] },
    )
    // Another producer may have fenced this one since, which has ended the transaction too.
    void this.#end(false).catch(() => {})
    const { errorCode = -1, transactionStartTimeMs = -1 } = transactionStates[0] ?? {}
    const action = `describe the transaction '${transactionalId}'`
    checkError(errorCode, action)
    if (transactionStartTimeMs < 0) throw new KafkaError(errorCodes.PRODUCER_FENCED, action)
    return transactionStartTimeMs
  }

  #addPartitions(name: string, partitions: number[]): Promise<void> {
    const { transactionalId, producerId, producerEpoch } = this.#identity
    const request = {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: [{ name, partitions }],
    }
    return whenFree(this.#client, `begin a transaction on '${name}'`, async () => {
      const { resultsByTopicV3AndBelow } = await this.#coordinator.send(
        AddPartitionsToTxnRequest,
        AddPartitionsToTxnResponse,
        request,
        { versionMax: VERSION_MAX.addPartitions },
      )
      return resultsByTopicV3AndBelow.flatMap((topic) =>
        topic.resultsByPartition.map((it) => it.partitionErrorCode),
      )
    })
  }

  #addGroup(): Promise<void> {
    const groupId = this.#identity.transactionalId
    const request = { ...this.#identity, groupId }
    return whenFree(this.#client, `add the group '${groupId}' to a transaction`, async () => [
      (await this.#coordinator.send(AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, request))
        .errorCode,
    ])
  }

  async #commitOffset({ topic, partition, metadata }: TopicPartition & { metadata: string }) {
    const groupId = this.#identity.transactionalId
    await this.#addGroup()
    const node = (this.#groupCoordinator ??= await this.#client.coordinator(groupId, groupId))
    const partitions = [
      { partitionIndex: partition, committedOffset: 0, committedMetadata: metadata },
    ]
    const request = { ...this.#identity, groupId, topics: [{ name: topic, partitions }] }
    await whenFree(this.#client, `commit the offset of group '${groupId}'`, async () => {
      const { topics } = await node.send(TxnOffsetCommitRequest, TxnOffsetCommitResponse, request, {
        versionMax: VERSION_MAX.commitOffset,
      })
      return [topics[0]?.partitions[0]?.errorCode ?? -1]
    })
  }

  #produce(topic: TopicMetadata, drafts: Map<number, RecordDraft[]>, codec: Codec): Promise<void> {
    const { timeoutMs, io } = this.#client
    const { transactionalId, producerId, producerEpoch } = this.#identity
    const name = topic.name ?? ''
    const options = { producerId, producerEpoch, codec, transactional: true }
    const timestampMs = Math.floor(io.clock.wallMs())
    const batches = Array.from(drafts, ([index, records]) => {
      const baseSequence = this.#sequences.get(`${name} ${index}`) ?? 0
      this.#sequences.set(`${name} ${index}`, (baseSequence + records.length) % SEQUENCE_END)
      return { index, records: buildBatch(records, { ...options, timestampMs, baseSequence }) }
    })
    const leaderIds = new Map(topic.partitions.map((it) => [it.partitionIndex, it.leaderId]))
    const byLeader = Map.groupBy(batches, ({ index }) => leaderIds.get(index) ?? -1)
    const send = async ([leaderId, partitionData]: [number, typeof batches]): Promise<void> => {
      const node = await this.#client.node(leaderId, `${transactionalId} records`)
      const request = { transactionalId, acks: -1, timeoutMs, topicData: [{ name, partitionData }] }
      const { responses } = await node.send(ProduceRequest, ProduceResponse, request, {
        versionMax: VERSION_MAX.produce,
      })
      const results = responses[0]?.partitionResponses ?? []
      for (const { index } of partitionData) {
        const { errorCode = -1, errorMessage } = results.find((it) => it.index === index) ?? {}
        checkError(errorCode, `produce to partition ${index} of '${name}'`, errorMessage)
      }
    }
    return all(Array.from(byLeader, send))
  }

  #end(committed: boolean): Promise<void> {
    const request = { ...this.#identity, committed }
    const options = { versionMax: VERSION_MAX.end }
    return whenFree(this.#client, `end the transaction '${request.transactionalId}'`, async () => [
      (await this.#coordinator.send(EndTxnRequest, EndTxnResponse, request, options)).errorCode,
    ])
  }
}

/**
 * Asks again while the coordinator finishes the last transaction. That usually takes one flush, so the
 * pauses begin far below those of `retry`.
 *
 * @param ask resolves with the error codes of the answer
 */
async function whenFree(client: ClusterClient, action: string, ask: () => Promise<number[]>) {
  for (const startMs = client.nowMs(); ;) {
    const codes = (await ask()).filter((it) => it !== 0)
    const [code = 0] = [
      ...codes.filter((it) => it !== errorCodes.OPERATION_NOT_ATTEMPTED),
      ...codes,
    ]
    const waitedMs = client.nowMs() - startMs
    if (code !== errorCodes.CONCURRENT_TRANSACTIONS || waitedMs > client.timeoutMs)
      return checkError(code, action)
    await client.sleep(Math.ceil(1 + waitedMs / 4))
  }
}

/** Unlike `Promise.all`, it rejects only when none is under way any more. */
async function all(promises: readonly Promise<void>[]): Promise<void> {
  for (const result of await Promise.allSettled(promises))
    if (result.status === 'rejected') throw result.reason
}
