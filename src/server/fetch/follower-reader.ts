/** Reads for a follower: up to the log end, and only on the leader. */
import { untilTickMs } from '../../base/index.ts'
import { findLeader } from '../../leading/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import { idleFollower } from '../../replication/index.ts'
import type { FetchOutcome, SessionPartitions } from '../../replication/index.ts'
import type { RequestContext } from '../handler.ts'
import type { Broker } from '../services.ts'
import type { ByteLimits } from './byte-limits.ts'
import type { Read, Reader } from './reader.ts'
import { topicRefOf } from './request.ts'
import type { FetchingReplica } from './request.ts'

export class FollowerReader implements Reader {
  readonly #broker: Broker
  readonly #replica: FetchingReplica
  readonly #context: RequestContext

  constructor(broker: Broker, replica: FetchingReplica, context: RequestContext) {
    this.#broker = broker
    this.#replica = replica
    this.#context = context
  }

  read(read: Read, limits: ByteLimits, hasWaited: boolean): FetchOutcome | Promise<FetchOutcome> {
    const { apiVersion, useGate, session: connection } = this.#context
    const { target } = read
    const led = findLeader(this.#broker, topicRefOf(target, apiVersion), target.partition, useGate)
    // A follower asks again. If it waited here, acks=all would wait on all its other partitions.
    if (led instanceof Promise) return read.refuse(errorCodes.NOT_LEADER_OR_FOLLOWER)
    if (typeof led === 'number') return read.refuse(led)
    read.begin(led, led.replica.followerFetches, led.log.logEnd)
    const { nodeId, brokerEpoch } = this.#replica
    const { fetchOffset, logStartOffset: logStart } = target
    const follower = { nodeId, brokerEpoch, fetchOffset, logStart, connection }
    return led.fetchForFollower(limits.specFor(target, true), follower, hasWaited)
  }

  /** Also true if the leader needs this follower's next fetch. */
  isDue({ partition, seenEnd }: Read): boolean {
    if (partition === null || !partition.isUsable) return false
    if (partition.log.logEnd > seenEnd) return true
    return partition.leader?.state.awaitsNextFetch(this.#replica.nodeId) === true
  }

  /** Never: each read tells the leader that the follower is still caught up. */
  isSettled(): boolean {
    return false
  }

  answered({ isQuiet, partition, target }: Read, session: SessionPartitions | null): void {
    const leader = partition?.leader ?? null
    if (session === null || !isQuiet || leader === null) return
    const { nodeId } = this.#replica
    session.beginIdle(target, (listener) =>
      idleFollower(leader, nodeId, session.fetchTimes, listener),
    )
  }

  waitMs(maxWaitMs: number): number {
    return untilTickMs(this.#broker.io.clock.monotonicMs(), maxWaitMs)
  }
}
