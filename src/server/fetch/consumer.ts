/** Reads for a consumer: up to the high watermark or the last stable offset, on any replica. */
import { findPartition, forClients } from '../../leading/index.ts'
import type { FoundPartition } from '../../leading/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import { emptyFetch, failedFetch, storageError } from '../../replication/index.ts'
import type { FetchOutcome, FetchTarget, Partition } from '../../replication/index.ts'
import { READ_COMMITTED, topicRefOf } from './request.ts'
import { specFor } from './state.ts'
import type { Fetch, Read, Reader } from './state.ts'

type Outcome = FetchOutcome | Promise<FetchOutcome>

const { NOT_LEADER_OR_FOLLOWER, OFFSET_NOT_AVAILABLE, OFFSET_OUT_OF_RANGE } = errorCodes
/** From this version on, consumers may read from followers (KIP-392). */
const ANY_REPLICA_SINCE = 11
/** How long a fetch beyond the log end waits for the proof that this node still leads. */
const CONFIRM_MS_MAX = 1_000
const RACK_AWARE = /(^|\.)RackAwareReplicaSelector$/
/** The nodes and their consoles also fetch as consumers do. This name only chooses a counter, and gives no right. */
const INTERNAL_CLIENT_ID = /^(broker-\d+-(backup|fetcher)|highwater-console)$/

export const consumer: Reader = {
  find: ({ broker, context: { apiVersion, useGate } }, target) =>
    findPartition(broker, topicRefOf(target, apiVersion), target.partition, useGate),

  read(fetch, read, led) {
    const { target } = read
    const found = led === NOT_LEADER_OR_FOLLOWER ? followed(fetch, target) : led
    if (typeof found === 'number') return failedFetch(found)
    read.recovery = fetch.hasWaited ? null : found.awaitRecovery(fetch.broker.io.clock)
    if (read.recovery !== null) return failedFetch(OFFSET_NOT_AVAILABLE)
    try {
      read.begin(found, found.replica.consumerFetches, found.highWatermark)
      read.preferredReplica = preferredReplica(fetch, found, target)
      if (read.preferredReplica >= 0) return emptyFetch(found.replica)
      const outcome = found.fetch(specFor(fetch, read, target.fetchOffset < read.seenEnd))
      if (!(outcome instanceof Promise)) return checkEnd(fetch, target, found, outcome)
      return outcome.then((late) => checkEnd(fetch, target, found, late))
    } catch (error) {
      return storageError(error)
    }
  },

  isDue: (partition, seenEnd) => partition.highWatermark > seenEnd,
  isUpToDate,
  waitMs: ({ request }) => request.maxWaitMs,

  onResponse(fetch, read, { traffic, replica }) {
    const session = fetch.plan.partitions
    if (session !== null && isUpToDate(fetch, read)) {
      session.beginIdle(read.target, (listener) => replica.consumerFetches.add(listener))
    }
    const sizeBytes = read.outcome.records.length
    if (sizeBytes === 0) return
    if (INTERNAL_CLIENT_ID.test(fetch.context.clientId)) traffic.internalBytesOut += sizeBytes
    else traffic.bytesOut += sizeBytes
  },
}

/**
 * Without the controller's lease, leadership may become uncertain at any moment, and the next read
 * has to report that.
 */
function isUpToDate(fetch: Fetch, { isQuiet, target, outcome }: Read): boolean {
  return isQuiet && isAtEnd(fetch, target, outcome) && fetch.broker.partitions.hasControllerLease
}

/** The local follower replica, if the consumer's version may read from one. */
function followed({ broker, context }: Fetch, target: FetchTarget): FoundPartition {
  if (context.apiVersion < ANY_REPLICA_SINCE) return NOT_LEADER_OR_FOLLOWER
  const { topicId, topic, partition } = target
  return forClients(broker.partitions.followed(topicId, topic, partition) ?? NOT_LEADER_OR_FOLLOWER)
}

function preferredReplica(fetch: Fetch, partition: Partition, target: FetchTarget): number {
  const { broker, request } = fetch
  // Followers copy the recovering leader's high watermark, and would report it as the end of the
  // partition.
  if (request.rackId === '' || partition.isRecovering) return -1
  if (!RACK_AWARE.test(broker.brokerSettings().get('replica.selector.class') ?? '')) return -1
  const { cluster } = broker.image()
  const rackOf = (id: number) => (cluster.isAlive(id) ? (cluster.broker(id)?.rack ?? null) : null)
  return partition.leader?.nearestFollower(request.rackId, target.fetchOffset, rackOf) ?? -1
}

/**
 * Any replica may serve its committed records. But a consumer may stop when it reaches the end of a
 * partition, and resets its offset after OFFSET_OUT_OF_RANGE. So a replica may report either only
 * if it is sure of it.
 */
function checkEnd(
  fetch: Fetch,
  target: FetchTarget,
  from: Partition,
  found: FetchOutcome,
): Outcome {
  if (found.records.length > 0) return found
  const isEnd = isAtEnd(fetch, target, found)
  if (isEnd && from.isEndUnknown) return failedFetch(OFFSET_NOT_AVAILABLE)
  const { leader } = from
  const makesJump = found.errorCode === OFFSET_OUT_OF_RANGE || found.divergingEpoch !== null
  if (!makesJump && (!isEnd || leader !== null)) return found
  const { broker } = fetch
  const foundIf = (knows: boolean) => (knows ? found : failedFetch(NOT_LEADER_OR_FOLLOWER))
  if (leader === null) {
    const isr = broker.image().topics.byId(from.topicId)?.partitions[from.index]?.isr ?? []
    // A consumer that sends no leader epoch may mistake this follower for the leader, and trust its
    // offsets.
    return foundIf(isr.includes(broker.nodeId) && (isEnd || target.currentLeaderEpoch !== -1))
  }
  if (target.fetchOffset < from.log.logStart) return found
  // The consumer may have its position from a newer leader, of which this one has not heard.
  const nowMs = broker.io.clock.monotonicMs()
  fetch.confirmEndMs ??= nowMs + CONFIRM_MS_MAX
  const isConfirmed = leader.lease.confirm(Math.max(0, fetch.confirmEndMs - nowMs))
  return isConfirmed instanceof Promise ? isConfirmed.then(foundIf) : foundIf(isConfirmed)
}

/** True if the consumer has all that it may read. */
function isAtEnd({ request }: Fetch, { fetchOffset }: FetchTarget, found: FetchOutcome): boolean {
  const end =
    request.isolationLevel === READ_COMMITTED ? found.lastStableOffset : found.highWatermark
  return found.errorCode === 0 && found.divergingEpoch === null && fetchOffset >= end
}
