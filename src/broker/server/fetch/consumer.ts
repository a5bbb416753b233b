/**
 * The fetch strategy for consumers: reads up to the high watermark or the last stable offset, from
 * the leader or a follower.
 */
import { errorCodes } from '#kafka/protocol'
import { findPartition, hideIfRestoring } from '#broker/partition-leader'
import type { PartitionOrError } from '#broker/partition-leader'
import { emptyFetch, failedFetch, storageErrorOutcome } from '#broker/replication'
import type { FetchOutcome, PartitionFetchParams, Partition } from '#broker/replication'
import { READ_COMMITTED, topicRefOf } from './request.ts'
import { prepareReadSpec } from './state.ts'
import type { FetchState, PartitionRead, FetchStrategy } from './state.ts'

type MaybeAsyncOutcome = FetchOutcome | Promise<FetchOutcome>

const { NOT_LEADER_OR_FOLLOWER, OFFSET_NOT_AVAILABLE, OFFSET_OUT_OF_RANGE } = errorCodes
/** From this version on, consumers may read from followers (KIP-392). */
const FETCH_FROM_FOLLOWER_SINCE = 11
/**
 * How long a fetch beyond the log end waits for the followers to confirm that this node is still
 * the leader.
 */
const CONFIRM_LEADERSHIP_MS_MAX = 1_000
const RACK_AWARE_SELECTOR = /(^|\.)RackAwareReplicaSelector$/
/**
 * The client ids of brokers and of the web console, which also fetch as consumers. The match only
 * selects a metric, and grants no permission.
 */
const INTERNAL_CLIENT_ID = /^(broker-\d+-(backup|fetcher)|highwater-console)$/

export const consumerStrategy: FetchStrategy = {
  findPartition: ({ broker, context: { apiVersion, authorizeTopic } }, params) =>
    findPartition(broker, topicRefOf(params, apiVersion), params.partition, authorizeTopic),

  read(fetch, read, leaderOrError) {
    const { params } = read
    const partitionOrError =
      leaderOrError === NOT_LEADER_OR_FOLLOWER ? findFollowerReplica(fetch, params) : leaderOrError
    if (typeof partitionOrError === 'number') return failedFetch(partitionOrError)
    // A new leader's high watermark may be too low until it reaches the start of the leader's epoch
    // (KIP-207). If so, the fetch waits for the high watermark to catch up, and then reads the
    // partition again.
    read.highWatermarkCatchUp = fetch.hasWaited
      ? null
      : partitionOrError.awaitHighWatermarkCatchUp(fetch.broker.io.clock)
    if (read.highWatermarkCatchUp !== null) return failedFetch(OFFSET_NOT_AVAILABLE)
    try {
      read.begin(
        partitionOrError,
        partitionOrError.replica.consumerFetchWaiters,
        partitionOrError.highWatermark,
      )
      read.preferredReplica = preferredReplica(fetch, partitionOrError, params)
      if (read.preferredReplica >= 0) return emptyFetch(partitionOrError.replica)
      const outcome = partitionOrError.fetchForConsumer(
        prepareReadSpec(fetch, read, params.fetchOffset < read.endOffsetAtRead),
      )
      if (!(outcome instanceof Promise))
        return validateEmptyFetch(fetch, params, partitionOrError, outcome)
      return outcome.then((result) => validateEmptyFetch(fetch, params, partitionOrError, result))
    } catch (error) {
      return storageErrorOutcome(error)
    }
  },

  hasNewData: (partition, endOffsetAtRead) => partition.highWatermark > endOffsetAtRead,
  isUpToDate,
  waitMs: ({ request }) => request.maxWaitMs,

  onResponse(fetch, read, { traffic, replica }) {
    const { sessionPartitions } = fetch.fetchContext
    if (sessionPartitions !== null && isUpToDate(fetch, read)) {
      // The consumer is caught up, so the fetch session skips the partition until it changes.
      sessionPartitions.markCaughtUp(read.params, (listener) =>
        replica.consumerFetchWaiters.add(listener),
      )
    }
    const sizeBytes = read.outcome.records.length
    if (sizeBytes === 0) return
    if (INTERNAL_CLIENT_ID.test(fetch.context.clientId)) traffic.internalBytesOut += sizeBytes
    else traffic.bytesOut += sizeBytes
  },
}

/**
 * True if the partition need not be read again until it changes. That requires the controller
 * lease: recent answers to this broker's heartbeat, and to its fetch of the metadata. Without the
 * lease this broker may be a stale leader at any moment, and every fetch must check for that.
 */
function isUpToDate(
  fetch: FetchState,
  { isEmptyAndUnchanged, params, outcome }: PartitionRead,
): boolean {
  return (
    isEmptyAndUnchanged &&
    isAtEnd(fetch, params, outcome) &&
    fetch.broker.partitions.hasControllerLease
  )
}

/** The local follower replica, if the request's version supports fetching from followers. */
function findFollowerReplica(
  { broker, context }: FetchState,
  params: PartitionFetchParams,
): PartitionOrError {
  if (context.apiVersion < FETCH_FROM_FOLLOWER_SINCE) return NOT_LEADER_OR_FOLLOWER
  const { topicId, topic, partition } = params
  return hideIfRestoring(
    broker.partitions.getIfFollower(topicId, topic, partition) ?? NOT_LEADER_OR_FOLLOWER,
  )
}

function preferredReplica(
  fetch: FetchState,
  partition: Partition,
  params: PartitionFetchParams,
): number {
  const { broker, request } = fetch
  // Do not redirect while a new leader's high watermark may still be too low: followers copy it,
  // and would report it as the end of the partition.
  if (request.rackId === '' || partition.isHighWatermarkCatchingUp) return -1
  if (!RACK_AWARE_SELECTOR.test(broker.brokerSettings().get('replica.selector.class') ?? ''))
    return -1
  const { cluster } = broker.image()
  const rackOf = (id: number) => (cluster.isAlive(id) ? (cluster.broker(id)?.rack ?? null) : null)
  return partition.leader?.preferredReadReplica(request.rackId, params.fetchOffset, rackOf) ?? -1
}

/**
 * Validates an outcome without records. Any replica may serve committed records, but a consumer may
 * stop when it reaches the end of a partition, and resets or rewinds its position after
 * OFFSET_OUT_OF_RANGE or a diverging epoch. A replica that may be stale must trigger none of these
 * reactions, so it returns a retriable error instead.
 */
function validateEmptyFetch(
  fetch: FetchState,
  params: PartitionFetchParams,
  partition: Partition,
  outcome: FetchOutcome,
): MaybeAsyncOutcome {
  if (outcome.records.length > 0) return outcome
  const isAtEndOffset = isAtEnd(fetch, params, outcome)
  if (isAtEndOffset && partition.isHighWatermarkUnconfirmed)
    return failedFetch(OFFSET_NOT_AVAILABLE)
  const { leader } = partition
  const resetsPosition =
    outcome.errorCode === OFFSET_OUT_OF_RANGE || outcome.divergingEpoch !== null
  if (!resetsPosition && (!isAtEndOffset || leader !== null)) return outcome
  const { broker } = fetch
  const outcomeOrNotLeader = (isAuthoritative: boolean) =>
    isAuthoritative ? outcome : failedFetch(NOT_LEADER_OR_FOLLOWER)
  if (leader === null) {
    const isr =
      broker.image().topics.byId(partition.topicId)?.partitions[partition.index]?.isr ?? []
    // A consumer that sends no leader epoch may mistake this follower for the leader, and trust its
    // offsets.
    return outcomeOrNotLeader(
      isr.includes(broker.nodeId) && (isAtEndOffset || params.currentLeaderEpoch !== -1),
    )
  }
  if (params.fetchOffset < partition.log.logStart) return outcome
  // The consumer's offset may come from a newer leader, so confirm that this broker is not a stale
  // leader.
  const nowMs = broker.io.clock.monotonicMs()
  fetch.leadershipCheckDeadlineMs ??= nowMs + CONFIRM_LEADERSHIP_MS_MAX
  const isConfirmed = leader.lease.confirmLeadership(
    Math.max(0, fetch.leadershipCheckDeadlineMs - nowMs),
  )
  return isConfirmed instanceof Promise
    ? isConfirmed.then(outcomeOrNotLeader)
    : outcomeOrNotLeader(isConfirmed)
}

/**
 * True if the fetch offset has reached the high watermark, or the last stable offset for
 * read_committed.
 */
function isAtEnd(
  { request }: FetchState,
  { fetchOffset }: PartitionFetchParams,
  outcome: FetchOutcome,
): boolean {
  const end =
    request.isolationLevel === READ_COMMITTED ? outcome.lastStableOffset : outcome.highWatermark
  return outcome.errorCode === 0 && outcome.divergingEpoch === null && fetchOffset >= end
}
