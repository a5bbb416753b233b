/**
 * Handlers for the requests that go to the controller unchanged. Each answers when the resulting
 * records are committed and applied on this node.
 */
import { BrokerHeartbeatApi, BrokerRegistrationApi } from '#kafka/protocol'
import { controllerRequests, isReassigning } from '#broker/controller'
import type { ControllerRequest } from '#broker/controller'
import { requireClusterAcl } from '../authorization.ts'
import type { AuthorizationRule } from '../authorization.ts'
import { defineHandler } from '../handler.ts'
import type { Handler, HandlerOptions } from '../handler.ts'
import { submitWithMutationQuota } from '../quotas/mutations.ts'
import { countPartitions, sumOf } from '../response-sizes.ts'
import type { ControllerServices, NodeServices } from '../services.ts'

/**
 * Defines a handler that authorizes a request and submits it to the active controller, subject to
 * the controller mutation quota.
 */
export function controllerHandler<Request, Response>(
  requestType: ControllerRequest<Request, Response>,
  authorize: AuthorizationRule<NoInfer<Request>, NoInfer<Response>>,
  options: HandlerOptions<NodeServices, NoInfer<Request>> = {},
): Handler<NodeServices> {
  return defineHandler(requestType, {
    ...options,
    authorize,
    handle: (services: NodeServices, request, context) =>
      submitWithMutationQuota(services, requestType, request, context),
  })
}

/** Requests of administrators. Brokers accept these too, and forward them. */
export const clusterAdminHandlers: readonly Handler<NodeServices>[] = [
  controllerHandler(controllerRequests.listPartitionReassignments, requireClusterAcl('DESCRIBE'), {
    coalescesIdenticalRequests: true,
    estimateResponseElements: (services) => countPartitions(services.image(), isReassigning),
  }),
  controllerHandler(controllerRequests.alterPartitionReassignments, requireClusterAcl('ALTER')),
  controllerHandler(controllerRequests.electLeaders, requireClusterAcl('ALTER'), {
    estimateResponseElements: (services, { topicPartitions }) =>
      topicPartitions === null
        ? countPartitions(services.image(), ({ leader, replicas }) => leader !== replicas[0])
        : sumOf(topicPartitions, ({ partitions }) => partitions.length),
  }),
  controllerHandler(controllerRequests.updateFeatures, requireClusterAcl('ALTER')),
  controllerHandler(controllerRequests.unregisterBroker, requireClusterAcl('ALTER')),
  controllerHandler(controllerRequests.unregisterController, requireClusterAcl('ALTER')),
  controllerHandler(controllerRequests.createAcls, requireClusterAcl('ALTER')),
  controllerHandler(controllerRequests.deleteAcls, requireClusterAcl('ALTER'), {
    estimateResponseElements: (services, { filters }) =>
      filters.length + services.image().acls.byId.size,
  }),
  controllerHandler(controllerRequests.alterUserScramCredentials, requireClusterAcl('ALTER')),
  controllerHandler(controllerRequests.alterClientQuotas, requireClusterAcl('ALTER_CONFIGS')),
]

/** Requests of brokers and of other controllers. */
export const interNodeHandlers: readonly Handler<ControllerServices>[] = [
  controllerHandler(controllerRequests.alterPartition, requireClusterAcl('CLUSTER_ACTION')),
  controllerHandler(controllerRequests.allocateProducerIds, requireClusterAcl('CLUSTER_ACTION')),
  controllerHandler(controllerRequests.assignReplicasToDirs, requireClusterAcl('CLUSTER_ACTION')),
  controllerHandler(controllerRequests.registerController, requireClusterAcl('CLUSTER_ACTION')),

  // Registers a broker with the controller (KIP-631).
  defineHandler(BrokerRegistrationApi, {
    authorize: requireClusterAcl('CLUSTER_ACTION'),
    handle: (services: ControllerServices, request) => services.controller.registerBroker(request),
  }),

  // A broker's heartbeat. The response says whether the broker is fenced and may shut down
  // (KIP-631).
  defineHandler(BrokerHeartbeatApi, {
    authorize: requireClusterAcl('CLUSTER_ACTION'),
    handle: (services: ControllerServices, request) => services.controller.brokerHeartbeat(request),
  }),
]
