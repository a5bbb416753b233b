import { untilTickMs } from '../../base/index.ts'
import { findLeader } from '../../leading/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import { failedFetch, idleFollower } from '../../replication/index.ts'
import { topicRefOf } from './request.ts'
import type { FetchingReplica } from './request.ts'
import { specFor } from './state.ts'
import type { Reader } from './state.ts'

/** Reads for a follower: up to the log end, and only on the leader. */
export function followerOf({ nodeId, brokerEpoch }: FetchingReplica): Reader {
  return {
    find({ broker, context: { apiVersion, useGate } }, target) {
      const led = findLeader(broker, topicRefOf(target, apiVersion), target.partition, useGate)
      // A follower retries. If it waited here, acks=all writes to all its other partitions would
      // wait too.
      return led instanceof Promise ? errorCodes.NOT_LEADER_OR_FOLLOWER : led
    },
    read(fetch, read, led) {
      if (typeof led === 'number') return failedFetch(led)
      read.begin(led, led.replica.followerFetches, led.log.logEnd)
      const { fetchOffset, logStartOffset: logStart } = read.target
      const progress = {
        nodeId,
        brokerEpoch,
        fetchOffset,
        logStart,
        connection: fetch.context.session,
      }
      return led.fetchForFollower(specFor(fetch, read, true), progress, fetch.hasWaited)
    },
    isDue: ({ log, leader }, seenEnd) =>
      log.logEnd > seenEnd || leader?.state.awaitsNextFetch(nodeId) === true,
    // Each read tells the leader that the follower is still caught up.
    isUpToDate: () => false,
    onResponse({ plan: { partitions: session } }, { isQuiet, target }, { leader }) {
      if (session === null || !isQuiet || leader === null) return
      session.beginIdle(target, (one) => idleFollower(leader, nodeId, session.fetchTimes, one))
    },
    waitMs: ({ broker, request }) => untilTickMs(broker.io.clock.monotonicMs(), request.maxWaitMs),
  }
}
