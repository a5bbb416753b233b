/**
 * Sends the steps of a topic restore to the partition leaders in RestoreAppend requests. A request
 * carries many steps, and several requests are in flight at once.
 */
import { partitionName, present, ZERO_UUID } from '#foundation/base'
import type { Decoded } from '#kafka/codec'
import { errorCodes } from '#kafka/protocol'
import { RestoreAppendRequest, RestoreAppendResponse } from '#kafka/protocol/extensions'
import { RpcError } from '#kafka/rpc'
import type { NodeConnection } from '#kafka/rpc'
import type { RestorePartitionData } from '#broker/replication'
import { checkError } from '#client'
import type { ClusterClient } from '#client'
import type { TopicState } from '#client/admin'

/** A request is sent when it has this much. Only a single batch makes a step larger. */
export const REQUEST_BYTES = 1024 * 1024
const REQUEST_STEPS = 500
const IN_FLIGHT_MAX = 8

type AppendResponse = Decoded<typeof RestoreAppendResponse>

interface Queued extends RestorePartitionData {
  readonly partitionIndex: number
  /** Gets the log end, up to which all is committed. */
  readonly onCommitted: (end: number) => void
}

/** It never retries: after the first failure, its methods throw that. */
export class StepPipe {
  readonly #client: ClusterClient
  readonly #topic: TopicState
  readonly #queues = new Map<number, { steps: Queued[]; sizeBytes: number }>()
  readonly #inFlight = new Set<Promise<void>>()
  /** One until a broker has answered without a quota's delay: the others would time out behind it. */
  #inFlightMax = 1
  #failure: { readonly error: unknown } | null = null

  constructor(client: ClusterClient, topic: TopicState) {
    this.#client = client
    this.#topic = topic
  }

  /** Waits while too much is in flight. Call it again only after that. */
  async add(
    index: number,
    step: RestorePartitionData,
    onCommitted: Queued['onCommitted'],
  ): Promise<void> {
    const leader = this.#topic.partitions[index]?.leader ?? -1
    if (leader < 0) this.#check(index, errorCodes.LEADER_NOT_AVAILABLE)
    const queue = this.#queues.getOrInsertComputed(leader, () => ({ steps: [], sizeBytes: 0 }))
    queue.steps.push({ ...step, partitionIndex: index, onCommitted })
    queue.sizeBytes += step.batches.length
    if (queue.sizeBytes >= REQUEST_BYTES || queue.steps.length >= REQUEST_STEPS) {
      await this.#send(leader, queue.steps)
    }
  }

  /** Resolves when all steps are committed. */
  async drain(): Promise<void> {
    for (const [leader, { steps }] of this.#queues) await this.#send(leader, steps)
    await this.settled()
    this.#throwFailure()
  }

  /** Resolves when no request is in flight. */
  async settled(): Promise<void> {
    await Promise.all(this.#inFlight)
  }

  async #send(leader: number, steps: readonly Queued[]): Promise<void> {
    this.#queues.delete(leader)
    while (this.#inFlight.size >= this.#inFlightMax) await Promise.race(this.#inFlight)
    this.#throwFailure()
    const node = await this.#client.node(leader, 'restore')
    const request = sendSteps(node, this.#topic.topicId, steps)
      .then((answer) => this.#take(steps, answer))
      .catch((error: unknown) => void (this.#failure ??= { error }))
      .finally(() => this.#inFlight.delete(request))
    this.#inFlight.add(request)
  }

  async #take(steps: readonly Queued[], answer: AppendResponse): Promise<void> {
    const { errorCode, partitions, throttleTimeMs } = answer
    this.#inFlightMax = throttleTimeMs > 0 ? 1 : IN_FLIGHT_MAX
    if (throttleTimeMs > 0) await this.#client.sleep(throttleTimeMs)
    checkError(errorCode, `write to topic '${this.#topic.name}'`)
    for (const [at, { partitionIndex: index, onCommitted }] of steps.entries()) {
      const result = partitions[at]
      this.#check(index, result?.errorCode ?? errorCodes.UNKNOWN_SERVER_ERROR, result?.errorMessage)
      onCommitted(present(result, 'It has no error').logEnd)
    }
  }

  #check(index: number, errorCode: number, message?: string | null): void {
    checkError(errorCode, `write to ${partitionName(this.#topic.name, index)}`, message)
  }

  #throwFailure(): void {
    if (this.#failure !== null) throw this.#failure.error
  }
}

/** Asks with a request without steps. Throws KafkaError if the user lacks the permission. */
export async function canRestore(node: NodeConnection): Promise<boolean> {
  try {
    const { errorCode } = await sendSteps(node, ZERO_UUID, [])
    if (errorCode === errorCodes.CLUSTER_AUTHORIZATION_FAILED) {
      checkError(errorCode, 'restore a topic', 'It needs the permission ALTER on the cluster.')
    }
    return errorCode === 0
  } catch (error) {
    if (error instanceof RpcError && error.code === 'UNSUPPORTED_VERSION') return false
    throw error
  }
}

function sendSteps(
  node: NodeConnection,
  topicId: string,
  steps: readonly Queued[],
): Promise<AppendResponse> {
  const { timeoutMs } = node
  return node.send(
    RestoreAppendRequest,
    RestoreAppendResponse,
    { timeoutMs, topicId, partitions: steps },
    // The broker waits for the commit, and then for the log start. Its own error should arrive.
    { timeoutMs: 3 * timeoutMs },
  )
}
