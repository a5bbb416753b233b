import { msUntilNextMultiple } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { findLeaderEvenIfRestoring } from '#broker/partition-leader'
import { failedFetch, skipWhileCaughtUp } from '#broker/replication'
import { topicRefOf } from './request.ts'
import type { FetchingReplica } from './request.ts'
import { prepareReadSpec } from './state.ts'
import type { FetchStrategy } from './state.ts'

/** The fetch strategy for a follower: reads up to the log end offset, and only on the leader. */
export function followerStrategy({ nodeId, brokerEpoch }: FetchingReplica): FetchStrategy {
  return {
    findPartition({ broker, context: { apiVersion, authorizeTopic } }, params) {
      // Followers also replicate a partition that is being restored from a backup.
      const partitionOrError = findLeaderEvenIfRestoring(
        broker,
        topicRefOf(params, apiVersion),
        params.partition,
        authorizeTopic,
      )
      // A promise means that the log is still being opened. Let the follower retry: waiting here
      // would delay acks=all writes to all other partitions in its fetch.
      return partitionOrError instanceof Promise
        ? errorCodes.NOT_LEADER_OR_FOLLOWER
        : partitionOrError
    },
    read(fetch, read, partitionOrError) {
      if (typeof partitionOrError === 'number') return failedFetch(partitionOrError)
      read.begin(
        partitionOrError,
        partitionOrError.replica.followerFetchWaiters,
        partitionOrError.log.logEnd,
      )
      const { fetchOffset, logStartOffset: logStart } = read.params
      const progress = {
        nodeId,
        brokerEpoch,
        fetchOffset,
        logStart,
        // `context.session` is the state of the connection, not the fetch session.
        connection: fetch.context.session,
      }
      return partitionOrError.fetchForFollower(
        prepareReadSpec(fetch, read, true),
        progress,
        fetch.hasWaited,
      )
    },
    // Also respond at once if the leader needs a new fetch from this follower, to confirm that it
    // is still the leader.
    hasNewData: ({ log, leader }, endOffsetAtRead) =>
      log.logEnd > endOffsetAtRead || leader?.state.needsConfirmationFrom(nodeId) === true,
    // Always read again, because each read updates the follower's last caught-up time on the
    // leader.
    isUpToDate: () => false,
    onResponse(
      { fetchContext: { sessionPartitions: fetchSession } },
      { isEmptyAndUnchanged, params },
      { leader },
    ) {
      // The follower is caught up, so mark the partition idle: the fetch session skips it until it
      // changes.
      if (fetchSession === null || !isEmptyAndUnchanged || leader === null) return
      fetchSession.markCaughtUp(params, (listener) =>
        skipWhileCaughtUp(leader, nodeId, fetchSession.fetchTimes, listener),
      )
    },
    // The delayed fetch expires at a multiple of `maxWaitMs`, so that the timers of an idle broker
    // share one wake-up.
    waitMs: ({ broker, request }) =>
      msUntilNextMultiple(broker.io.clock.monotonicMs(), request.maxWaitMs),
  }
}
