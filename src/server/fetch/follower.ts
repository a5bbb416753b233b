import { untilTickMs } from '../../base/index.ts'
import { findLeader } from '../../leading/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import { failedFetch, idleFollower } from '../../replication/index.ts'
import { topicRefOf } from './request.ts'
import type { FetchingReplica } from './request.ts'
import { prepareReadSpec } from './state.ts'
import type { FetchStrategy } from './state.ts'

/** Reads for a follower: up to the log end, and only on the leader. */
export function followerStrategy({ nodeId, brokerEpoch }: FetchingReplica): FetchStrategy {
  return {
    findPartition({ broker, context: { apiVersion, authorizeTopic } }, target) {
      const partitionOrError = findLeader(
        broker,
        topicRefOf(target, apiVersion),
        target.partition,
        authorizeTopic,
      )
      // A follower retries. If it waited here, acks=all writes to all its other partitions would
      // wait too.
      return partitionOrError instanceof Promise
        ? errorCodes.NOT_LEADER_OR_FOLLOWER
        : partitionOrError
    },
    read(fetch, read, partitionOrError) {
      if (typeof partitionOrError === 'number') return failedFetch(partitionOrError)
      read.begin(
        partitionOrError,
        partitionOrError.replica.followerFetches,
        partitionOrError.log.logEnd,
      )
      const { fetchOffset, logStartOffset: logStart } = read.target
      const progress = {
        nodeId,
        brokerEpoch,
        fetchOffset,
        logStart,
        connection: fetch.context.session,
      }
      return partitionOrError.fetchForFollower(
        prepareReadSpec(fetch, read, true),
        progress,
        fetch.hasWaited,
      )
    },
    hasNewData: ({ log, leader }, endOffsetAtRead) =>
      log.logEnd > endOffsetAtRead || leader?.state.awaitsNextFetch(nodeId) === true,
    // Each read tells the leader that the follower is still caught up.
    isUpToDate: () => false,
    onResponse({ plan: { partitions: session } }, { isEmptyAndUnchanged, target }, { leader }) {
      if (session === null || !isEmptyAndUnchanged || leader === null) return
      session.beginIdle(target, (listener) =>
        idleFollower(leader, nodeId, session.fetchTimes, listener),
      )
    },
    waitMs: ({ broker, request }) => untilTickMs(broker.io.clock.monotonicMs(), request.maxWaitMs),
  }
}
