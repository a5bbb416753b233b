/**
 * Tells the controller which log dir holds each replica of this node (AssignReplicasToDirs,
 * KIP-858), so that it knows which replicas are lost when a log dir fails. Sends one request at a
 * time.
 */
import { AssertionError, partitionKey, retryDelayMs } from '../base/index.ts'
import type { Uuid } from '../base/index.ts'
import type { Clock, Telemetry, Timer } from '../io/index.ts'
import { errorCodes, errorName } from '../protocol/index.ts'
import type { AssignedReplicas, AssignReplicas } from './messages.ts'

export interface DirectoriesEnv {
  readonly nodeId: number
  readonly clock: Clock
  readonly telemetry: Telemetry
  brokerEpoch(): number
  assignReplicasToDirs(request: AssignReplicas): Promise<AssignedReplicas>
}

interface Assignment {
  readonly topicId: Uuid
  readonly index: number
  readonly directoryId: Uuid
}

/** Keeps a request from growing too large. Kafka's brokers use the same limit. */
const PARTITIONS_MAX = 2_250
const BACKOFF_MS_MAX = 10_000
/** These errors mean that the replica no longer exists, so there is nothing to retry. */
const GONE: ReadonlySet<number> = new Set([
  errorCodes.UNKNOWN_TOPIC_ID,
  errorCodes.UNKNOWN_TOPIC_OR_PARTITION,
  errorCodes.NOT_LEADER_OR_FOLLOWER,
])

export class DirectoryAssignments {
  readonly #env: DirectoriesEnv
  readonly #onConfirmed: (assignment: Assignment) => void
  /** Assignments that the controller has not confirmed yet, by partition. */
  readonly #waiting = new Map<string, Assignment>()
  #retryCount = 0
  #timer: Timer | null = null
  #isInFlight = false
  #isClosed = false

  /** @param onConfirmed called when the newest report for a replica needs no retry */
  constructor(env: DirectoriesEnv, onConfirmed: (assignment: Assignment) => void) {
    this.#env = env
    this.#onConfirmed = onConfirmed
  }

  /** Queues a report for a replica whose log dir differs from the one in the metadata. */
  enqueue(topicId: Uuid, index: number, directoryId: Uuid): void {
    this.#waiting.set(partitionKey(topicId, index), { topicId, index, directoryId })
    this.#scheduleSend(0)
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
    const asked = [...this.#waiting].slice(0, PARTITIONS_MAX)
    const isAnswered = await this.#send(new Map(asked))
    this.#isInFlight = false
    if (isAnswered) this.#retryCount = 0
    if (this.#waiting.size === 0) return
    this.#scheduleSend(isAnswered ? 0 : retryDelayMs(this.#retryCount++, BACKOFF_MS_MAX))
  }

  async #send(asked: ReadonlyMap<string, Assignment>): Promise<boolean> {
    try {
      const answer = await this.#env.assignReplicasToDirs(this.#request(asked.values()))
      if (answer.errorCode !== 0) return this.#failed(errorName(answer.errorCode))
      let isDone = true
      for (const { topics } of answer.directories) {
        for (const { topicId, partitions } of topics) {
          for (const { partitionIndex, errorCode } of partitions) {
            const key = partitionKey(topicId, partitionIndex)
            const isConfirmed = errorCode === 0 || GONE.has(errorCode)
            if (isConfirmed) this.#confirm(key, asked.get(key))
            isDone &&= isConfirmed
          }
        }
      }
      return isDone
    } catch (error) {
      if (error instanceof AssertionError) throw error
      return this.#failed(error instanceof Error ? error.message : String(error))
    }
  }

  #confirm(key: string, asked: Assignment | undefined): void {
    if (asked === undefined || this.#waiting.get(key) !== asked) return
    this.#waiting.delete(key)
    this.#onConfirmed(asked)
  }

  #failed(why: string): false {
    const message = `Cannot tell the controller where replicas lie: ${why}`
    this.#env.telemetry.log('debug', 'replica.directories.failed', message)
    return false
  }

  #request(assignment: Iterable<Assignment>): AssignReplicas {
    type Directory = AssignReplicas['directories'][number]
    const directories = new Map<Uuid, Directory>()
    for (const { topicId, index, directoryId } of assignment) {
      const directory = directories.get(directoryId) ?? { id: directoryId, topics: [] }
      directories.set(directoryId, directory)
      let topic = directory.topics.find((one) => one.topicId === topicId)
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
