/**
 * One partition as a client sees it: its leader, the retries of requests, and its last known start
 * and end offsets.
 */
import { assert } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { LogError } from '#storage/log'
import { checkError, KafkaError, lookUpTopic, retry, SECOND_CALL } from '#client'
import type { Address, ClusterClient, TopicMetadata } from '#client'
import { deleteRecordsAt } from '#client/admin'
import { MAIN_WATCH, watchLog } from '#client/consumer'
import type { FetchedPartition, FetchPosition } from '#client/consumer'
import type { LogRecord } from '#libraries/state-machine'
import { asLogError, closed, isStorageError, isUnconfirmed, shouldRetry } from '../errors.ts'

/** A request that takes this long may have gone to a broker that no longer leads. */
const SUSPICION_MS = 1_000

/** A topic, as it was when the log was opened. */
export interface Topic {
  readonly name: string
  readonly metadata: TopicMetadata
  readonly brokers: ReadonlyMap<number, Address>
  readonly minInsyncReplicas: number
  readonly batchBytesMax: number
  /** The log was opened with `readOnly`. */
  readonly isReadOnly?: boolean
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
  /**
   * Called when an attempt to commit has failed as it does on a full disk. That cause is likely if
   * the leader's own disk has refused, or if its followers have not confirmed until the deadline.
   */
  onDiskMayBeFull: ((isLikely: boolean) => void) | null = null
  /** Consecutive committed records that several steps of an opening read. Empty once it is open. */
  prefetched: readonly LogRecord[] = []
  #start: number
  #end: number
  #leadership: Leadership
  readonly #brokers: Map<number, Address>
  /** Each of these ends a request that waits for the leader. */
  readonly #interrupts = new Set<() => void>()
  readonly #onEnd = (): void => this.#interruptAll()
  #refreshCount = 0
  /** True once a leader has answered, so that the topic is no longer new to it. */
  #wasServed = false
  #isDeleted = false

  constructor(client: ClusterClient, topic: Topic, index: number, timeoutMs: number, base = 0) {
    this.client = client
    this.topic = topic
    this.index = index
    this.timeoutMs = timeoutMs
    this.base = this.#start = this.#end = base
    this.#brokers = new Map(topic.brokers)
    this.#leadership = this.#leadershipIn(topic.metadata) ?? NO_LEADER
    client.onEnd.add(this.#onEnd)
  }

  /** For a partition that is dropped while its client lives on. */
  release(): void {
    this.client.onEnd.delete(this.#onEnd)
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
    this.#wasServed = true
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
    const onDiskMayBeFull = action === 'commit to' ? this.onDiskMayBeFull : null
    try {
      return await retry(client, attempt, {
        deadlineMs,
        shouldRetry: (error) => {
          if (isStorageError(error)) onDiskMayBeFull?.(true)
          else if (isUnconfirmed(error)) onDiskMayBeFull?.(false)
          return shouldRetry(error)
        },
        prepare: () => this.#refresh(),
      })
    } catch (error) {
      if (client.isEnded) throw closed(topic.name)
      if (isUnconfirmed(error)) onDiskMayBeFull?.(true)
      throw asLogError(error, `${action} '${topic.name}'`)
    }
  }

  /**
   * Calls `ask` once, with a connection to the leader. Rejects early if another leader shows up, so
   * that nobody waits for a paused broker. `ask` goes on then, because others share its connection.
   */
  async atLeader<T>(ask: (node: NodeConnection, leadership: Leadership) => Promise<T>): Promise<T> {
    if (this.#isDeleted) {
      const message = `Cannot use the log '${this.topic.name}': its topic was deleted or replaced. Open the log again`
      throw new LogError('FAILED', message)
    }
    const leadership = this.#leadership
    const { clock } = this.client.io
    const suspect = (): void => {
      timer = clock.after(SUSPICION_MS, suspect)
      void this.#refresh()
    }
    let timer = clock.after(SUSPICION_MS, suspect)
    const { promise, resolve, reject } = Promise.withResolvers<T>()
    let isInterrupted = false
    const interrupt = (): void => {
      isInterrupted = true
      reject(new KafkaError(errorCodes.NOT_LEADER_OR_FOLLOWER, 'reach its leader'))
    }
    this.#interrupts.add(interrupt)
    this.client.pool
      .borrow(this.client, leadership.leaderId, async (purpose) => {
        const node = await this.#connect(leadership.leaderId, purpose)
        if (!isInterrupted) resolve(await ask(node, leadership))
      })
      .catch(reject)
    try {
      return await promise
    } finally {
      timer.cancel()
      this.#interrupts.delete(interrupt)
    }
  }

  /**
   * Waits for the leader's next answer at this position, in the Fetch that the process shares. Gives
   * null if that fails, if another leader shows up, or after `cancel`.
   */
  watch(from: FetchPosition): { answer: Promise<FetchedPartition | null>; cancel: () => void } {
    const { leaderId, leaderEpoch: currentLeaderEpoch } = this.#leadership
    const { promise: answer, resolve } = Promise.withResolvers<FetchedPartition | null>()
    const wake = (fetched: FetchedPartition | null = null): void => {
      stop()
      this.#interrupts.delete(wake)
      resolve(fetched)
    }
    const logStart = this.#start - this.base
    const at = { topicId: this.topicId, leaderId, currentLeaderEpoch, logStart, ...from }
    const connect = (purpose: string) => this.#connect(leaderId, purpose)
    const stop = watchLog(this.client, { at, connect, wake })
    this.#interrupts.add(wake)
    if (this.client.isEnded) wake()
    return { answer, cancel: wake }
  }

  /**
   * Opens the connection for {@link atLeader}, which reports a failure.
   *
   * @param isMachine it will {@link watch} too, and so may make a call before its commit is answered
   */
  connectAhead(isMachine: boolean): void {
    const { leaderId } = this.#leadership
    const connect = (purpose: string) => this.#connect(leaderId, purpose).catch(() => {})
    void this.client.pool.borrow(this.client, leaderId, connect)
    if (isMachine) for (const purpose of [MAIN_WATCH, SECOND_CALL]) void connect(purpose)
  }

  /** What a broker's metadata says now; null if it does not know the topic. Adopts newer leaders. */
  async leadershipAt(brokerId: number, onUnknown?: () => void): Promise<Leadership | null> {
    const node = await this.#connect(brokerId, 'metadata')
    const { brokers, topic } = await lookUpTopic(this.client.io.clock, node, this.topic.name)
    for (const { nodeId, host, port } of brokers) this.#brokers.set(nodeId, { host, port })
    if (topic?.errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION) onUnknown?.()
    if (topic?.errorCode !== 0) return null
    if (topic.topicId !== this.topicId) this.#isDeleted = true
    const leadership = this.#isDeleted ? null : this.#leadershipIn(topic)
    if (leadership !== null) this.#adopt(leadership)
    return leadership
  }

  /** Removes the records below `offset`, which must be committed. Rejects with LogError. */
  async trim(offset: number): Promise<void> {
    assert(!this.topic.isReadOnly, 'A read-only instance deletes nothing')
    if (offset <= this.#start) return
    assert(offset <= this.#end, 'Only committed records are trimmed')
    const cut = { topic: this.topic.name, partition: this.index, newStart: offset - this.base }
    await this.retry('truncate', async () => {
      const { timeoutMs } = this.client
      const [answer] = await this.atLeader((node) => deleteRecordsAt(node, [cut], timeoutMs))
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
    if (leadership.leaderId !== known.leaderId) this.#interruptAll()
  }

  #interruptAll(): void {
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
    // One broker may lag. If no replica knows a topic that one of them has served, it was deleted.
    const mayKnow = new Set(this.#wasServed ? this.#leadership.replicaNodes : [])
    const ask = (id: number) =>
      this.leadershipAt(id, () => (this.#isDeleted ||= mayKnow.delete(id) && mayKnow.size === 0))
    const first = Promise.any(Array.from(asked, ask))
    if ((await first.catch(() => 'none')) !== 'none') return
    // The brokers may have new addresses, which only the program's own lead to.
    const { brokers = [] } = (await this.client.metadata([]).catch(() => null)) ?? {}
    for (const { nodeId, host, port } of brokers) this.#brokers.set(nodeId, { host, port })
  }
}
