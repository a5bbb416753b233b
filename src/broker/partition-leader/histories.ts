/**
 * Implements `Histories` (coordinators/runtime/histories.ts): asks a partition's leader whether its
 * log reaches a position that a coordinator stores, and where a leader epoch ends.
 */
import { byTopic, partitionName, retryDelayMs } from '#foundation/base'
import { sleep } from '#foundation/io'
import { NO_HISTORY } from '#kafka/coordinator-records'
import { isRestoring } from '#kafka/metadata'
import type { PartitionImage } from '#kafka/metadata'
import { OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse } from '#kafka/protocol'
import type { Histories, PartitionId } from '#broker/coordinators/runtime'
import { findPartition } from './lookup.ts'
import type { LeadingNode } from './lookup.ts'
import { PEER_TIMEOUT_MS, PeerCalls } from './peer-calls.ts'
import type { BatchedApi, ConnectTo } from './peer-calls.ts'

/** A client waits meanwhile. This is enough for two nodes to hear of the same election. */
const PATIENCE_MS = 500

/**
 * After a request has timed out, offset commits send no other for this long. A member's heartbeats
 * would queue up behind its waiting commits.
 */
const RESPITE_MS = 3_000

/** If two timeouts are further apart than this, the leader may have been reachable in between. */
const SILENCE_GAP_MS = 60_000

/** When the first and the last request timed out, since the leader's last response. */
interface Silence {
  readonly firstMs: number
  readonly lastMs: number
}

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
  /** By leader epoch. An election replaces the partition's image, and so ends both memories. */
  readonly #ends = new WeakMap<PartitionImage, Map<number, number>>()
  readonly #silences = new WeakMap<PartitionImage, Silence>()

  constructor(node: LeadingNode, connectTo: ConnectTo) {
    this.#node = node
    this.#peers = new PeerCalls(epochEndApi, connectTo)
  }

  epochOf(id: PartitionId): number {
    return this.#find(id)?.image.leaderEpoch ?? NO_HISTORY
  }

  /**
   * A replica on this node spares the request, if it knows that the records are committed. If it
   * only has them and is in sync, it answers for a silent leader.
   */
  validateEpoch(id: PartitionId, offset: number): number | null | Promise<number | null> {
    const found = offset > 0 ? this.#find(id) : undefined
    if (found === undefined) return NO_HISTORY
    const replica = this.#node.partitions.getIfOpen(id.topicId, id.partition)
    if (replica?.isUsable && offset <= replica.highWatermark) return replica.leaderEpoch
    // An in-sync follower has each committed record before it hears of the commit.
    const isInSync = replica?.isUsable === true && found.image.isr.includes(this.#node.nodeId)
    const ownEpoch = isInSync && offset <= replica.log.logEnd ? replica.leaderEpoch : null
    if (this.isSilent(id)) return ownEpoch
    return this.#ask(id, null, 0).then((told) => {
      if (told === null) return ownEpoch
      return offset <= told.end ? told.epoch : NO_HISTORY
    })
  }

  async endOf(id: PartitionId, epoch: number, leaderEpochMin = 0): Promise<number | null> {
    const current = this.#find(id)?.image.leaderEpoch
    if (current === undefined || current < epoch) return Infinity
    return (await this.#ask(id, epoch, leaderEpochMin))?.end ?? null
  }

  recallEndOf(id: PartitionId, epoch: number): number | undefined {
    const found = this.#find(id)
    return found && this.#ends.get(found.image)?.get(epoch)
  }

  isSilent(id: PartitionId): boolean {
    const lastMs = this.#silenceOf(id)?.lastMs ?? -Infinity
    return this.#node.io.clock.monotonicMs() - lastMs < RESPITE_MS
  }

  silenceMsOf(id: PartitionId): number {
    const silence = this.#silenceOf(id)
    return silence === undefined ? 0 : silence.lastMs - silence.firstMs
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
    return { topic: topic.name, image: found }
  }

  #silenceOf(id: PartitionId): Silence | undefined {
    const found = this.#find(id)
    return found && this.#silences.get(found.image)
  }

  /** @param wanted null for the leader's own epoch, which ends at the log end */
  async #ask(id: PartitionId, wanted: number | null, leaderEpochMin: number) {
    const { clock } = this.#node.io
    const endMs = clock.monotonicMs() + PATIENCE_MS
    let asked: PartitionImage | undefined
    for (let retryCount = 0; clock.monotonicMs() < endMs; retryCount++) {
      const found = this.#find(id)
      if (found === undefined) return null
      const { topic, image } = found
      const { leader, leaderEpoch: currentLeaderEpoch } = image
      if (currentLeaderEpoch >= leaderEpochMin) {
        asked = image
        if (leader < 0) break
        const epoch = wanted ?? currentLeaderEpoch
        const question = { topic, partition: id.partition, currentLeaderEpoch, leaderEpoch: epoch }
        const end = await (leader === this.#node.nodeId
          ? this.#askOwnLog(question)
          : this.#askPeer(leader, question, endMs))
        if (end !== null) {
          this.#noteAnswer(image, epoch, end)
          return { epoch, end }
        }
      }
      await sleep(clock, retryDelayMs(retryCount, PATIENCE_MS / 4))
    }
    if (asked !== undefined) this.#noteSilence(asked)
    return null
  }

  #noteAnswer(image: PartitionImage, epoch: number, end: number): void {
    this.#silences.delete(image)
    // The end of the leader's own epoch still moves.
    if (epoch >= image.leaderEpoch) return
    const ends = this.#ends.get(image) ?? new Map<number, number>()
    this.#ends.set(image, ends.set(epoch, end))
  }

  #noteSilence(image: PartitionImage): void {
    const lastMs = this.#node.io.clock.monotonicMs()
    const known = this.#silences.get(image)
    const goesOn =
      known !== undefined && (image.leader < 0 || lastMs - known.lastMs < SILENCE_GAP_MS)
    this.#silences.set(image, { firstMs: goesOn ? known.firstMs : lastMs, lastMs })
  }

  async #askOwnLog(question: Question): Promise<number | null> {
    const found = await findPartition(this.#node, { name: question.topic }, question.partition)
    if (typeof found === 'number' || !found.isUsable || found.isLeaseExpired) return null
    if (found.checkLeaderEpoch(question.currentLeaderEpoch) !== 0) return null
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
