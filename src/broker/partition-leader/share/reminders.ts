/**
 * Sends the share coordinator's reminders of pending dead letters to the partitions' leaders: see
 * `broker/coordinators/share-state/reminders.ts`.
 */
import { contain } from '#foundation/io'
import { shareKeyOf } from '#kafka/coordinator-records/share-state'
import type { SharePartitionKey } from '#kafka/coordinator-records/share-state'
import { LoadSharePartitionsRequest, LoadSharePartitionsResponse } from '#kafka/protocol/extensions'
import type { LeadingNode } from '../lookup.ts'
import { PEER_TIMEOUT_MS, PeerCalls } from '../peer-calls.ts'
import type { BatchedApi, ConnectTo } from '../peer-calls.ts'
import { rulesOf } from './rules.ts'

export class Reminders {
  readonly #node: LeadingNode
  readonly #load: (key: SharePartitionKey) => void
  readonly #peers

  /** @param load takes the reminders for the partitions that this node leads */
  constructor(node: LeadingNode, load: (key: SharePartitionKey) => void, connectTo: ConnectTo) {
    this.#node = node
    this.#load = load
    this.#peers = new PeerCalls(reminderApi, connectTo)
  }

  /** Null if the group writes no dead letters. */
  deliveriesMaxOf(groupId: string): number | null {
    const { deadLetterTopic, deliveriesMax } = rulesOf(this.#node, groupId)
    return deadLetterTopic === null ? null : deliveriesMax
  }

  remind(key: SharePartitionKey): void {
    const topic = this.#node.image().topics.byId(key.topicId)
    const leader = topic?.partitions[key.partition]?.leader ?? -1
    if (leader === this.#node.nodeId) this.#load(key)
    else if (leader >= 0) {
      const what = `a reminder for the share group ${key.groupId}`
      contain(this.#node.io.telemetry, what, () => this.#peers.ask(leader, key))
    }
  }

  close(): void {
    this.#peers.close()
  }
}

const reminderApi: BatchedApi<SharePartitionKey, string, never> = {
  gathers: true,
  keyOf: shareKeyOf,
  isSame: () => true,
  async send(connection, keys) {
    // Apache Kafka loads a share-partition only for a member.
    if (connection.versionOf(LoadSharePartitionsRequest) === null) return new Map<string, never>()
    for (const [groupId, ofGroup] of Map.groupBy(keys, (key) => key.groupId)) {
      const topics = Array.from(
        Map.groupBy(ofGroup, (key) => key.topicId),
        ([topicId, ofTopic]) => ({
          topicId,
          partitions: ofTopic.map(({ partition }) => partition),
        }),
      )
      const request = { groupId, topics }
      const options = { timeoutMs: PEER_TIMEOUT_MS }
      await connection.send(
        LoadSharePartitionsRequest,
        LoadSharePartitionsResponse,
        request,
        options,
      )
    }
    return new Map<string, never>()
  },
}
