import type { TopicPartition } from '#foundation/base'
import * as kafka from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { groupShard, transactionShard } from './router.ts'
import type { Router } from './router.ts'

/** The request versions of three kinds of client. `old` has those of kafkajs. */
const VERSIONS = {
  old: { init: 1, add: 1, produce: 7, offsets: 1, end: 1 },
  tv1: { init: 5, add: 3, produce: 11, offsets: 4, end: 4 },
  tv2: { init: 5, add: 3, produce: 12, offsets: 5, end: 5 },
}
export type Protocol = keyof typeof VERSIONS

/** The consumer in whose name offsets are committed. */
export interface GroupMember {
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly generationIdOrMemberEpoch: number
}

/** A transactional producer with one method for each request. Each resolves with an error code. */
export class TransactionalProducer {
  readonly router: Router
  protocol: Protocol
  identity: { transactionalId: string; producerId: number; producerEpoch: number }
  #sequences = new Map<string, number>()

  constructor(router: Router, transactionalId: string, protocol: Protocol) {
    this.router = router
    this.protocol = protocol
    this.identity = { transactionalId, producerId: -1, producerEpoch: -1 }
  }

  /** A copy that keeps the current epoch, to send requests that the network has "delayed". */
  copy(router = this.router): TransactionalProducer {
    const copy = new TransactionalProducer(router, this.identity.transactionalId, this.protocol)
    copy.identity = this.identity
    copy.#sequences = new Map(this.#sequences)
    return copy
  }

  get shard(): TopicPartition {
    return transactionShard(this.identity.transactionalId)
  }

  /** Starts as a new process would. */
  async init(transactionTimeoutMs = 60_000): Promise<number> {
    const answer = await this.router.send({
      to: this.shard,
      api: [kafka.InitProducerIdRequest, kafka.InitProducerIdResponse],
      version: VERSIONS[this.protocol].init,
      request: { transactionalId: this.identity.transactionalId, transactionTimeoutMs },
      pick: (whole) => whole,
    })
    if (answer.errorCode === 0) this.#startEpoch(answer)
    return answer.errorCode
  }

  /** Adds the partition if the protocol demands it, and produces one batch. */
  async send(to: TopicPartition, ...values: string[]): Promise<number> {
    return (await this.add(to)) || this.produce(to, ...values)
  }

  /** Does nothing with TV2. */
  async add({ topic, partition }: TopicPartition): Promise<number> {
    if (this.protocol === 'tv2') return 0
    const { errorCode } = await this.router.send({
      to: this.shard,
      api: [kafka.AddPartitionsToTxnRequest, kafka.AddPartitionsToTxnResponse],
      version: VERSIONS[this.protocol].add,
      request: {
        v3AndBelowTransactionalId: this.identity.transactionalId,
        v3AndBelowProducerId: this.identity.producerId,
        v3AndBelowProducerEpoch: this.identity.producerEpoch,
        v3AndBelowTopics: [{ name: topic, partitions: [partition] }],
      },
      pick: ({ resultsByTopicV3AndBelow: [only] }) => ({
        errorCode: only?.resultsByPartition[0]?.partitionErrorCode ?? -1,
      }),
    })
    return errorCode
  }

  async produce(to: TopicPartition, ...values: string[]): Promise<number> {
    const name = `${to.topic}-${to.partition}`
    const baseSequence = this.#sequences.get(name) ?? 0
    const timestampMs = this.router.client.process.io.clock.wallMs()
    const drafts = values.map((value) => ({ key: Buffer.from(value), value: Buffer.from(value) }))
    const records = buildBatch(drafts, {
      ...this.identity,
      baseSequence,
      timestampMs,
      transactional: true,
    })
    const topicData = [{ name: to.topic, partitionData: [{ index: to.partition, records }] }]
    const { errorCode } = await this.router.send({
      to,
      api: [kafka.ProduceRequest, kafka.ProduceResponse],
      version: VERSIONS[this.protocol].produce,
      request: { ...this.identity, acks: -1, timeoutMs: 5_000, topicData },
      pick: ({ responses }) => responses[0]?.partitionResponses[0],
    })
    if (errorCode === 0) this.#sequences.set(name, baseSequence + values.length)
    return errorCode
  }

  /** Adds the group if the protocol demands it, and commits one offset. */
  async sendOffset(
    groupId: string,
    of: TopicPartition,
    offset: number,
    member?: GroupMember,
  ): Promise<number> {
    return (await this.#addGroup(groupId)) || this.commitOffset(groupId, of, offset, member)
  }

  async commitOffset(
    groupId: string,
    of: TopicPartition,
    committedOffset: number,
    member?: GroupMember,
  ): Promise<number> {
    const partitions = [{ partitionIndex: of.partition, committedOffset, committedMetadata: '' }]
    const { errorCode } = await this.router.send({
      to: groupShard(groupId),
      api: [kafka.TxnOffsetCommitRequest, kafka.TxnOffsetCommitResponse],
      version: VERSIONS[this.protocol].offsets,
      request: { ...this.identity, ...member, groupId, topics: [{ name: of.topic, partitions }] },
      pick: ({ topics }) => topics[0]?.partitions[0],
    })
    return errorCode
  }

  async end(outcome: 'commit' | 'abort'): Promise<number> {
    const answer = await this.router.send({
      to: this.shard,
      api: [kafka.EndTxnRequest, kafka.EndTxnResponse],
      version: VERSIONS[this.protocol].end,
      request: { ...this.identity, committed: outcome === 'commit' },
      pick: (whole) => whole,
    })
    if (answer.errorCode === 0 && this.protocol === 'tv2') this.#startEpoch(answer)
    return answer.errorCode
  }

  /** Sends a marker with the current producer epoch, as a coordinator or an admin tool does. */
  async writeMarker(
    to: TopicPartition,
    outcome: 'commit' | 'abort',
    coordinatorEpoch = this.router.leaderOf(this.shard).leaderEpoch,
  ): Promise<number> {
    const marker = {
      ...this.identity,
      coordinatorEpoch,
      transactionResult: outcome === 'commit',
      transactionVersion: this.protocol === 'tv2' ? 2 : 0,
      topics: [{ name: to.topic, partitionIndexes: [to.partition] }],
    }
    const { errorCode } = await this.router.send({
      to,
      api: [kafka.WriteTxnMarkersRequest, kafka.WriteTxnMarkersResponse],
      version: 2,
      request: { markers: [marker] },
      pick: ({ markers }) => markers[0]?.topics[0]?.partitions[0],
    })
    return errorCode
  }

  async #addGroup(groupId: string): Promise<number> {
    if (this.protocol === 'tv2') return 0
    const { errorCode } = await this.router.send({
      to: this.shard,
      api: [kafka.AddOffsetsToTxnRequest, kafka.AddOffsetsToTxnResponse],
      version: VERSIONS[this.protocol].add,
      request: { ...this.identity, groupId },
      pick: (whole) => whole,
    })
    return errorCode
  }

  #startEpoch({ producerId, producerEpoch }: { producerId: number; producerEpoch: number }): void {
    this.identity = { ...this.identity, producerId, producerEpoch }
    this.#sequences = new Map()
  }
}
