/**
 * Fetch (1). This file authorizes the request and updates the sender's fetch session (KIP-227), in
 * which only the partitions that have changed since the last fetch are read. `../fetch/` reads the
 * logs, delays the request if necessary, and builds the response.
 */
import { Yielder } from '#foundation/io'
import { errorCodes, FetchApi } from '#kafka/protocol'
import { isLogEndProbe } from '#broker/replication'
import { isBackupArchiver, topicAuthorizerFor } from '../authorization.ts'
import { consumerStrategy } from '../fetch/consumer.ts'
import { readPartitionsFrom } from '../fetch/fetching.ts'
import { followerStrategy } from '../fetch/follower.ts'
import { fetchingReplica, requestedPartitionsOf, TOPIC_IDS_SINCE } from '../fetch/request.ts'
import type { FetchingReplica, Request } from '../fetch/request.ts'
import { PartitionRead } from '../fetch/state.ts'
import type { FetchStrategy } from '../fetch/state.ts'
import { defineHandler } from '../handler.ts'
import { skipMemoryReservation } from '../response-sizes.ts'
import type { Broker } from '../services.ts'

/** Overrides that turn a follower's Fetch into a consumer's. */
const CONSUMER_REPLICA_FIELDS = { replicaId: -1, replicaState: { replicaId: -1, replicaEpoch: -1 } }

export const fetch = defineHandler(FetchApi, {
  longPollMaxWaitMs: ({ maxWaitMs }) => maxWaitMs,
  estimateResponseElements: skipMemoryReservation,
  authorize(request, authContext) {
    const { access, apiVersion, runHandler } = authContext
    if (fetchingReplica(request, apiVersion) === null) {
      // The backup archiver, which copies logs to the backup storage, needs no topic ACLs. Nor does
      // a broker that only asks for log end offsets (see `logEndProbeStrategy`).
      if (isBackupArchiver(authContext)) return runHandler(request)
      if (isProbeOnlyFetch(request) && access.isAuthorizedUnaudited('CLUSTER_ACTION', 'CLUSTER'))
        return runHandler(request)
      return runHandler(request, { authorizeTopic: topicAuthorizerFor(authContext, 'READ') })
    }
    const authorizeTopic = () =>
      access.isAuthorizedUnaudited('CLUSTER_ACTION', 'CLUSTER')
        ? 0
        : errorCodes.TOPIC_AUTHORIZATION_FAILED
    // Without CLUSTER_ACTION, treat the sender as a consumer, because a follower's fetch session
    // can evict other sessions from the cache.
    const isReplica = access.isAuthorized('CLUSTER_ACTION', 'CLUSTER')
    return runHandler(isReplica ? request : { ...request, ...CONSUMER_REPLICA_FIELDS }, {
      authorizeTopic,
    })
  },
  handle(broker: Broker, request, context) {
    const isThrottled = context.quotaBytesMax === 0
    // Clients expect a throttled full fetch to create no session, and a throttled incremental fetch
    // to keep its session.
    if (isThrottled && request.sessionEpoch <= 0) return { responses: [] }
    const { apiVersion, session: clientSession } = context
    const { clock, entropy } = broker.io
    const follower = fetchingReplica(request, apiVersion)
    if (follower !== null) broker.partitions.recordFetchFrom(follower.nodeId)
    const requestedPartitions = requestedPartitionsOf(request)
    const nowMs = clock.monotonicMs()
    const fetchContext = broker.fetchSessions.newContext(
      {
        sessionId: request.sessionId,
        sessionEpoch: request.sessionEpoch,
        principal: clientSession.principal,
        usesTopicIds: apiVersion >= TOPIC_IDS_SINCE,
        followerId: follower?.nodeId ?? null,
        requestedPartitions,
        forgotten: request.forgottenTopicsData.flatMap(({ topic, topicId, partitions }) =>
          partitions.map((partition) => ({ topic, topicId, partition })),
        ),
      },
      nowMs,
      () => 1 + Math.floor(entropy.random() * 0x7fff_fffe),
    )
    if (typeof fetchContext === 'number') return { errorCode: fetchContext, responses: [] }
    if (isThrottled) return { sessionId: fetchContext.sessionId, responses: [] }
    // Each connection has its own `clientSession` object, which thus identifies the connection.
    fetchContext.sessionPartitions?.beginFetch(
      clientSession,
      nowMs,
      sessionInvalidationKey(broker, request, apiVersion, follower),
    )
    const nonFollowerStrategy = requestedPartitions.some(isLogEndProbe)
      ? logEndProbeStrategy
      : consumerStrategy
    const fetchState = {
      broker,
      request,
      context,
      fetchContext,
      strategy: follower === null ? nonFollowerStrategy : followerStrategy(follower),
      yielder: new Yielder(context.scheduler),
      image: broker.image(),
      reads: (fetchContext.sessionPartitions?.takeDirtyPartitions() ?? requestedPartitions).map(
        (params) => new PartitionRead(params),
      ),
      readBytes: 0,
      hasWaited: false,
      leadershipCheckDeadlineMs: null,
    }
    return readPartitionsFrom(fetchState, 0)
  },
})

/**
 * Serves log end probes: fetches at the maximum offset, which only ask where a replica's log ends.
 * A newly elected leader that may have lost records sends them to the other replicas, to compare
 * logs before it starts to lead. Any other partition in the request is read as for a consumer.
 */
const logEndProbeStrategy: FetchStrategy = {
  ...consumerStrategy,
  read: (fetchState, read, partitionOrError) =>
    partitionOrError === errorCodes.NOT_LEADER_OR_FOLLOWER && isLogEndProbe(read.params)
      ? fetchState.broker.partitions.handleLogEndProbe(read.params)
      : consumerStrategy.read(fetchState, read, partitionOrError),
}

/**
 * True for a sessionless Fetch that holds only log end probes. It returns no records, so it needs
 * no READ permission.
 */
function isProbeOnlyFetch({ topics, sessionEpoch }: Request): boolean {
  const hasOnlyProbes =
    topics.length > 0 && topics.every(({ partitions }) => partitions.every(isLogEndProbe))
  return hasOnlyProbes && sessionEpoch === -1
}

/**
 * The inputs to a partition's response other than its log and its fetch parameters. If one of them
 * changes, the fetch session reads all its partitions again.
 */
function sessionInvalidationKey(
  broker: Broker,
  request: Request,
  apiVersion: number,
  follower: FetchingReplica | null,
): unknown[] {
  const { acls, cluster } = broker.image()
  // The controller lease is a recent heartbeat response which says that this broker is not fenced.
  // Without it this broker may be a stale leader at any moment. A fresh `{}` never compares equal,
  // so every partition is then read again.
  const fetcherInputs =
    follower === null
      ? [request.rackId, request.isolationLevel, broker.partitions.hasControllerLease || {}]
      : [follower.nodeId, follower.brokerEpoch, null]
  return [acls, cluster, apiVersion, ...fetcherInputs]
}
