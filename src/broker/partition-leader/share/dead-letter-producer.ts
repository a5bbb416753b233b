/**
 * Checks a dead-letter topic, creates it if that is allowed, and sends batches to its leaders
 * (ShareGroupDLQStateManager in Apache Kafka). A failure is returned as a message that says what to
 * fix.
 */
import { partitionName } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { topicSettings } from '#kafka/metadata'
import { errorCodes, errorMessage, ProduceRequest, ProduceResponse } from '#kafka/protocol'
import { checkProduced } from '#kafka/records'
import { PendingAcks } from '#broker/replication'
import { findWritable } from '../lookup.ts'
import type { LeadingNode } from '../lookup.ts'
import { PEER_TIMEOUT_MS, PeerCalls } from '../peer-calls.ts'
import type { BatchedApi, ConnectTo } from '../peer-calls.ts'
import { refusal } from './acknowledgements.ts'
import type { ShareRequestRefusal } from './acknowledgements.ts'

const COMMIT_TIMEOUT_MS = 5_000
const CONSENT = 'errors.deadletterqueue.group.enable'
const PREFIX = 'errors.deadletterqueue.topic.name.prefix'
const AUTO_CREATE = 'errors.deadletterqueue.auto.create.topics.enable'

/** Creates a topic with the default layout, and resolves with an error code: 0 if it exists now. */
export type EnsureTopic = (name: string, configs: Record<string, string>) => Promise<number>

export interface Address {
  readonly name: string
  readonly topicId: Uuid
  readonly index: number
  readonly leaderId: number
  /** The topic's `max.message.bytes`. */
  readonly batchBytesMax: number
}

interface AddressedBatch extends Address {
  readonly batch: Buffer
}

export class DeadLetterProducer {
  readonly #node: LeadingNode
  readonly #ensureTopic: EnsureTopic
  readonly #peers: PeerCalls<AddressedBatch, string, ShareRequestRefusal>

  constructor(node: LeadingNode, ensureTopic: EnsureTopic, connectTo: ConnectTo) {
    this.#node = node
    this.#ensureTopic = ensureTopic
    this.#peers = new PeerCalls(produceApi, connectTo)
  }

  /** Where the dead letters of the partition `sourceIndex` of any topic go. */
  async addressOf(name: string, sourceIndex: number): Promise<Address | string> {
    const node = this.#node
    const prefix = node.brokerSettings().get(PREFIX)
    if (name.startsWith('__') || !name.startsWith(prefix)) {
      return `the name ${name} must begin with "${prefix}" (${PREFIX}), and not with "__"`
    }
    if (node.image().topics.byName(name) === undefined) {
      if (!node.brokerSettings().get(AUTO_CREATE)) {
        return `topic ${name} does not exist, and ${AUTO_CREATE} is false`
      }
      const configs = { [CONSENT]: 'true', 'message.timestamp.type': 'CreateTime' }
      const errorCode = await this.#ensureTopic(name, configs)
      if (errorCode !== 0) return `cannot create topic ${name}: ${errorMessage(errorCode)}`
    }
    const image = node.image()
    const topic = image.topics.byName(name)
    const partition = topic?.partitions[sourceIndex % topic.partitions.length]
    if (topic === undefined || partition === undefined) return `topic ${name} is being created`
    const configs = image.configs.ofTopic(name)
    if (configs.get(CONSENT)?.trim().toLowerCase() !== 'true') {
      return `topic ${name} lacks ${CONSENT}=true`
    }
    const { index, leader: leaderId } = partition
    if (leaderId < 0) return `${partitionName(name, index)} has no leader`
    const batchBytesMax = topicSettings(configs, node.brokerSettings()).maxMessageBytes
    return { name, topicId: topic.id, index, leaderId, batchBytesMax }
  }

  /** Resolves with null when the batch is committed. After a failure it may be, too. */
  async send(address: Address, batch: Buffer): Promise<string | null> {
    const addressed = { ...address, batch }
    const { name, index, leaderId } = address
    const isHere = leaderId === this.#node.nodeId
    const answer = await (isHere ? this.#append(addressed) : this.#peers.ask(leaderId, addressed))
    if (answer === null) return `broker ${leaderId} does not answer`
    if (answer.errorCode === 0) return null
    const why = answer.errorMessage ?? errorMessage(answer.errorCode)
    return `${partitionName(name, index)} has refused it: ${why}`
  }

  close(): void {
    this.#peers.close()
  }

  #append(addressed: AddressedBatch): ShareRequestRefusal | Promise<ShareRequestRefusal> {
    const { topicId, index, batch } = addressed
    const { clock } = this.#node.io
    const partition = findWritable(this.#node, { topicId }, index)
    if (partition instanceof Promise) {
      return partition.then((late) =>
        typeof late === 'number' ? refusal(late) : this.#append(addressed),
      )
    }
    if (typeof partition === 'number') return refusal(partition)
    const rules = { ...partition.validationConfig, nowMs: clock.wallMs(), zstdAllowed: true }
    const checked = checkProduced(batch, rules)
    if (!checked.ok) return refusal(errorCodes.INVALID_RECORD, checked.refusal.message)
    const appended = partition.append(checked.batch, -1)
    if (!appended.ok) return refusal(appended.errorCode, appended.message)
    if (appended.isAcked) return refusal(0)
    let errorCode = 0
    const pending = new PendingAcks()
    const { offsetEnd } = appended
    pending.add({ partition, acks: -1, offsetEnd, done: (code) => (errorCode = code) })
    return pending.waitForAll(clock, COMMIT_TIMEOUT_MS).then(() => refusal(errorCode))
  }
}

const produceApi: BatchedApi<AddressedBatch, string, ShareRequestRefusal> = {
  keyOf: ({ name, index }) => partitionName(name, index),
  async send(connection, batches) {
    const topics = [...Map.groupBy(batches, ({ topicId }) => topicId)]
    const topicData = topics.map(([topicId, ofTopic]) => ({
      topicId,
      name: ofTopic[0]?.name ?? '',
      partitionData: ofTopic.map(({ index, batch }) => ({ index, records: batch })),
    }))
    const { responses } = await connection.send(
      ProduceRequest,
      ProduceResponse,
      { acks: -1, timeoutMs: COMMIT_TIMEOUT_MS, topicData },
      { timeoutMs: PEER_TIMEOUT_MS },
    )
    return new Map(
      responses.flatMap((response) => {
        // A version has either the name or the id.
        const name = topicData.find(({ topicId }) => topicId === response.topicId)?.name
        return response.partitionResponses.map(
          (one) => [partitionName(name ?? response.name, one.index), one] as const,
        )
      }),
    )
  },
}
