/** Tells the requests of nodes from those of clients, which may arrive on the same listener. */
import { FetchRequest, WriteTxnMarkersRequest } from '../../protocol/index.ts'
import type { Decoded } from '../../wire/index.ts'
import { fetchingReplica } from '../fetch-reading.ts'
import type { RequestContext } from '../handler.ts'
import type { NodeServices } from '../services.ts'

/** Repair fetches and automatic topic creation look like a client's, except for the client id. */
const BROKER_CLIENT_ID =
  /^broker-\d+($|-(backup|dead-letters|fetcher|histories|lag|reminders|share-|transactions))/

/**
 * - `node`: says that it is a node, and has CLUSTER_ACTION if there is an authorizer. Without one,
 *   anybody can say so. It is exempt from quotas, as in Kafka, but waits like a client.
 * - `follower`: a node that also names the epoch of its registration. No client is told that.
 */
export type Caller = 'client' | 'node' | 'follower'

export function callerOf(
  services: NodeServices,
  apiKey: number,
  request: unknown,
  { clientId, apiVersion, session }: RequestContext,
): Caller {
  const replica =
    apiKey === FetchRequest.key
      ? fetchingReplica(request as Decoded<typeof FetchRequest>, apiVersion)
      : null
  const claims =
    replica !== null || apiKey === WriteTxnMarkersRequest.key || BROKER_CLIENT_ID.test(clientId)
  if (!claims) return 'client'
  const access = services.authorizer?.accessOf(session, 'quotas')
  if (access?.has('CLUSTER_ACTION', 'CLUSTER') === false) return 'client'
  if (replica === null) return 'node'
  const registered = services.image().cluster.broker(replica.nodeId)
  return registered?.epoch === replica.brokerEpoch ? 'follower' : 'node'
}
