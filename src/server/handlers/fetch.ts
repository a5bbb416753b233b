/**
 * Fetch (1): reads whole batches. This file checks the rights and updates the sender's session
 * (KIP-227), in which only partitions with news are read. `../fetch/` reads, waits and responds.
 */
import { Yielder } from '../../io/index.ts'
import { errorCodes, FetchApi } from '../../protocol/index.ts'
import { isLogEndProbe } from '../../replication/index.ts'
import { noReservation } from '../response-sizes.ts'
import { consumer } from '../fetch/consumer.ts'
import { readFrom } from '../fetch/fetching.ts'
import { followerOf } from '../fetch/follower.ts'
import { fetchingReplica, targetsOf, TOPIC_IDS_SINCE } from '../fetch/request.ts'
import type { FetchingReplica, Request } from '../fetch/request.ts'
import { Read } from '../fetch/state.ts'
import type { Reader } from '../fetch/state.ts'
import { defineHandler } from '../handler.ts'
import { isArchiver, topicGate } from '../rights.ts'
import type { Broker } from '../services.ts'

const AS_CONSUMER = { replicaId: -1, replicaState: { replicaId: -1, replicaEpoch: -1 } }

export const fetch = defineHandler(FetchApi, {
  pollMs: ({ maxWaitMs }) => maxWaitMs,
  responseElements: noReservation,
  rights(request, guard) {
    const { access, apiVersion, serve } = guard
    if (fetchingReplica(request, apiVersion) === null) {
      if (isArchiver(guard)) return serve(request)
      if (isVetting(request) && access.has('CLUSTER_ACTION', 'CLUSTER')) return serve(request)
      return serve(request, { useGate: topicGate(guard, 'READ') })
    }
    const useGate = () =>
      access.has('CLUSTER_ACTION', 'CLUSTER') ? 0 : errorCodes.TOPIC_AUTHORIZATION_FAILED
    // Drop a replica id that the caller may not use: a follower's fetch session can evict others.
    const isReplica = access.may('CLUSTER_ACTION', 'CLUSTER')
    return serve(isReplica ? request : { ...request, ...AS_CONSUMER }, { useGate })
  },
  handle(broker: Broker, request, context) {
    const isThrottled = context.quotaBytesMax === 0
    // Clients expect a throttled full fetch to open no session, and an incremental one to go on.
    if (isThrottled && request.sessionEpoch <= 0) return { responses: [] }
    const { apiVersion, session } = context
    const { clock, entropy } = broker.io
    const follower = fetchingReplica(request, apiVersion)
    if (follower !== null) broker.partitions.noteFetchFrom(follower.nodeId)
    const named = targetsOf(request)
    const nowMs = clock.monotonicMs()
    const plan = broker.fetchSessions.plan(
      {
        sessionId: request.sessionId,
        sessionEpoch: request.sessionEpoch,
        principal: session.principal,
        usesTopicIds: apiVersion >= TOPIC_IDS_SINCE,
        followerId: follower?.nodeId ?? null,
        targets: named,
        forgotten: request.forgottenTopicsData.flatMap(({ topic, topicId, partitions }) =>
          partitions.map((partition) => ({ topic, topicId, partition })),
        ),
      },
      nowMs,
      () => 1 + Math.floor(entropy.random() * 0x7fff_fffe),
    )
    if (typeof plan === 'number') return { errorCode: plan, responses: [] }
    if (isThrottled) return { sessionId: plan.sessionId, responses: [] }
    plan.partitions?.arrive(session, nowMs, circumstancesOf(broker, request, apiVersion, follower))
    const client = named.some(isLogEndProbe) ? vetting : consumer
    const state = {
      broker,
      request,
      context,
      plan,
      reader: follower === null ? client : followerOf(follower),
      yielder: new Yielder(context.turns),
      image: broker.image(),
      reads: (plan.partitions?.takeDue() ?? named).map((target) => new Read(target)),
      readBytes: 0,
      hasWaited: false,
      confirmEndMs: null,
    }
    return readFrom(state, 0)
  },
})

/** An elected replica asks where this node's logs end, and may read other partitions as a consumer. */
const vetting: Reader = {
  ...consumer,
  read: (state, read, led) =>
    led === errorCodes.NOT_LEADER_OR_FOLLOWER && isLogEndProbe(read.target)
      ? state.broker.partitions.answer(read.target)
      : consumer.read(state, read, led),
}

/** True if a broker only asks what this node's logs hold. It reads no record, so it needs no READ. */
function isVetting({ topics, sessionEpoch }: Request): boolean {
  const asksOnly =
    topics.length > 0 && topics.every(({ partitions }) => partitions.every(isLogEndProbe))
  return asksOnly && sessionEpoch === -1
}

/** What can change the response for a partition although neither it nor its target has changed. */
function circumstancesOf(
  broker: Broker,
  request: Request,
  apiVersion: number,
  follower: FetchingReplica | null,
): unknown[] {
  const { acls, cluster } = broker.image()
  // Without the controller's word, doubt may begin at any time. A new object equals no earlier one.
  const fetcher =
    follower === null
      ? [request.rackId, request.isolationLevel, broker.partitions.hasControllerLease || {}]
      : [follower.nodeId, follower.brokerEpoch, null]
  return [acls, cluster, apiVersion, ...fetcher]
}
