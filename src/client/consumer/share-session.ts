/**
 * A member's share session with one broker (KIP-932). The session is tied to one connection: when
 * the connection closes, the broker releases the member's records. The session's requests are
 * numbered, so they are sent one at a time.
 */
import { INT32_MAX, partitionKey, partitionName } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import type { Decoded } from '#kafka/codec'
import {
  errorCodes,
  ShareAcknowledgeRequest,
  ShareAcknowledgeResponse,
  ShareFetchRequest,
  ShareFetchResponse,
} from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { checkGroupFeature, mustServe } from '../admin/group-features.ts'
import { checkError, KafkaError, isRetriable } from '../errors.ts'
import { renews } from './acquired.ts'
import type { AcknowledgementBatch } from './acquired.ts'
import type { AssignedPartition } from './membership.ts'

const OPEN = 0
const CLOSE = -1
const FETCH_BYTES_MAX = 16 * 1024 * 1024
/** The acquire mode that obeys `maxRecords` even inside a batch (KIP-1206). Version 1 lacks it. */
const RECORD_LIMIT = 1

type Fetched = Decoded<typeof ShareFetchResponse>['responses'][number]['partitions'][number]
export type ShareFetchPartition = AssignedPartition & Fetched

export interface PartitionAcknowledgements extends AssignedPartition {
  readonly batches: readonly AcknowledgementBatch[]
}

export class ShareSession {
  readonly #node: NodeConnection
  readonly #member: { readonly groupId: string; readonly memberId: string }
  #epoch = OPEN
  #lockMs = 0
  /** The partitions that the broker has in the session, by {@link partitionKey}. */
  #partitions: ReadonlyMap<string, AssignedPartition> = new Map()

  /** @param node a connection of its own, which {@link close} closes */
  constructor(node: NodeConnection, groupId: string, memberId: string) {
    this.#node = node
    this.#member = { groupId, memberId }
  }

  /** How long a lock lasts, as the broker has last said. */
  get lockMs(): number {
    return this.#lockMs
  }

  /**
   * Acquires records of the partitions. After an error the session can only be closed.
   *
   * @param acknowledged of some of the partitions, and without renewals; the broker takes them first
   */
  async fetch(
    partitions: readonly AssignedPartition[],
    recordsMax: number,
    maxWaitMs: number,
    acknowledged: readonly PartitionAcknowledgements[] = [],
  ): Promise<ShareFetchPartition[]> {
    const action = `fetch from the queue of group '${this.#member.groupId}'`
    mustServe(this.#node, ShareFetchRequest, 'share', action)
    const wanted = new Map(partitions.map((it) => [partitionKey(it.topicId, it.partition), it]))
    const forgotten = [...this.#partitions].flatMap(([key, it]) => (wanted.has(key) ? [] : [it]))
    const hasModes = (this.#node.versionOf(ShareFetchRequest) ?? 0) >= 2
    const answer = await this.#node.send(ShareFetchRequest, ShareFetchResponse, {
      ...this.#member,
      shareSessionEpoch: this.#nextEpoch(),
      maxWaitMs,
      minBytes: 1,
      maxBytes: FETCH_BYTES_MAX,
      maxRecords: recordsMax,
      batchSize: recordsMax,
      ...(hasModes && { shareAcquireMode: RECORD_LIMIT }),
      topics: byTopicId(partitions, (it) => ({
        partitionIndex: it.partition,
        acknowledgementBatches:
          acknowledged.find((one) => one.topicId === it.topicId && one.partition === it.partition)
            ?.batches ?? [],
      })),
      forgottenTopicsData: byTopicId(forgotten, ({ partition }) => partition),
    })
    checkGroupFeature(answer.errorCode, 'share', action, answer.errorMessage)
    this.#partitions = wanted
    this.#lockMs = answer.acquisitionLockTimeoutMs || this.#lockMs
    return answer.responses.flatMap(({ topicId, partitions }) =>
      partitions.flatMap((fetched) => {
        const partition = wanted.get(partitionKey(topicId, fetched.partitionIndex))
        return partition === undefined ? [] : [{ ...partition, ...fetched }]
      }),
    )
  }

  /** Returns for each item null if the leader has stored its acknowledgements, or why it has not. */
  async acknowledge(items: readonly PartitionAcknowledgements[]): Promise<Array<Error | null>> {
    const answer = await this.#node.send(ShareAcknowledgeRequest, ShareAcknowledgeResponse, {
      ...this.#member,
      shareSessionEpoch: this.#nextEpoch(),
      isRenewAck: items.some(({ batches }) => batches.some(renews)),
      topics: byTopicId(items, (it) => ({
        partitionIndex: it.partition,
        acknowledgementBatches: it.batches,
      })),
    })
    checkError(answer.errorCode, 'acknowledge records', answer.errorMessage)
    this.#lockMs = answer.acquisitionLockTimeoutMs || this.#lockMs
    const results = new Map(
      answer.responses.flatMap(({ topicId, partitions }) =>
        partitions.map((it) => [partitionKey(topicId, it.partitionIndex), it]),
      ),
    )
    return items.map((item) => {
      const { errorCode = errorCodes.UNKNOWN_SERVER_ERROR, errorMessage } =
        results.get(partitionKey(item.topicId, item.partition)) ?? {}
      const action = `acknowledge records of ${partitionName(item)}`
      return errorCode === 0 ? null : new KafkaError(errorCode, action, errorMessage)
    })
  }

  /**
   * Makes Highwater answer a waiting {@link fetch} at once, by a request on another connection.
   * Returns false if that has overtaken the fetch. No other request may be sent meanwhile.
   */
  async interrupt(other: NodeConnection): Promise<boolean> {
    const request = { ...this.#member, shareSessionEpoch: this.#epoch, topics: [] }
    const { errorCode } = await other.send(
      ShareAcknowledgeRequest,
      ShareAcknowledgeResponse,
      request,
    )
    const isEarly =
      errorCode === errorCodes.INVALID_SHARE_SESSION_EPOCH ||
      errorCode === errorCodes.SHARE_SESSION_NOT_FOUND
    if (isEarly) return false
    checkError(errorCode, 'end the wait of a fetch')
    this.#nextEpoch()
    return true
  }

  /** Ends the session, which releases all that the member has not acknowledged. */
  async close(): Promise<void> {
    try {
      if (this.#epoch === OPEN) return
      const request = { ...this.#member, shareSessionEpoch: CLOSE, topics: [] }
      await this.#node.send(ShareAcknowledgeRequest, ShareAcknowledgeResponse, request)
    } catch (error) {
      // The end of the connection has the same effect, a little later.
      if (!isRetriable(error)) throw error
    } finally {
      this.#node.close()
    }
  }

  #nextEpoch(): number {
    const epoch = this.#epoch
    this.#epoch = epoch === INT32_MAX ? 1 : epoch + 1
    return epoch
  }
}

function byTopicId<Item extends AssignedPartition, T>(
  items: readonly Item[],
  convert: (item: Item) => T,
): Array<{ topicId: Uuid; partitions: T[] }> {
  const topics = Map.groupBy(items, ({ topicId }) => topicId)
  return Array.from(topics, ([topicId, some]) => ({ topicId, partitions: some.map(convert) }))
}
