/** Rows of the APIs that need one right on the cluster, or no right. */
import { controllerRequests } from '../../controller/index.ts'
import type { ControllerRequest } from '../../controller/index.ts'
import * as m from '../../protocol/index.ts'
import type { Access, Operation } from '../../security/acls/index.ts'
import type { Message } from '../../wire/index.ts'
import { withClusterOperations } from '../authorized-operations.ts'
import { allOrNothing, open, refusalOf, row } from './row.ts'
import type { Refusal, Row } from './row.ts'

const onCluster = (operation: Operation) => (access: Access) => access.check(operation, 'CLUSTER')

/** @param rest the fields that a refusal needs besides its error */
function needs<Response>(
  operation: Operation,
  request: Message<unknown, never>,
  response: Message<unknown, Response>,
  rest: NoInfer<Omit<Response, keyof Refusal>>,
): Row {
  return allOrNothing(
    request,
    response,
    onCluster(operation),
    (refusal) => ({ ...rest, ...refusal }) as Response,
  )
}

/** For a request that the controller decides. Its entry knows how to refuse it. */
function decisionNeeds<Request, Response>(
  operation: Operation,
  what: ControllerRequest<Request, Response>,
): Row {
  return allOrNothing(what.request, what.response, onCluster(operation), (refusal, request) =>
    what.refuse(request, { code: refusal.errorCode, message: refusal.errorMessage }),
  )
}

export const clusterRows: readonly Row[] = [
  open(m.ApiVersionsRequest),
  open(m.SaslHandshakeRequest),
  open(m.SaslAuthenticateRequest),
  row(m.DescribeClusterRequest, m.DescribeClusterResponse, async (request, { access }, serve) =>
    withClusterOperations(access, await serve(request)),
  ),

  needs('DESCRIBE', m.DescribeAclsRequest, m.DescribeAclsResponse, { resources: [] }),
  needs('DESCRIBE', m.DescribeLogDirsRequest, m.DescribeLogDirsResponse, { results: [] }),
  needs('DESCRIBE', m.DescribeQuorumRequest, m.DescribeQuorumResponse, { topics: [] }),
  allOrNothing(
    m.DescribeUserScramCredentialsRequest,
    m.DescribeUserScramCredentialsResponse,
    onCluster('DESCRIBE'),
    (refusal, { users }) => ({
      ...refusal,
      results: (users ?? []).map(({ name }) => ({ user: name, ...refusal, credentialInfos: [] })),
    }),
  ),
  decisionNeeds('DESCRIBE', controllerRequests.listPartitionReassignments),

  decisionNeeds('ALTER', controllerRequests.createAcls),
  decisionNeeds('ALTER', controllerRequests.deleteAcls),
  decisionNeeds('ALTER', controllerRequests.electLeaders),
  allOrNothing(
    m.AlterPartitionReassignmentsRequest,
    m.AlterPartitionReassignmentsResponse,
    onCluster('ALTER'),
    (refusal, { topics }) => ({
      ...refusal,
      responses: topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, ...refusal })),
      })),
    }),
  ),
  decisionNeeds('ALTER', controllerRequests.updateFeatures),
  decisionNeeds('ALTER', controllerRequests.unregisterBroker),
  decisionNeeds('ALTER', controllerRequests.unregisterController),
  decisionNeeds('ALTER', controllerRequests.alterUserScramCredentials),
  needs('ALTER', m.AddRaftVoterRequest, m.AddRaftVoterResponse, {}),
  needs('ALTER', m.RemoveRaftVoterRequest, m.RemoveRaftVoterResponse, {}),

  needs('DESCRIBE_CONFIGS', m.ListConfigResourcesRequest, m.ListConfigResourcesResponse, {
    configResources: [],
  }),
  needs('DESCRIBE_CONFIGS', m.DescribeClientQuotasRequest, m.DescribeClientQuotasResponse, {
    entries: null,
  }),
  allOrNothing(
    m.AlterClientQuotasRequest,
    m.AlterClientQuotasResponse,
    onCluster('ALTER_CONFIGS'),
    (refusal, { entries }) => ({ entries: entries.map(({ entity }) => ({ entity, ...refusal })) }),
  ),
]

/** For a controller's listeners. Fetch and DescribeCluster need more here than at a broker. */
export const controllerRows: readonly Row[] = [
  row(m.DescribeClusterRequest, m.DescribeClusterResponse, async (request, { access }, serve) => {
    const errorCode = access.check('ALTER', 'CLUSTER')
    if (errorCode !== 0) return { ...refusalOf(errorCode), clusterId: '', brokers: [] }
    return withClusterOperations(access, await serve(request))
  }),

  // The request inside passes its own row, with the session of the client.
  needs('CLUSTER_ACTION', m.EnvelopeRequest, m.EnvelopeResponse, { responseData: null }),
  needs('CLUSTER_ACTION', m.FetchRequest, m.FetchResponse, { responses: [] }),
  needs('CLUSTER_ACTION', m.FetchSnapshotRequest, m.FetchSnapshotResponse, { topics: [] }),
  needs('CLUSTER_ACTION', m.VoteRequest, m.VoteResponse, { topics: [] }),
  needs('CLUSTER_ACTION', m.BeginQuorumEpochRequest, m.BeginQuorumEpochResponse, { topics: [] }),
  needs('CLUSTER_ACTION', m.EndQuorumEpochRequest, m.EndQuorumEpochResponse, { topics: [] }),
  needs('CLUSTER_ACTION', m.UpdateRaftVoterRequest, m.UpdateRaftVoterResponse, {}),
  needs('CLUSTER_ACTION', m.BrokerRegistrationRequest, m.BrokerRegistrationResponse, {}),
  needs('CLUSTER_ACTION', m.BrokerHeartbeatRequest, m.BrokerHeartbeatResponse, {
    shouldShutDown: false,
  }),
  decisionNeeds('CLUSTER_ACTION', controllerRequests.alterPartition),
  decisionNeeds('CLUSTER_ACTION', controllerRequests.allocateProducerIds),
  decisionNeeds('CLUSTER_ACTION', controllerRequests.assignReplicasToDirs),
  decisionNeeds('CLUSTER_ACTION', controllerRequests.registerController),
]
