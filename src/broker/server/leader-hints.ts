/**
 * Collects the current leaders and their addresses for responses with a leadership error (KIP-951).
 */
import { endpointOf } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import type { TopicRef } from '#broker/partition-leader'
import type { Broker } from './services.ts'

interface CurrentLeader {
  readonly leaderId: number
  readonly leaderEpoch: number
}

interface NodeEndpoint {
  readonly nodeId: number
  readonly host: string
  readonly port: number
  readonly rack: string | null
}

/** True for the errors whose response should name the current leader (KIP-951). */
export function needsLeaderHint(errorCode: number): boolean {
  return (
    errorCode === errorCodes.NOT_LEADER_OR_FOLLOWER || errorCode === errorCodes.FENCED_LEADER_EPOCH
  )
}

/** Collects leaders and their addresses for one response, saving the client a Metadata request. */
export class LeaderHints {
  readonly #broker: Broker
  readonly #listenerName: string
  readonly #endpoints = new Map<number, NodeEndpoint>()

  constructor(broker: Broker, listenerName: string) {
    this.#broker = broker
    this.#listenerName = listenerName
  }

  /**
   * Returns the partition's leader, and records its address for {@link endpoints}. Undefined if the
   * partition has no leader in the newest metadata.
   */
  leaderOf(topic: TopicRef, index: number): CurrentLeader | undefined {
    const { topics, cluster } = this.#broker.image()
    const image = 'topicId' in topic ? topics.byId(topic.topicId) : topics.byName(topic.name)
    const partition = image?.partitions[index]
    if (partition === undefined || partition.leader < 0) return undefined
    const { leader: leaderId, leaderEpoch } = partition
    const node = cluster.broker(leaderId)
    const endpoint = node === undefined ? undefined : endpointOf(node, this.#listenerName)
    if (node !== undefined && endpoint !== undefined) {
      const { host, port } = endpoint
      this.#endpoints.set(leaderId, { nodeId: leaderId, host, port, rack: node.rack })
    }
    return { leaderId, leaderEpoch }
  }

  endpoints(): NodeEndpoint[] {
    return [...this.#endpoints.values()]
  }
}
