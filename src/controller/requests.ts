/**
 * Declares each controller API once: its messages, sender, decision and error response. The
 * controller, its proxy on other nodes and the server's handlers all derive from this table.
 */
import type { MetadataImage } from '../metadata/index.ts'
import {
  AllocateProducerIdsRequest,
  AllocateProducerIdsResponse,
  AlterClientQuotasRequest,
  AlterClientQuotasResponse,
  AlterConfigsRequest,
  AlterConfigsResponse,
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
  AlterPartitionRequest,
  AlterPartitionResponse,
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
  AssignReplicasToDirsRequest,
  AssignReplicasToDirsResponse,
  ControllerRegistrationRequest,
  ControllerRegistrationResponse,
  CreateAclsRequest,
  CreateAclsResponse,
  CreatePartitionsRequest,
  CreatePartitionsResponse,
  CreateTopicsRequest,
  CreateTopicsResponse,
  DeleteAclsRequest,
  DeleteAclsResponse,
  DeleteTopicsRequest,
  DeleteTopicsResponse,
  ElectLeadersRequest,
  ElectLeadersResponse,
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
  UnregisterBrokerRequest,
  UnregisterBrokerResponse,
  UnregisterControllerRequest,
  UnregisterControllerResponse,
  UpdateFeaturesRequest,
  UpdateFeaturesResponse,
} from '../protocol/index.ts'
import type { Message } from '../wire/index.ts'
import { alterPartition, refuseAlterPartition } from './partitions/alter-partition.ts'
import { assignReplicasToDirs, refuseAssignReplicas } from './brokers/assign-directories.ts'
import { alterConfigs, incrementalAlterConfigs, refuseAlterConfigs } from './cluster/configs.ts'
import { createAcls, deleteAcls, refuseCreateAcls, refuseDeleteAcls } from './cluster/acls.ts'
import { alterClientQuotas, refuseAlterClientQuotas } from './cluster/client-quotas.ts'
import { createPartitions, refuseCreatePartitions } from './topics/create-partitions.ts'
import { createTopics, refuseCreateTopics } from './topics/create-topics.ts'
import { errorFields } from './decision.ts'
import type { ApiError, ControllerContext, Decision, RequestInfo } from './decision.ts'
import { deleteTopics, refuseDeleteTopics } from './topics/delete-topics.ts'
import { electLeaders, refuseElectLeaders } from './partitions/elect-leaders.ts'
import { allocateProducerIds, refuseProducerIds } from './cluster/producer-ids.ts'
import {
  alterPartitionReassignments,
  listPartitionReassignments,
  refuseAlterReassignments,
  refuseListReassignments,
} from './partitions/reassignments.ts'
import {
  refuseRegisterController,
  registerController,
  unregisterController,
} from './cluster/register-controller.ts'
import { alterScramCredentials, refuseAlterScramCredentials } from './cluster/scram-credentials.ts'
import { refuseUnregisterBroker, unregisterBroker } from './brokers/unregister-broker.ts'
import { refuseUpdateFeatures, updateFeatures } from './cluster/update-features.ts'

/** Who sends the request. Clients go through any broker; brokers and controllers send directly. */
export type Asker = 'client' | 'broker' | 'controller'

export interface ControllerRequest<Request, Response> {
  readonly asker: Asker
  readonly request: Message<Request, Request>
  readonly response: Message<Response, Response>
  /** Pure: which records to write, and what to answer once they are committed. */
  decide(
    image: MetadataImage,
    request: Request,
    context: ControllerContext,
    info: RequestInfo,
  ): Decision<Response>
  /** Builds the response when the whole request fails, for example on an inactive controller. */
  refuse(request: Request, error: ApiError): Response
}

/** Builds a table entry. The two schemas determine the types of `decide` and `refuse`. */
function asked<Request, RequestDraft, Decoded, Response>(
  asker: Asker,
  request: Message<Request, RequestDraft>,
  response: Message<Decoded, Response>,
  decide: ControllerRequest<Request, Response>['decide'],
  refuse: ControllerRequest<Request, Response>['refuse'],
): ControllerRequest<Request, Response> {
  return {
    asker,
    // The casts hold because a decoded message is also a valid draft.
    request: request as unknown as Message<Request, Request>,
    response: response as unknown as Message<Response, Response>,
    decide,
    refuse,
  }
}

export const controllerRequests = {
  createTopics: asked(
    'client',
    CreateTopicsRequest,
    CreateTopicsResponse,
    createTopics,
    refuseCreateTopics,
  ),
  deleteTopics: asked(
    'client',
    DeleteTopicsRequest,
    DeleteTopicsResponse,
    deleteTopics,
    refuseDeleteTopics,
  ),
  createPartitions: asked(
    'client',
    CreatePartitionsRequest,
    CreatePartitionsResponse,
    createPartitions,
    refuseCreatePartitions,
  ),
  createAcls: asked('client', CreateAclsRequest, CreateAclsResponse, createAcls, refuseCreateAcls),
  deleteAcls: asked('client', DeleteAclsRequest, DeleteAclsResponse, deleteAcls, refuseDeleteAcls),
  alterConfigs: asked(
    'client',
    AlterConfigsRequest,
    AlterConfigsResponse,
    alterConfigs,
    refuseAlterConfigs,
  ),
  incrementalAlterConfigs: asked(
    'client',
    IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
    incrementalAlterConfigs,
    refuseAlterConfigs,
  ),
  alterClientQuotas: asked(
    'client',
    AlterClientQuotasRequest,
    AlterClientQuotasResponse,
    alterClientQuotas,
    refuseAlterClientQuotas,
  ),
  electLeaders: asked(
    'client',
    ElectLeadersRequest,
    ElectLeadersResponse,
    electLeaders,
    (request, { code }) => refuseElectLeaders(request, code),
  ),
  alterPartitionReassignments: asked(
    'client',
    AlterPartitionReassignmentsRequest,
    AlterPartitionReassignmentsResponse,
    alterPartitionReassignments,
    refuseAlterReassignments,
  ),
  listPartitionReassignments: asked(
    'client',
    ListPartitionReassignmentsRequest,
    ListPartitionReassignmentsResponse,
    (image, request) => ({ records: [], response: listPartitionReassignments(image, request) }),
    (_request, error) => refuseListReassignments(error),
  ),
  alterUserScramCredentials: asked(
    'client',
    AlterUserScramCredentialsRequest,
    AlterUserScramCredentialsResponse,
    alterScramCredentials,
    refuseAlterScramCredentials,
  ),
  updateFeatures: asked(
    'client',
    UpdateFeaturesRequest,
    UpdateFeaturesResponse,
    updateFeatures,
    (_request, error) => refuseUpdateFeatures(error),
  ),
  unregisterBroker: asked(
    'client',
    UnregisterBrokerRequest,
    UnregisterBrokerResponse,
    unregisterBroker,
    (_request, error) => refuseUnregisterBroker(error),
  ),
  unregisterController: asked(
    'client',
    UnregisterControllerRequest,
    UnregisterControllerResponse,
    unregisterController,
    (_request, error) => errorFields(error),
  ),
  alterPartition: asked(
    'broker',
    AlterPartitionRequest,
    AlterPartitionResponse,
    alterPartition,
    (_request, { code }) => refuseAlterPartition(code),
  ),
  allocateProducerIds: asked(
    'broker',
    AllocateProducerIdsRequest,
    AllocateProducerIdsResponse,
    allocateProducerIds,
    (_request, { code }) => refuseProducerIds(code),
  ),
  assignReplicasToDirs: asked(
    'broker',
    AssignReplicasToDirsRequest,
    AssignReplicasToDirsResponse,
    assignReplicasToDirs,
    (_request, { code }) => refuseAssignReplicas(code),
  ),
  registerController: asked(
    'controller',
    ControllerRegistrationRequest,
    ControllerRegistrationResponse,
    registerController,
    (_request, error) => refuseRegisterController(error),
  ),
} as const
