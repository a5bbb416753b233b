/**
 * Handlers for the requests that go to the controller unchanged. Each answers when the resulting
 * records are committed and applied on this node.
 */
import { controllerRequests, isReassigning } from '../../controller/index.ts'
import type { ControllerRequest } from '../../controller/index.ts'
import { BrokerHeartbeatApi, BrokerRegistrationApi } from '../../protocol/index.ts'
import { countPartitions, sumOf } from '../response-sizes.ts'
import { defineHandler } from '../handler.ts'
import type { Handler, HandlerTraits } from '../handler.ts'
import { askWithinQuota } from '../quotas/mutations.ts'
import { onCluster } from '../rights.ts'
import type { Rights } from '../rights.ts'
import type { ControllerServices, NodeServices } from '../services.ts'

export function decided<Request, Response>(
  what: ControllerRequest<Request, Response>,
  rights: Rights<NoInfer<Request>, NoInfer<Response>>,
  traits: HandlerTraits<NodeServices, NoInfer<Request>> = {},
): Handler<NodeServices> {
  return defineHandler(what, {
    ...traits,
    rights,
    handle: (services: NodeServices, request, context) =>
      askWithinQuota(services, what, request, context),
  })
}

/** Requests of administrators. Brokers accept these too, and forward them. */
export const clusterAdminHandlers: readonly Handler<NodeServices>[] = [
  decided(controllerRequests.listPartitionReassignments, onCluster('DESCRIBE'), {
    sharesResponses: true,
    responseElements: (services) => countPartitions(services.image(), isReassigning),
  }),
  decided(controllerRequests.alterPartitionReassignments, onCluster('ALTER')),
  decided(controllerRequests.electLeaders, onCluster('ALTER'), {
    responseElements: (services, { topicPartitions }) =>
      topicPartitions === null
        ? countPartitions(services.image(), ({ leader, replicas }) => leader !== replicas[0])
        : sumOf(topicPartitions, ({ partitions }) => partitions.length),
  }),
  decided(controllerRequests.updateFeatures, onCluster('ALTER')),
  decided(controllerRequests.unregisterBroker, onCluster('ALTER')),
  decided(controllerRequests.unregisterController, onCluster('ALTER')),
  decided(controllerRequests.createAcls, onCluster('ALTER')),
  decided(controllerRequests.deleteAcls, onCluster('ALTER'), {
    responseElements: (services, { filters }) => filters.length + services.image().acls.byId.size,
  }),
  decided(controllerRequests.alterUserScramCredentials, onCluster('ALTER')),
  decided(controllerRequests.alterClientQuotas, onCluster('ALTER_CONFIGS')),
]

/** Requests of brokers and of other controllers. */
export const fromNodes: readonly Handler<ControllerServices>[] = [
  decided(controllerRequests.alterPartition, onCluster('CLUSTER_ACTION')),
  decided(controllerRequests.allocateProducerIds, onCluster('CLUSTER_ACTION')),
  decided(controllerRequests.assignReplicasToDirs, onCluster('CLUSTER_ACTION')),
  decided(controllerRequests.registerController, onCluster('CLUSTER_ACTION')),

  // A broker process joins the cluster (KIP-631).
  defineHandler(BrokerRegistrationApi, {
    rights: onCluster('CLUSTER_ACTION'),
    handle: (services: ControllerServices, request) => services.controller.registerBroker(request),
  }),

  // A broker is alive, and learns whether it is fenced and may stop (KIP-631).
  defineHandler(BrokerHeartbeatApi, {
    rights: onCluster('CLUSTER_ACTION'),
    handle: (services: ControllerServices, request) => services.controller.brokerHeartbeat(request),
  }),
]
