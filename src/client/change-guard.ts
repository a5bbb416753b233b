/**
 * Keeps an admin request from taking effect long after the user was told that it failed. A broker
 * holds a request for the controller until the controllers have a majority again, even if its
 * client has given up. So a change is sent to a Highwater broker only after a controller has
 * answered.
 */
import {
  AddRaftVoterRequest,
  AlterClientQuotasRequest,
  AlterConfigsRequest,
  AlterPartitionReassignmentsRequest,
  AlterReplicaLogDirsRequest,
  AlterShareGroupOffsetsRequest,
  AlterUserScramCredentialsRequest,
  CreateAclsRequest,
  CreatePartitionsRequest,
  CreateTopicsRequest,
  DeleteAclsRequest,
  DeleteGroupsRequest,
  DeleteRecordsRequest,
  DeleteShareGroupOffsetsRequest,
  DeleteTopicsRequest,
  DescribeClusterRequest,
  DescribeClusterResponse,
  ElectLeadersRequest,
  errorCodes,
  errorMessage,
  IncrementalAlterConfigsRequest,
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
  MetadataRequest,
  OffsetCommitRequest,
  OffsetDeleteRequest,
  RemoveRaftVoterRequest,
  UnregisterBrokerRequest,
  UnregisterControllerRequest,
  UpdateFeaturesRequest,
} from '#kafka/protocol'
import { RpcError } from '#kafka/rpc'
import type { Interceptor, NodeConnection } from '#kafka/rpc'
import { isTimeout, UnreachableError } from './errors.ts'

const CONTROLLER_CHANGES = new Set(
  [
    AddRaftVoterRequest,
    AlterClientQuotasRequest,
    AlterConfigsRequest,
    AlterPartitionReassignmentsRequest,
    AlterUserScramCredentialsRequest,
    CreateAclsRequest,
    CreatePartitionsRequest,
    CreateTopicsRequest,
    DeleteAclsRequest,
    DeleteTopicsRequest,
    ElectLeadersRequest,
    IncrementalAlterConfigsRequest,
    RemoveRaftVoterRequest,
    UnregisterBrokerRequest,
    UnregisterControllerRequest,
    UpdateFeaturesRequest,
  ].map(({ key }) => key),
)

/** Leaders and coordinators make these changes without the controller. */
const BROKER_CHANGES = new Set(
  [
    AlterReplicaLogDirsRequest,
    AlterShareGroupOffsetsRequest,
    DeleteGroupsRequest,
    DeleteRecordsRequest,
    DeleteShareGroupOffsetsRequest,
    OffsetCommitRequest,
    OffsetDeleteRequest,
  ].map(({ key }) => key),
)

/** The type of the resource that holds a node's log level, which the node changes by itself. */
const BROKER_LOGGER = 8
/** Among a user's authorized operations (KIP-430). */
const DESCRIBE_BIT = 1 << 8

const MAY_BE_APPLIED = 'The change may still be applied: check before you repeat it'

/** The fields of a change that the guard reads. */
interface Change {
  readonly validateOnly?: boolean
  readonly resources?: ReadonlyArray<{ readonly resourceType: number }>
}

/**
 * For `ClusterClient.interceptor`. Sends a change to a Highwater broker only after a controller has
 * answered, and else throws UnreachableError. If the outcome of a change is unknown, its error says so.
 */
export const guardChanges: Interceptor = (node, key, draft, send) => {
  if (BROKER_CHANGES.has(key)) return tellingUnknownOutcome(() => send(draft))
  // The commands that move replicas begin with this request.
  if (key === ListPartitionReassignmentsRequest.key) return send(draft).catch(explainTimeout)
  if (!CONTROLLER_CHANGES.has(key)) return send(draft)
  const change = draft as Change
  if (change.resources?.every((it) => it.resourceType === BROKER_LOGGER)) return send(draft)
  // A controller holds no request for another one.
  if (!node.isHighwater || node.versionOf(MetadataRequest) === null)
    return tellingUnknownOutcome(() => send(draft))
  return sendIfControllerAnswers(node, change, send)
}

async function sendIfControllerAnswers<T>(
  node: NodeConnection,
  change: Change,
  send: (draft: unknown) => Promise<T>,
): Promise<T> {
  if (change.validateOnly) {
    const response = await unlessTimedOut(send(change))
    if (response === null) throw notSentError()
    return response
  }
  let answers = await controllerAnswers(node, node.timeoutMs)
  // A trial of the change needs no other permission than the change, but not every API has one.
  if (answers === null && change.validateOnly === false)
    answers = (await unlessTimedOut(send({ ...change, validateOnly: true }))) !== null
  if (answers === false) throw notSentError()
  return tellingUnknownOutcome(() => send(change))
}

function explainTimeout(error: unknown): never {
  if (!(error instanceof RpcError && isTimeout(error))) throw error
  throw new RpcError(error.code, `${error.message}. The answer needs a majority of the controllers`)
}

function notSentError(): UnreachableError {
  return new UnreachableError(
    'The change was not sent, because no controller answers. A change needs a majority of the controllers: start those that are down, and try again',
  )
}

/**
 * Asks a broker something that the controller answers only after a majority has confirmed its
 * leadership. Null if the user may not ask that. Throws RpcError.
 */
export async function controllerAnswers(
  node: NodeConnection,
  waitMs: number,
): Promise<boolean | null> {
  // The broker would log a denied request.
  const { clusterAuthorizedOperations } = await node.send(
    DescribeClusterRequest,
    DescribeClusterResponse,
    { includeClusterAuthorizedOperations: true },
  )
  if ((clusterAuthorizedOperations & DESCRIBE_BIT) === 0) return null
  const response = await unlessTimedOut(
    node.send(
      ListPartitionReassignmentsRequest,
      ListPartitionReassignmentsResponse,
      { topics: [], timeoutMs: waitMs },
      { timeoutMs: waitMs + node.timeoutMs },
    ),
  )
  return response !== null
}

/** Null if the client or the broker has given up waiting. */
async function unlessTimedOut<T>(sending: Promise<T>): Promise<T | null> {
  try {
    const response = await sending
    return timedOutResults(response).length > 0 ? null : response
  } catch (error) {
    if (isTimeout(error)) return null
    throw error
  }
}

async function tellingUnknownOutcome<T>(send: () => Promise<T>): Promise<T> {
  try {
    const response = await send()
    for (const result of timedOutResults(response)) {
      const reason = result.errorMessage || errorMessage(errorCodes.REQUEST_TIMED_OUT)
      result.errorMessage = `${reason.replace(/\.$/, '')}. ${MAY_BE_APPLIED}`
    }
    return response
  } catch (error) {
    if (!(error instanceof RpcError) || error.code === 'UNSUPPORTED_VERSION') throw error
    throw new RpcError(error.code, `${error.message}. ${MAY_BE_APPLIED}`, error.cause)
  }
}

interface Result {
  readonly errorCode?: number
  errorMessage?: string | null
}

/** The results with REQUEST_TIMED_OUT, at any depth of a response. */
function timedOutResults(part: unknown): Result[] {
  if (typeof part !== 'object' || part === null || ArrayBuffer.isView(part)) return []
  const inner = Object.values(part).flatMap(timedOutResults)
  return (part as Result).errorCode === errorCodes.REQUEST_TIMED_OUT ? [part, ...inner] : inner
}
