/**
 * The client through which a broker calls the share coordinator. A partition's leader reads and
 * writes the state of a share-partition. A group's coordinator initializes, describes and deletes
 * it.
 */
import { retryDelayMs } from '#foundation/base'
import { sleep } from '#foundation/io'
import { shareKeyOf } from '#kafka/coordinator-records/share-state'
import type { SharePartitionKey } from '#kafka/coordinator-records/share-state'
import { SHARE_STATE_TOPIC } from '#kafka/metadata'
import {
  DeleteShareGroupStateRequest,
  DeleteShareGroupStateResponse,
  errorCodes,
  errorMessage,
  InitializeShareGroupStateRequest,
  InitializeShareGroupStateResponse,
  ReadShareGroupStateRequest,
  ReadShareGroupStateResponse,
  ReadShareGroupStateSummaryRequest,
  ReadShareGroupStateSummaryResponse,
  WriteShareGroupStateRequest,
  WriteShareGroupStateResponse,
} from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { shareStateRequests } from '#broker/coordinators/share-state'
import type {
  ShareCoordinator,
  ShareStateRpcs,
  StateRequest,
  StateResult,
} from '#broker/coordinators/share-state'
import type { LeadingNode } from '../lookup.ts'
import { PEER_TIMEOUT_MS, PeerCalls } from '../peer-calls.ts'
import type { ConnectTo } from '../peer-calls.ts'
import { stateApi } from './messages.ts'
import type { SendState } from './messages.ts'

/** How long a call is retried. It outlasts the election of a coordinator. */
const RETRY_MS_MAX = 10_000
const BACKOFF_MS_MAX = 250
/** How often a call that waits for another broker looks whether that is still the coordinator. */
const WATCH_MS = 250

const { COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR } = errorCodes
const RETRIABLE: ReadonlySet<number> = new Set([
  COORDINATOR_LOAD_IN_PROGRESS,
  COORDINATOR_NOT_AVAILABLE,
  NOT_COORDINATOR,
])

const options = { timeoutMs: PEER_TIMEOUT_MS }

/**
 * Each call is about one share-partition, and starts at once. Calls to another broker share
 * requests. After COORDINATOR_NOT_AVAILABLE a call may have taken effect anyway.
 */
export class ShareStateClient implements ShareStateRpcs {
  readonly initialize: ShareStateRpcs['initialize']
  readonly read: ShareStateRpcs['read']
  readonly write: ShareStateRpcs['write']
  readonly summary: ShareStateRpcs['summary']
  readonly delete: ShareStateRpcs['delete']
  readonly #node: LeadingNode
  readonly #coordinator: ShareCoordinator
  readonly #connectTo: ConnectTo
  readonly #ensureTopic: (name: string) => Promise<number>
  readonly #peers: Array<{ close(): void }> = []
  /** Resolves with the error code of the topic's creation. */
  #creating: Promise<number> | null = null
  #isClosed = false

  /** @param coordinator this node's own, which is asked without a connection */
  constructor(
    node: LeadingNode,
    coordinator: ShareCoordinator,
    connectTo: ConnectTo,
    ensureTopic: (name: string) => Promise<number>,
  ) {
    this.#node = node
    this.#coordinator = coordinator
    this.#connectTo = connectTo
    this.#ensureTopic = ensureTopic
    const { initialize, read, write, summary, delete: remove } = shareStateRequests
    const [Initialize, Initialized] = [
      InitializeShareGroupStateRequest,
      InitializeShareGroupStateResponse,
    ]
    // An unanswered request may still arrive. After its repetition it would undo the group's work,
    // so the caller must try again with a higher state epoch.
    this.initialize = this.#caller(initialize, 'once', (to, request) =>
      to.send(Initialize, Initialized, request, options),
    )
    this.read = this.#caller(read, 'again', (to, request) =>
      to.send(ReadShareGroupStateRequest, ReadShareGroupStateResponse, request, options),
    )
    this.write = this.#caller(write, 'again', (to, request) =>
      to.send(WriteShareGroupStateRequest, WriteShareGroupStateResponse, request, options),
    )
    this.summary = this.#caller(summary, 'again', askForSummaries)
    this.delete = this.#caller(remove, 'again', (to, request) =>
      to.send(DeleteShareGroupStateRequest, DeleteShareGroupStateResponse, request, options),
    )
  }

  close(): void {
    this.#isClosed = true
    for (const peers of this.#peers) peers.close()
  }

  /** @param unanswered whether to send a call again that may still be on its way */
  #caller<Call extends SharePartitionKey, Result extends StateResult>(
    request: StateRequest<Call, Result>,
    unanswered: 'once' | 'again',
    send: NoInfer<SendState<Call, Result>>,
  ): (call: Call, isWanted?: () => boolean) => Promise<Result> {
    const peers = new PeerCalls(stateApi(send), this.#connectTo)
    this.#peers.push(peers)
    const { clock } = this.#node.io
    const attempt = async (call: Call): Promise<Result | null> => {
      const leader = this.#leaderOf(call)
      if (leader === this.#node.nodeId) return this.#coordinator.submit(request, call)
      if (leader >= 0) return this.#whileLedBy(leader, call, peers.ask(leader, call))
      return request.refuse(COORDINATOR_NOT_AVAILABLE, await this.#createTopic())
    }
    return async (call, isWanted) => {
      const endMs = clock.monotonicMs() + RETRY_MS_MAX
      for (let retryCount = 0; ; retryCount++) {
        if (isWanted?.() === false) return request.refuse(NOT_COORDINATOR)
        const result = await attempt(call)
        if (result !== null && !RETRIABLE.has(result.errorCode)) return result
        const mayRepeat = result !== null || unanswered === 'again'
        if (!mayRepeat || this.#isClosed || clock.monotonicMs() >= endMs) {
          return request.refuse(COORDINATOR_NOT_AVAILABLE, result?.errorMessage ?? undefined)
        }
        await sleep(clock, retryDelayMs(retryCount, BACKOFF_MS_MAX, 10))
      }
    }
  }

  /** The id of the broker that coordinates the share-partition, or -1. */
  #leaderOf(key: SharePartitionKey): number {
    const topic = this.#node.image().topics.byName(SHARE_STATE_TOPIC)
    return topic?.partitions[this.#coordinator.partitionFor(shareKeyOf(key))]?.leader ?? -1
  }

  /** Gives up with null when another broker has taken over, long before a silent one times out. */
  #whileLedBy<T>(leader: number, key: SharePartitionKey, asked: Promise<T>): Promise<T | null> {
    const { clock } = this.#node.io
    return new Promise((resolve, reject) => {
      const watch = (): void => {
        if (this.#leaderOf(key) === leader) timer = clock.after(WATCH_MS, watch)
        else resolve(null)
      }
      let timer = clock.after(WATCH_MS, watch)
      asked.finally(() => timer.cancel()).then(resolve, reject)
    })
  }

  /** Creates the topic if it is missing. Resolves with the reason if that fails. */
  async #createTopic(): Promise<string | undefined> {
    if (this.#isClosed || this.#node.image().topics.byName(SHARE_STATE_TOPIC)) return undefined
    this.#creating ??= this.#ensureTopic(SHARE_STATE_TOPIC).finally(() => (this.#creating = null))
    const errorCode = await this.#creating
    if (errorCode === 0) return undefined
    const reason =
      errorCode === errorCodes.INVALID_REPLICATION_FACTOR
        ? 'there are fewer brokers than share.coordinator.state.topic.replication.factor.'
        : errorMessage(errorCode)
    return `Cannot create ${SHARE_STATE_TOPIC}: ${reason}`
  }
}

/** The request has a leader epoch, which no coordinator reads. */
function askForSummaries(
  to: NodeConnection,
  { groupId, topics }: Parameters<SendState<SharePartitionKey, StateResult>>[1],
) {
  const asked = topics.map(({ topicId, partitions }) => ({
    topicId,
    partitions: partitions.map(({ partition }) => ({ partition, leaderEpoch: -1 })),
  }))
  const [Request, Response] = [
    ReadShareGroupStateSummaryRequest,
    ReadShareGroupStateSummaryResponse,
  ]
  return to.send(Request, Response, { groupId, topics: asked }, options)
}
