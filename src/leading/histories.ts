/** Asks the logs of partitions about the positions that coordinators store: see `Histories`. */
import { byTopic, partitionName, retryDelayMs } from '../base/index.ts'
import { NO_HISTORY } from '../coordinators/runtime/index.ts'
import type { Histories, PartitionId } from '../coordinators/runtime/index.ts'
import { sleep } from '../io/index.ts'
import { isRestoring } from '../metadata/index.ts'
import { OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse } from '../protocol/index.ts'
import { findPartition } from './lookup.ts'
import type { LeadingNode } from './lookup.ts'
import { PEER_TIMEOUT_MS, PeerCalls } from './peer-calls.ts'
import type { BatchedApi, ConnectTo } from './peer-calls.ts'

/** A client waits meanwhile. This is enough for two nodes to hear of the same election. */
const PATIENCE_MS = 500

interface Question {
  readonly topic: string
  readonly partition: number
  /** Only the leader of this epoch answers. */
  readonly currentLeaderEpoch: number
  /** The epoch whose end is wanted. */
  readonly leaderEpoch: number
}

export class PartitionHistories implements Histories {
  readonly #node: LeadingNode
  readonly #peers

  constructor(node: LeadingNode, connectTo: ConnectTo) {
    this.#node = node
    this.#peers = new PeerCalls(epochEndApi, connectTo)
  }

  epochOf(id: PartitionId): number {
    return this.#find(id)?.leaderEpoch ?? NO_HISTORY
  }

  /** A replica on this node spares the question, if it knows that the records are committed. */
  vouchFor(id: PartitionId, offset: number): number | Promise<number | null> {
    if (offset <= 0 || this.#find(id) === undefined) return NO_HISTORY
    const replica = this.#node.partitions.peek(id.topicId, id.partition)
    if (replica?.isUsable && offset <= replica.highWatermark) return replica.leaderEpoch
    return this.#ask(id, null, 0).then((told) => {
      if (told === null) return null
      return offset <= told.end ? told.epoch : NO_HISTORY
    })
  }

  async endOf(id: PartitionId, epoch: number, leaderEpochMin = 0): Promise<number | null> {
    const current = this.#find(id)?.leaderEpoch
    if (current === undefined || current < epoch) return Infinity
    return (await this.#ask(id, epoch, leaderEpochMin))?.end ?? null
  }

  close(): void {
    this.#peers.close()
  }

  #find({ topicId, partition }: PartitionId) {
    const { topics, configs } = this.#node.image()
    const topic = topics.byId(topicId)
    const found = topic?.partitions[partition]
    if (topic === undefined || found === undefined) return undefined
    if (isRestoring(configs.ofTopic(topic.name))) return undefined
    return { topic: topic.name, leader: found.leader, leaderEpoch: found.leaderEpoch }
  }

  /** @param wanted null for the leader's own epoch, which ends at the log end */
  async #ask(id: PartitionId, wanted: number | null, leaderEpochMin: number) {
    const { clock } = this.#node.io
    const endMs = clock.monotonicMs() + PATIENCE_MS
    for (let retryCount = 0; clock.monotonicMs() < endMs; retryCount++) {
      const found = this.#find(id)
      if (found === undefined) return null
      const { topic, leader, leaderEpoch: currentLeaderEpoch } = found
      if (currentLeaderEpoch >= leaderEpochMin) {
        if (leader < 0) return null
        const epoch = wanted ?? currentLeaderEpoch
        const question = { topic, partition: id.partition, currentLeaderEpoch, leaderEpoch: epoch }
        const end = await (leader === this.#node.nodeId
          ? this.#askOwnLog(question)
          : this.#askPeer(leader, question, endMs))
        if (end !== null) return { epoch, end }
      }
      await sleep(clock, retryDelayMs(retryCount, PATIENCE_MS / 4))
    }
    return null
  }

  async #askOwnLog(question: Question): Promise<number | null> {
    const found = await findPartition(this.#node, { name: question.topic }, question.partition)
    if (typeof found === 'number' || !found.isUsable || found.isInDoubt) return null
    if (found.checkEpoch(question.currentLeaderEpoch) !== 0) return null
    const { endOffset } = found.log.epochEndOffset(question.leaderEpoch)
    return endOffset < 0 ? null : endOffset
  }

  /** Gives up at `endMs`, long before a silent broker times out. */
  #askPeer(leader: number, question: Question, endMs: number): Promise<number | null> {
    const { clock } = this.#node.io
    return new Promise((resolve, reject) => {
      const waitMs = Math.max(0, Math.ceil(endMs - clock.monotonicMs()))
      const timer = clock.after(waitMs, () => resolve(null))
      const asked = this.#peers.ask(leader, question)
      asked.finally(() => timer.cancel()).then(resolve, reject)
    })
  }
}

const epochEndApi: BatchedApi<Question, string, number> = {
  gathers: true,
  keyOf: ({ topic, partition }) => partitionName(topic, partition),
  isSame: (a, b) =>
    a.leaderEpoch === b.leaderEpoch && a.currentLeaderEpoch === b.currentLeaderEpoch,
  async send(connection, calls) {
    const topics = byTopic(calls).map(({ topic, items }) => ({ topic, partitions: items }))
    const answer = await connection.send(
      OffsetForLeaderEpochRequest,
      OffsetForLeaderEpochResponse,
      { topics },
      { timeoutMs: PEER_TIMEOUT_MS },
    )
    return new Map(
      answer.topics.flatMap(({ topic, partitions }) =>
        partitions
          .filter(({ errorCode, endOffset }) => errorCode === 0 && endOffset >= 0)
          .map(({ partition, endOffset }) => [partitionName(topic, partition), endOffset]),
      ),
    )
  },
}
