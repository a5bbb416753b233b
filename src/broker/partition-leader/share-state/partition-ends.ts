/** Asks leaders where their partitions end: for the start of a share group, and for its lag. */
import { partitionName, retryDelayMs } from '#foundation/base'
import { sleep } from '#foundation/io'
import { offsetTimestamps, sendListOffsets } from '#kafka/rpc'
import { findLeaderAwaitingHighWatermark } from '../lookup.ts'
import type { LeadingNode } from '../lookup.ts'
import { PeerCalls } from '../peer-calls.ts'
import type { BatchedApi, ConnectTo } from '../peer-calls.ts'

const UNKNOWN = -1
/** Enough for a leader that has yet to hear of its partition. Together they take 0.6 s. */
const RETRY_COUNT_MAX = 5
/** Members and operators wait meanwhile, and both can do without the answer. */
const TIMEOUT_MS = 2_000

export class PartitionEnds {
  readonly #node: LeadingNode
  readonly #peers

  constructor(node: LeadingNode, connectTo: ConnectTo) {
    this.#node = node
    this.#peers = new PeerCalls(listOffsetsApi, connectTo)
  }

  /** Resolves with the high watermark, or with -1 if no leader tells it. */
  async of(topic: string, partition: number): Promise<number> {
    for (let retryCount = 0; ; retryCount++) {
      const end = await this.#ask(topic, partition)
      if (end !== UNKNOWN || retryCount === RETRY_COUNT_MAX) return end ?? UNKNOWN
      await sleep(this.#node.io.clock, retryDelayMs(retryCount, Infinity))
    }
  }

  close(): void {
    this.#peers.close()
  }

  /** Resolves with null if it is no use to ask again soon. */
  async #ask(topic: string, partition: number): Promise<number | null> {
    const node = this.#node
    const leader = node.image().topics.byName(topic)?.partitions[partition]?.leader ?? -1
    if (leader < 0) return null
    if (leader !== node.nodeId) return this.#peers.ask(leader, { topic, partition })
    const found = await findLeaderAwaitingHighWatermark(node, { name: topic }, partition, undefined)
    return typeof found === 'number' || found.isHighWatermarkUnconfirmed
      ? UNKNOWN
      : found.highWatermark
  }
}

const listOffsetsApi: BatchedApi<{ topic: string; partition: number }, string, number> = {
  gathers: true,
  keyOf: ({ topic, partition }) => partitionName(topic, partition),
  async send(connection, partitions) {
    const query = { partitions, timestamp: offsetTimestamps.LATEST }
    const answers = await sendListOffsets(connection, query, { timeoutMs: TIMEOUT_MS })
    return new Map(
      answers.map((it) => [partitionName(it), it.errorCode === 0 ? it.offset : UNKNOWN]),
    )
  },
}
