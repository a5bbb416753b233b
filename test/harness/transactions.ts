/** A producer that sends each request of a transaction on command, so that a test can stop anywhere. */
import {
  AddPartitionsToTxnRequest,
  AddPartitionsToTxnResponse,
  EndTxnRequest,
  EndTxnResponse,
  InitProducerIdRequest,
  InitProducerIdResponse,
  ProduceRequest,
  ProduceResponse,
} from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { checkError } from '#client'
import type { ClusterClient } from '#client'
import { describeTransaction } from '#client/transactions'
import { withRetries } from '../../src/client/backoff.ts'
import type { Settings } from './broker.ts'
import { eventually } from './eventually.ts'

const REQUEST_TIMEOUT_MS = 60_000
/** The most that a broker allows by default. */
const TRANSACTION_TIMEOUT_MS = 900_000

/** Lets {@link ManualProducer.sendUnannounced} create a hanging transaction. */
export const withoutVerification: Settings = {
  'transaction.partition.verification.enable': 'false',
}

/** Makes a broker roll and clean its compacted logs, the internal ones too, all the time. */
export const eagerCleaning: Settings = {
  'log.cleaner.backoff.ms': '100',
  'log.cleaner.min.cleanable.ratio': '0.01',
  'log.roll.ms': '1000',
}

/** Three partitions for each internal topic instead of fifty, so that nodes restart quickly. */
export const fewCoordinators: Settings = {
  'offsets.topic.num.partitions': '3',
  'transaction.state.log.num.partitions': '3',
}

/** Waits until the markers of an id's transaction are written. EndTxn responds before that. */
export async function completion(client: ClusterClient, transactionalId: string): Promise<void> {
  await eventually(
    `the end of the transaction of ${transactionalId}`,
    async () => {
      const { state } = await describeTransaction(client, transactionalId)
      return state.startsWith('Complete') ? true : undefined
    },
    REQUEST_TIMEOUT_MS,
  )
}

interface Identity {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
}

/** Writes to partition 0 of one topic on a single node, with transaction protocol 1. */
export class ManualProducer {
  readonly identity: Identity
  readonly #client: ClusterClient
  readonly #topic: string
  #sequence = 0

  private constructor(client: ClusterClient, identity: Identity, topic: string) {
    this.#client = client
    this.identity = identity
    this.#topic = topic
  }

  static start(
    client: ClusterClient,
    transactionalId: string,
    topic: string,
  ): Promise<ManualProducer> {
    return withRetries(client, async () => {
      const node = await client.transactionCoordinator(transactionalId)
      const { errorCode, producerId, producerEpoch } = await node.send(
        InitProducerIdRequest,
        InitProducerIdResponse,
        { transactionalId, transactionTimeoutMs: TRANSACTION_TIMEOUT_MS },
      )
      checkError(errorCode, `start ${transactionalId}`)
      return new ManualProducer(client, { transactionalId, producerId, producerEpoch }, topic)
    })
  }

  /** Writes one batch of `key:value` lines. A key alone is a tombstone. */
  async send(...lines: readonly string[]): Promise<void> {
    const request = {
      v3AndBelowTransactionalId: this.identity.transactionalId,
      v3AndBelowProducerId: this.identity.producerId,
      v3AndBelowProducerEpoch: this.identity.producerEpoch,
      v3AndBelowTopics: [{ name: this.#topic, partitions: [0] }],
    }
    await this.#retry('add a partition', async () => {
      const answer = await this.#client.send(
        AddPartitionsToTxnRequest,
        AddPartitionsToTxnResponse,
        request,
        { versionMax: 3 },
      )
      return answer.resultsByTopicV3AndBelow[0]?.resultsByPartition[0]?.partitionErrorCode
    })
    await this.sendUnannounced(...lines)
  }

  /** Like {@link send}, but does not tell the coordinator about the partition. */
  async sendUnannounced(...lines: readonly string[]): Promise<void> {
    const { transactionalId, ...producer } = this.identity
    const drafts = lines.map((line) => {
      const [key = null, value = null] = line.split(':').map((part) => Buffer.from(part))
      return { key, value, timestampMs: Date.now() }
    })
    const records = buildBatch(drafts, {
      ...producer,
      baseSequence: this.#sequence,
      transactional: true,
    })
    const topicData = [{ name: this.#topic, partitionData: [{ index: 0, records }] }]
    const request = { transactionalId, acks: -1, timeoutMs: REQUEST_TIMEOUT_MS, topicData }
    await this.#retry('produce', async () => {
      const answer = await this.#client.send(ProduceRequest, ProduceResponse, request, {
        versionMax: 11,
      })
      return answer.responses[0]?.partitionResponses[0]?.errorCode
    })
    this.#sequence += lines.length
  }

  /** Ends the transaction and waits for its markers. */
  async end(outcome: 'commit' | 'abort'): Promise<void> {
    const request = { ...this.identity, committed: outcome === 'commit' }
    await this.#retry(outcome, async () => {
      const answer = await this.#client.send(EndTxnRequest, EndTxnResponse, request, {
        versionMax: 4,
      })
      return answer.errorCode
    })
    await completion(this.#client, this.identity.transactionalId)
  }

  #retry(action: string, errorCodeOf: () => Promise<number | undefined>): Promise<void> {
    return withRetries(this.#client, async () => checkError((await errorCodeOf()) ?? -1, action))
  }
}
