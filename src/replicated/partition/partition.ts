/** One partition as a client sees it: who leads it, how to ask again, and what is known of its ends. */
import { retryDelayMs } from '../../base/index.ts'
import type { Uuid } from '../../base/index.ts'
import { deleteRecordsAt } from '../../client/admin/index.ts'
import { checkError, KafkaError } from '../../client/index.ts'
import type { Address, ClusterClient, TopicMetadata } from '../../client/index.ts'
import { LogError } from '../../log/embedded/machine/index.ts'
import { errorCodes, MetadataRequest, MetadataResponse } from '../../protocol/index.ts'
import type { NodeConnection } from '../../rpc/index.ts'
import { asLogError, closed, shouldRetry } from '../errors.ts'

/** A request that takes this long may have gone to a broker that no longer leads. */
const SUSPICION_MS = 1_000
const RETRY_DELAY_MS_MAX = 500

/** A topic, as it was when the log was opened. */
export interface Topic {
  readonly name: string
  readonly metadata: TopicMetadata
  readonly brokers: ReadonlyMap<number, Address>
  readonly minInsyncReplicas: number
  readonly batchBytesMax: number
}

/** A partition in one broker's metadata. */
export type Leadership = Pick<
  TopicMetadata['partitions'][number],
  'leaderId' | 'leaderEpoch' | 'replicaNodes' | 'isrNodes'
>

const NO_LEADER: Leadership = { leaderId: -1, leaderEpoch: -1, replicaNodes: [], isrNodes: [] }

export class Partition {
  readonly client: ClusterClient
  readonly topic: Topic
  readonly index: number
  /** How long a call goes on retrying. */
  readonly timeoutMs: number
  /** The log's offset of the partition's offset 0. All offsets outside requests include it. */
  readonly base: number
  #start: number
  #end: number
  #leadership: Leadership
  readonly #brokers: Map<number, Address>
  /** Each of these ends a request that waits for the leader. */
  readonly #interrupts = new Set<() => void>()
  #refreshCount = 0
  #isReplaced = false

  constructor(client: ClusterClient, topic: Topic, index: number, timeoutMs: number, base = 0) {
    this.client = client
    this.topic = topic
    this.index = index
    this.timeoutMs = timeoutMs
    this.base = this.#start = this.#end = base
    this.#brokers = new Map(topic.brokers)
    this.#leadership = this.#leadershipIn(topic.metadata) ?? NO_LEADER
  }

  get topicId(): Uuid {
    return this.topic.metadata.topicId
  }

  /** The highest log start that a leader has reported. */
  get start(): number {
    return this.#start
  }

  /** All records below are committed. */
  get end(): number {
    return this.#end
  }

  noteEnds(start: number, end: number): void {
    this.#start = Math.max(this.#start, start)
    this.#end = Math.max(this.#end, this.#start, end)
  }

  /**
   * Repeats `attempt` while it fails with a retriable error, with newer metadata each time. No
   * attempt but the first begins after the deadline. Rejects with LogError.
   *
   * @param action follows "Cannot", and the topic's name follows it
   */
  async retry<T>(
    action: string,
    attempt: () => Promise<T>,
    deadlineMs = this.client.nowMs() + this.timeoutMs,
  ): Promise<T> {
    const { client, topic } = this
    try {
      for (let retryCount = 0; ; retryCount++) {
        try {
          return await attempt()
        } catch (error) {
          if (!shouldRetry(error)) throw error
          await client.sleep(retryDelayMs(retryCount, RETRY_DELAY_MS_MAX))
          await this.#refresh()
          if (client.nowMs() >= deadlineMs) throw error
        }
      }
    } catch (error) {
      throw client.isEnded ? closed(topic.name) : asLogError(error, `${action} '${topic.name}'`)
    }
  }

  /**
   * Calls `ask` once, with a connection to the leader. If another leader shows up meanwhile, the
   * connection is closed, so that nobody waits for a paused broker.
   *
   * @param purpose requests of one purpose share a connection, and wait for each other
   * @param waitMs how long the leader may take on purpose
   */
  async atLeader<T>(
    purpose: string,
    ask: (node: NodeConnection, leadership: Leadership) => Promise<T>,
    waitMs = 0,
  ): Promise<T> {
    if (this.#isReplaced) {
      const message = `Cannot use the log '${this.topic.name}': its topic was deleted, and another has its name. Open the log again`
      throw new LogError('FAILED', message)
    }
    const leadership = this.#leadership
    const { clock } = this.client.io
    const suspect = (): void => {
      timer = clock.after(SUSPICION_MS, suspect)
      void this.#refresh()
    }
    let timer = clock.after(waitMs + SUSPICION_MS, suspect)
    const connected = Promise.withResolvers<NodeConnection>()
    let node: NodeConnection | undefined
    const interrupt = (): void => {
      connected.reject(new KafkaError(errorCodes.NOT_LEADER_OR_FOLLOWER, 'reach its leader'))
      node?.close()
    }
    this.#interrupts.add(interrupt)
    const key = `${this.topic.name}-${this.index} ${purpose}`
    this.#connect(leadership.leaderId, key).then(connected.resolve, connected.reject)
    try {
      node = await connected.promise
      return await ask(node, leadership)
    } finally {
      timer.cancel()
      this.#interrupts.delete(interrupt)
    }
  }

  /** What a broker's metadata says now; null if it does not know the topic. Adopts newer leaders. */
  async leadershipAt(brokerId: number): Promise<Leadership | null> {
    const node = await this.#connect(brokerId, '')
    const { brokers, topics } = await node.send(MetadataRequest, MetadataResponse, {
      topics: [{ name: this.topic.name }],
      allowAutoTopicCreation: false,
    })
    for (const { nodeId, host, port } of brokers) this.#brokers.set(nodeId, { host, port })
    const [topic] = topics
    if (topic?.errorCode !== 0) return null
    if (topic.topicId !== this.topicId) this.#isReplaced = true
    const leadership = this.#isReplaced ? null : this.#leadershipIn(topic)
    if (leadership !== null) this.#adopt(leadership)
    return leadership
  }

  /** Removes the records below `offset`, which must be committed. Rejects with LogError. */
  async trim(offset: number): Promise<void> {
    if (offset <= this.#start) return
    const cut = { topic: this.topic.name, partition: this.index, newStart: offset - this.base }
    await this.retry('truncate', async () => {
      const { timeoutMs } = this.client
      const [answer] = await this.atLeader('trim', (node) =>
        deleteRecordsAt(node, [cut], timeoutMs),
      )
      checkError(answer?.errorCode ?? -1, 'delete records')
    })
    this.noteEnds(offset, offset)
  }

  /** For a log that has less than was confirmed. */
  historyIsLost(found: string): LogError {
    const message = `Cannot use the log '${this.topic.name}': ${found}. It was restored from a backup, or the cluster has lost records. Open the log again`
    return new LogError('FAILED', message)
  }

  #leadershipIn({ partitions }: TopicMetadata): Leadership | null {
    return partitions.find(({ partitionIndex }) => partitionIndex === this.index) ?? null
  }

  /** Never goes back to an earlier epoch, whose leader may lack records that were confirmed. */
  #adopt(leadership: Leadership): void {
    const known = this.#leadership
    if (leadership.leaderEpoch < known.leaderEpoch) return
    this.#leadership = leadership
    if (leadership.leaderId === known.leaderId) return
    for (const interrupt of this.#interrupts) interrupt()
  }

  #connect(brokerId: number, purpose: string): Promise<NodeConnection> {
    const address = this.#brokers.get(brokerId)
    if (address !== undefined) return this.client.at(address, purpose)
    return Promise.reject(new KafkaError(errorCodes.LEADER_NOT_AVAILABLE, 'find its leader'))
  }

  /**
   * Asks several brokers, because one may be paused, or cut off with old metadata. Resolves with the
   * first answer; later ones still count. Never rejects.
   */
  async #refresh(): Promise<void> {
    const ids = [...this.#brokers.keys()]
    const inTurn = ids[this.#refreshCount++ % ids.length] ?? -1
    const asked = new Set([...this.#leadership.replicaNodes, inTurn])
    const first = Promise.any(Array.from(asked, (id) => this.leadershipAt(id)))
    if ((await first.catch(() => 'none')) !== 'none') return
    // The brokers may have new addresses, which only the program's own lead to.
    const { brokers = [] } = (await this.client.metadata([]).catch(() => null)) ?? {}
    for (const { nodeId, host, port } of brokers) this.#brokers.set(nodeId, { host, port })
  }
}
