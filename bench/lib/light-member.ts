/**
 * A member of a consumer group (KIP-848) that only sends heartbeats, on a connection of its own. As
 * Java's client does, it keeps to the interval that it is told, confirms each new assignment at
 * once, and leaves out what has not changed.
 */
import { randomUUID } from 'node:crypto'
import type { Draft } from '#kafka/codec'
import { ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse } from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { checkError } from '#client'

const LEAVE_EPOCH = -1
/** Java's default `max.poll.interval.ms`. */
const REBALANCE_TIMEOUT_MS = 300_000

type Changes = Partial<Draft<typeof ConsumerGroupHeartbeatRequest>>

export class LightMember {
  /** How many partitions it has. */
  owned = 0
  /** The longest wait for an answer. The caller may reset it. */
  slowestMs = 0
  readonly #node: NodeConnection
  readonly #ids: { readonly groupId: string; readonly memberId: string }
  #isLeaving = false
  #wake = (): void => {}

  constructor(node: NodeConnection, groupId: string) {
    this.#node = node
    this.#ids = { groupId, memberId: randomUUID() }
  }

  /** Stays in the group until {@link leave}. Rejects at any error. */
  async run(topics: readonly string[]): Promise<void> {
    let changes: Changes = {
      rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
      subscribedTopicNames: topics,
      topicPartitions: [],
    }
    for (let epoch = 0; !this.#isLeaving;) {
      const { memberEpoch, assignment, heartbeatIntervalMs } = await this.#send(epoch, changes)
      epoch = memberEpoch
      const owned = assignment?.topicPartitions.flatMap((it) => it.partitions).length ?? this.owned
      const isChanged = assignment !== null && owned + this.owned > 0
      changes = isChanged ? { topicPartitions: assignment.topicPartitions } : {}
      this.owned = owned
      if (!isChanged) await this.#pause(heartbeatIntervalMs)
    }
    await this.#send(LEAVE_EPOCH, {})
    this.#node.close()
  }

  leave(): void {
    this.#isLeaving = true
    this.#wake()
  }

  async #send(memberEpoch: number, changes: Changes) {
    const startMs = performance.now()
    const answer = await this.#node.send(
      ConsumerGroupHeartbeatRequest,
      ConsumerGroupHeartbeatResponse,
      { ...changes, ...this.#ids, memberEpoch },
    )
    this.slowestMs = Math.max(this.slowestMs, performance.now() - startMs)
    checkError(answer.errorCode, `send a heartbeat at epoch ${memberEpoch}`)
    return answer
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, this.#isLeaving ? 0 : ms)
      this.#wake = () => {
        clearTimeout(timer)
        resolve()
      }
    })
  }
}
