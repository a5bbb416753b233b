/**
 * Distinguishes inter-broker requests from client requests, which may arrive on the same listener.
 */
import type { Decoded } from '#kafka/codec'
import { FetchRequest, WriteTxnMarkersRequest } from '#kafka/protocol'
import { fetchingReplica } from '../fetch/request.ts'
import type { RequestContext } from '../handler.ts'
import type { NodeServices } from '../services.ts'
import type { CallerKind } from './admission.ts'

/**
 * The client ids of brokers. Some of their requests, such as fetches that repair a corrupt replica
 * and automatic topic creation, differ from a client's only in the client id. The suffix names the
 * component that sends the request. `histories` marks the coordinators' leader epoch lookups.
 * `reminders` marks notifications to partition leaders that a share group has dead letters pending.
 */
const BROKER_CLIENT_ID =
  /^broker-\d+($|-(backup|dead-letters|disks|fetcher|histories|lag|reminders|share-|transactions))/

/**
 * Returns `follower` for a Fetch that has the sender's current broker epoch, `node` for any other
 * inter-broker request, and otherwise `client`. With an authorizer, a sender without CLUSTER_ACTION
 * is always a `client`.
 */
export function classifyCaller(
  services: NodeServices,
  apiKey: number,
  request: unknown,
  { clientId, apiVersion, session }: RequestContext,
): CallerKind {
  const replica =
    apiKey === FetchRequest.key
      ? fetchingReplica(request as Decoded<typeof FetchRequest>, apiVersion)
      : null
  const claimsToBeNode =
    replica !== null || apiKey === WriteTxnMarkersRequest.key || BROKER_CLIENT_ID.test(clientId)
  if (!claimsToBeNode) return 'client'
  // 'quotas' is only a label for the audit log.
  const access = services.authorizer?.accessOf(session, 'quotas')
  if (access?.isAuthorizedUnaudited('CLUSTER_ACTION', 'CLUSTER') === false) return 'client'
  if (replica === null) return 'node'
  const registration = services.image().cluster.broker(replica.nodeId)
  return registration?.epoch === replica.brokerEpoch ? 'follower' : 'node'
}
