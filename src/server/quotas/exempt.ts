import { FetchRequest, WriteTxnMarkersRequest } from '../../protocol/index.ts'
import type { Decoded } from '../../wire/index.ts'
import { fetchingReplica } from '../fetch-reading.ts'
import type { RequestContext } from '../handler.ts'
import type { NodeServices } from '../services.ts'

/** Repair fetches and automatic topic creation look like a client's, except for the client id. */
const BROKER_CLIENT_ID = /^broker-\d+($|-backup|-dead-letters|-fetcher|-transactions)/

/** Requests of nodes are exempt from quotas. The claim to be a node needs CLUSTER_ACTION. */
export function isFromNode(
  { authorizer }: NodeServices,
  apiKey: number,
  request: unknown,
  { clientId, apiVersion, session }: RequestContext,
): boolean {
  const isFollower =
    apiKey === FetchRequest.key &&
    fetchingReplica(request as Decoded<typeof FetchRequest>, apiVersion) !== null
  const claims =
    isFollower || apiKey === WriteTxnMarkersRequest.key || BROKER_CLIENT_ID.test(clientId)
  return (
    claims && (authorizer?.accessOf(session, 'quotas').has('CLUSTER_ACTION', 'CLUSTER') ?? true)
  )
}
