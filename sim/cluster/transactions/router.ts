import type { TopicPartition } from '#foundation/base'
import type { Message } from '#kafka/codec'
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '#kafka/metadata'
import {
  errorCodes,
  FetchRequest,
  FindCoordinatorRequest,
  FindCoordinatorResponse,
  MetadataRequest,
  MetadataResponse,
} from '#kafka/protocol'
import { coordinatorPartition } from '#broker/coordinators/runtime'
import type { SimClient } from '../../client.ts'
import { Violation } from '../../violation.ts'
import { isTrouble } from '../operation.ts'

/** Both internal topics have this many partitions in the simulator. */
const SHARDS = 2
const RETRY_MS_MAX = 1_000
/** Longer than all faults of a run and the recovery after them. */
const PATIENCE_MS = 6 * 60_000

const RETRIABLE: ReadonlySet<number> = new Set([
  errorCodes.CONCURRENT_TRANSACTIONS,
  errorCodes.OPERATION_NOT_ATTEMPTED,
])

export function transactionShard(transactionalId: string): TopicPartition {
  return { topic: TRANSACTIONS_TOPIC, partition: coordinatorPartition(transactionalId, SHARDS) }
}

export function groupShard(groupId: string): TopicPartition {
  return { topic: OFFSETS_TOPIC, partition: coordinatorPartition(groupId, SHARDS) }
}

export interface Call<Request, Answer, Result> {
  /** The leader of this partition gets the request. Null: any node. */
  readonly to: TopicPartition | null
  readonly api: readonly [Message<unknown, Request>, Message<Answer, unknown>]
  readonly version: number
  readonly request: NoInfer<Request>
  /** Selects the part of the answer that has the error code. */
  pick(answer: Answer): Result | undefined
}

interface Leadership {
  readonly leaderId: number
  readonly leaderEpoch: number
}

/** Sends requests to leaders and coordinators, and retries them as a real client does. */
export class Router {
  readonly client: SimClient
  /** How many requests got no answer. Each of them may still arrive at any time. */
  unansweredCount = 0
  /** How many requests were sent again. The earlier try may have had its effect, or have it later. */
  retryCount = 0
  /**
   * Set it if disks lose flushed records. A node rightly answers CORRUPT_MESSAGE for those until it
   * has repaired them, so a fetch is sent again. One that never succeeds still fails the seed.
   */
  awaitsRepairs = false
  readonly #nodeIds: readonly number[]
  readonly #leaders = new Map<string, Leadership & { readonly topicId: string }>()
  #turn = 0

  constructor(client: SimClient, nodeIds: readonly number[]) {
    this.client = client
    this.#nodeIds = nodeIds
  }

  /** The newest leadership that this client has heard of. */
  leaderOf({ topic, partition }: TopicPartition): Leadership {
    return this.#leaders.get(`${topic}-${partition}`) ?? { leaderId: -1, leaderEpoch: -1 }
  }

  /** Resolves with the first result that is a success or a final error. */
  async send<Q, A, R extends { readonly errorCode: number }>(call: Call<Q, A, R>): Promise<R> {
    const { world, name } = this.client.process
    const endMs = world.nowMs + PATIENCE_MS
    for (let pauseMs = 5; ; pauseMs = Math.min(3 * pauseMs, RETRY_MS_MAX)) {
      const result = await this.#sendOnce(call)
      const target = call.to === null ? 'any node' : `${call.to.topic}-${call.to.partition}`
      const outcome = `${call.api[0].name} for ${target} gets ${result?.errorCode ?? 'no answer'}`
      world.note(`${name}: ${outcome}`)
      if (result && !this.#isRetriable(call.api[0].name, result.errorCode)) return result
      if (world.nowMs > endMs) throw new Violation('liveness', outcome)
      this.retryCount += 1
      await this.client.sleep(pauseMs)
      await this.refresh(call.to)
    }
  }

  /**
   * Fetches the leaders from some node. If `wanted` is in an internal topic, first makes the node
   * create it.
   */
  async refresh(wanted: TopicPartition | null = null): Promise<void> {
    const nodeId = this.#anyNode()
    const keyType = [OFFSETS_TOPIC, TRANSACTIONS_TOPIC].indexOf(wanted?.topic ?? '')
    if (wanted !== null && keyType >= 0 && this.leaderOf(wanted).leaderEpoch < 0) {
      const find = { keyType, coordinatorKeys: ['any'] }
      await this.client.send(nodeId, FindCoordinatorRequest, FindCoordinatorResponse, find)
    }
    const reply = await this.client.send(nodeId, MetadataRequest, MetadataResponse, {
      topics: null,
    })
    for (const { name, topicId, partitions } of reply.kind === 'answer'
      ? reply.answer.topics
      : []) {
      for (const found of partitions) {
        const key = `${name}-${found.partitionIndex}`
        const known = this.#leaders.get(key)
        // The epochs of a deleted topic say nothing about a new one of the same name.
        const epochMin = known?.topicId === topicId ? known.leaderEpoch : 0
        if (found.leaderEpoch >= epochMin) this.#leaders.set(key, { ...found, topicId })
      }
    }
  }

  #isRetriable(request: string, errorCode: number): boolean {
    const isDamage = request === FetchRequest.name && errorCode === errorCodes.CORRUPT_MESSAGE
    return isTrouble(errorCode) || RETRIABLE.has(errorCode) || (isDamage && this.awaitsRepairs)
  }

  async #sendOnce<Q, A, R>(call: Call<Q, A, R>): Promise<R | undefined> {
    const nodeId = call.to === null ? this.#anyNode() : this.leaderOf(call.to).leaderId
    if (nodeId < 0) return undefined
    const reply = await this.client.send(nodeId, ...call.api, call.request, {
      version: call.version,
    })
    if (reply.kind === 'unsure') this.unansweredCount += 1
    return reply.kind === 'answer' ? call.pick(reply.answer) : undefined
  }

  #anyNode(): number {
    return this.#nodeIds[this.#turn++ % this.#nodeIds.length] ?? -1
  }
}
