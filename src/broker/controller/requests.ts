/**
 * The APIs that the controller decides, each with the kind of caller that sends it and its decision
 * function. The controller, its proxy on other nodes and the server's handlers all use this table.
 */
import type { MetadataImage } from '#kafka/metadata'
import * as m from '#kafka/protocol'
import type {
  BrokerHeartbeatRequest,
  BrokerHeartbeatResponse,
  BrokerRegistrationRequest,
  BrokerRegistrationResponse,
} from '#kafka/protocol'
import { assignReplicasToDirs } from './brokers/assign-directories.ts'
import { unregisterBroker } from './brokers/register-broker.ts'
import { createAcls, deleteAcls } from './cluster/acls.ts'
import { alterClientQuotas } from './cluster/client-quotas.ts'
import { alterConfigs, incrementalAlterConfigs } from './cluster/configs.ts'
import { allocateProducerIds } from './cluster/producer-ids.ts'
import { registerController, unregisterController } from './cluster/register-controller.ts'
import { alterScramCredentials } from './cluster/scram-credentials.ts'
import { updateFeatures } from './cluster/update-features.ts'
import type { ControllerContext, Decision, RequestInfo, RequestOf, ResponseOf } from './decision.ts'
import { alterPartition } from './partitions/alter-partition.ts'
import { electLeaders } from './partitions/elect-leaders.ts'
import {
  alterPartitionReassignments,
  listPartitionReassignments,
} from './partitions/reassignments.ts'
import { createPartitions } from './topics/create-partitions.ts'
import { createTopics } from './topics/create-topics.ts'
import { deleteTopics } from './topics/delete-topics.ts'

/** Who sends the request. Clients go through any broker; brokers and controllers send directly. */
export type Asker = 'client' | 'broker' | 'controller'

export interface ControllerRequest<Request, Response> extends m.Api<Request, Response> {
  readonly asker: Asker
  /** Pure: which records to write, and what to answer once they are committed. */
  decide(
    image: MetadataImage,
    request: Request,
    context: ControllerContext,
    info: RequestInfo,
  ): Decision<Response>
}

function asked<Request, Response>(
  asker: Asker,
  api: m.Api<Request, Response>,
  decide: NoInfer<ControllerRequest<Request, Response>['decide']>,
): ControllerRequest<Request, Response> {
  return { ...api, asker, decide }
}

export const controllerRequests = {
  createTopics: asked('client', m.CreateTopicsApi, createTopics),
  deleteTopics: asked('client', m.DeleteTopicsApi, deleteTopics),
  createPartitions: asked('client', m.CreatePartitionsApi, createPartitions),
  createAcls: asked('client', m.CreateAclsApi, createAcls),
  deleteAcls: asked('client', m.DeleteAclsApi, deleteAcls),
  alterConfigs: asked('client', m.AlterConfigsApi, alterConfigs),
  incrementalAlterConfigs: asked('client', m.IncrementalAlterConfigsApi, incrementalAlterConfigs),
  alterClientQuotas: asked('client', m.AlterClientQuotasApi, alterClientQuotas),
  electLeaders: asked('client', m.ElectLeadersApi, electLeaders),
  alterPartitionReassignments: asked(
    'client',
    m.AlterPartitionReassignmentsApi,
    alterPartitionReassignments,
  ),
  listPartitionReassignments: asked(
    'client',
    m.ListPartitionReassignmentsApi,
    (image, request) => ({ records: [], response: listPartitionReassignments(image, request) }),
  ),
  alterUserScramCredentials: asked('client', m.AlterUserScramCredentialsApi, alterScramCredentials),
  updateFeatures: asked('client', m.UpdateFeaturesApi, updateFeatures),
  unregisterBroker: asked('client', m.UnregisterBrokerApi, unregisterBroker),
  unregisterController: asked('client', m.UnregisterControllerApi, unregisterController),
  alterPartition: asked('broker', m.AlterPartitionApi, alterPartition),
  allocateProducerIds: asked('broker', m.AllocateProducerIdsApi, allocateProducerIds),
  assignReplicasToDirs: asked('broker', m.AssignReplicasToDirsApi, assignReplicasToDirs),
  registerController: asked('controller', m.ControllerRegistrationApi, registerController),
} as const

/**
 * The controller's interface for brokers and admin clients. {@link Controller} implements it
 * locally; on other nodes a proxy sends the requests to the quorum leader. An inactive controller
 * answers NOT_CONTROLLER (41).
 */
export interface ClusterController {
  /**
   * @param what one of `controllerRequests`
   * @param info describes the client's request; omit it for this node's own requests
   */
  submit<Request, Response>(
    what: ControllerRequest<Request, Response>,
    request: Request,
    info?: RequestInfo,
  ): Promise<Response>

  // Registration and heartbeats have their own methods, because they also update sessions.

  registerBroker(
    request: RequestOf<typeof BrokerRegistrationRequest>,
  ): Promise<ResponseOf<typeof BrokerRegistrationResponse>>

  brokerHeartbeat(
    request: RequestOf<typeof BrokerHeartbeatRequest>,
  ): Promise<ResponseOf<typeof BrokerHeartbeatResponse>>
}

interface TopicWish {
  readonly configs?: Readonly<Record<string, string>>
  /** The request of the client that needs the topic. The log names that client. */
  readonly causedBy?: RequestInfo | null
  /** The caller tries other configs after INVALID_CONFIG, so that refusal is not logged. */
  readonly mayRefuseConfigs?: boolean
}

/** The controller as a broker sees it. */
export interface TopicCreator extends ClusterController {
  /**
   * Creates an internal or auto-created topic if it is missing, with the broker's own permissions.
   * Resolves with an error code, which is 0 if the topic already existed.
   */
  readonly ensureTopic: (name: string, wish?: TopicWish) => Promise<number>
}
