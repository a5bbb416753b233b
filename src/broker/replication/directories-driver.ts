/**
 * Tells the controller which log dir holds each replica of this node (AssignReplicasToDirs,
 * KIP-858), so that it knows which replicas are lost when a log dir fails. Sends one request at a
 * time. Apache Kafka does this in org.apache.kafka.server.AssignmentsManager.
 */
import { AssertionError, partitionKey, retryDelayMs } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import type { Clock, Telemetry, Timer } from '#foundation/io'
import { errorCodes, errorName } from '#kafka/protocol'
import type {
  AssignReplicasToDirsResponseData,
  AssignReplicasToDirsRequestData,
} from './messages.ts'

export interface AssignmentsManagerEnv {
  readonly nodeId: number
  readonly clock: Clock
  readonly telemetry: Telemetry
  brokerEpoch(): number
  assignReplicasToDirs(
    request: AssignReplicasToDirsRequestData,
  ): Promise<AssignReplicasToDirsResponseData>
}

interface Assignment {
  readonly topicId: Uuid
  readonly index: number
  readonly directoryId: Uuid
}

/** Bounds the size of a request. Apache Kafka's brokers use the same limit. */
const PARTITIONS_PER_REQUEST_MAX = 2_250
const BACKOFF_MS_MAX = 10_000
/** These errors mean that the replica no longer exists, so there is nothing to retry. */
const REPLICA_REMOVED_ERRORS: ReadonlySet<number> = new Set([
  errorCodes.UNKNOWN_TOPIC_ID,
  errorCodes.UNKNOWN_TOPIC_OR_PARTITION,
  errorCodes.NOT_LEADER_OR_FOLLOWER,
])

export class AssignmentsManager {
  readonly #env: AssignmentsManagerEnv
  readonly #onConfirmed: (assignment: Assignment) => void
  /** Assignments that the controller has not confirmed yet, by partition. */
  readonly #unconfirmed = new Map<string, Assignment>()
  #retryCount = 0
  #timer: Timer | null = null
  #isInFlight = false
  #isClosed = false

  /**
   * @param onConfirmed called when the controller has accepted the latest assignment of a replica,
   *   or has responded that the replica no longer exists
   */
  constructor(env: AssignmentsManagerEnv, onConfirmed: (assignment: Assignment) => void) {
    this.#env = env
    this.#onConfirmed = onConfirmed
  }

  /** Queues an assignment for a replica whose log dir differs from the one in the metadata. */
  enqueue(topicId: Uuid, index: number, directoryId: Uuid): void {
    this.#unconfirmed.set(partitionKey(topicId, index), { topicId, index, directoryId })
    this.#scheduleSend(0)
  }

  isQueued(topicId: Uuid, index: number): boolean {
    return this.#unconfirmed.has(partitionKey(topicId, index))
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  #scheduleSend(delayMs: number): void {
    if (this.#isInFlight || this.#isClosed || this.#timer !== null) return
    this.#timer = this.#env.clock.after(delayMs, () => {
      this.#timer = null
      void this.#sendQueued()
    })
  }

  async #sendQueued(): Promise<void> {
    this.#isInFlight = true
    const sent = [...this.#unconfirmed].slice(0, PARTITIONS_PER_REQUEST_MAX)
    const isSuccess = await this.#send(new Map(sent))
    this.#isInFlight = false
    if (isSuccess) this.#retryCount = 0
    if (this.#unconfirmed.size === 0) return
    this.#scheduleSend(isSuccess ? 0 : retryDelayMs(this.#retryCount++, BACKOFF_MS_MAX))
  }

  /** Returns false if the request or one of its partitions failed, so the caller backs off. */
  async #send(sent: ReadonlyMap<string, Assignment>): Promise<boolean> {
    try {
      const response = await this.#env.assignReplicasToDirs(this.#buildRequest(sent.values()))
      // The controller's own disk is full. It is about to hand over, so do not back off further.
      if (response.errorCode === errorCodes.KAFKA_STORAGE_ERROR)
        this.#retryCount = Math.min(this.#retryCount, 1)
      if (response.errorCode !== 0) return this.#logFailure(errorName(response.errorCode))
      let isAllConfirmed = true
      for (const { topics } of response.directories) {
        for (const { topicId, partitions } of topics) {
          for (const { partitionIndex, errorCode } of partitions) {
            const key = partitionKey(topicId, partitionIndex)
            const isConfirmed = errorCode === 0 || REPLICA_REMOVED_ERRORS.has(errorCode)
            if (isConfirmed) this.#confirm(key, sent.get(key))
            isAllConfirmed &&= isConfirmed
          }
        }
      }
      return isAllConfirmed
    } catch (error) {
      if (error instanceof AssertionError) throw error
      return this.#logFailure(error instanceof Error ? error.message : String(error))
    }
  }

  /** Dequeues the assignment, unless a newer one was queued while the request was in flight. */
  #confirm(key: string, sent: Assignment | undefined): void {
    if (sent === undefined || this.#unconfirmed.get(key) !== sent) return
    this.#unconfirmed.delete(key)
    this.#onConfirmed(sent)
  }

  #logFailure(reason: string): false {
    const message = `Cannot tell the controller which log dirs hold the replicas: ${reason}`
    this.#env.telemetry.log('debug', 'replica.directories.failed', message)
    return false
  }

  #buildRequest(assignments: Iterable<Assignment>): AssignReplicasToDirsRequestData {
    type Directory = AssignReplicasToDirsRequestData['directories'][number]
    const directories = new Map<Uuid, Directory>()
    for (const { topicId, index, directoryId } of assignments) {
      const directory = directories.get(directoryId) ?? { id: directoryId, topics: [] }
      directories.set(directoryId, directory)
      let topic = directory.topics.find((entry) => entry.topicId === topicId)
      if (topic === undefined) {
        topic = { topicId, partitions: [] }
        directory.topics.push(topic)
      }
      topic.partitions.push({ partitionIndex: index })
    }
    const { nodeId: brokerId } = this.#env
    return {
      brokerId,
      brokerEpoch: this.#env.brokerEpoch(),
      directories: [...directories.values()],
    }
  }
}
