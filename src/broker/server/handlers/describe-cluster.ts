/**
 * DescribeCluster (60): a broker lists the brokers, and a controller lists the controllers and the
 * active controller (KIP-700, KIP-919, KIP-1073).
 */
import type { Decoded, Draft } from '#kafka/codec'
import { endpointOf } from '#kafka/metadata'
import { DescribeClusterApi, errorCodes } from '#kafka/protocol'
import type { DescribeClusterRequest, DescribeClusterResponse } from '#kafka/protocol'
import { ALL_CLUSTER_OPERATIONS, withClusterOperations } from '../authorized-operations.ts'
import { defineHandler } from '../handler.ts'
import type { RequestContext } from '../handler.ts'
import type { ControllerServices, NodeServices } from '../services.ts'

type Request = Decoded<typeof DescribeClusterRequest>
type Response = Draft<typeof DescribeClusterResponse>

const BROKERS = 1
const CONTROLLERS = 2
/** The first version in which a client can choose the endpoint type. */
const ENDPOINT_TYPES_SINCE = 1
const NO_CONTROLLER_ID = -1

/** The handler on broker listeners: lists the brokers. */
export const describeCluster = defineHandler(DescribeClusterApi, {
  authorize: async (request, { access, runHandler }) =>
    withClusterOperations(access, await runHandler(request)),
  handle(services: NodeServices, request, context) {
    const errorResponse = validateEndpointType(services, request, context, BROKERS)
    if (errorResponse !== null) return errorResponse
    const { listenerName } = context.session
    const { cluster } = services.image()
    const nodes = request.includeFencedBrokers
      ? [...cluster.brokers.values()]
      : cluster.aliveBrokers()
    const brokers = nodes.flatMap((node) => {
      const endpoint = endpointOf(node, listenerName)
      if (endpoint === undefined) return []
      const { host, port } = endpoint
      return [{ brokerId: node.id, host, port, rack: node.rack, isFenced: node.fenced }]
    })
    // Name this broker as the controller, because every broker forwards controller requests.
    return buildResponse(services, request, brokers, services.nodeId)
  },
})

/** The handler on controller listeners: lists the registered controllers. */
export const describeControllers = defineHandler(DescribeClusterApi, {
  async authorize(request, { access, runHandler, refuse }) {
    const errorCode = access.check('ALTER', 'CLUSTER')
    if (errorCode !== 0) return refuse(request, errorCode)
    return withClusterOperations(access, await runHandler(request))
  },
  handle(services: ControllerServices, request, context) {
    const errorResponse = validateEndpointType(services, request, context, CONTROLLERS)
    if (errorResponse !== null) return errorResponse
    const { cluster } = services.image()
    const controllers = [...cluster.controllers.values()].flatMap((node) => {
      const endpoint = endpointOf(node, context.session.listenerName)
      if (endpoint === undefined) return []
      return [{ brokerId: node.id, host: endpoint.host, port: endpoint.port, rack: null }]
    })
    // Report no active controller while the leader is still loading the metadata log. A node that
    // is about to join the quorum assumes that the active controller's list is complete
    // (quorum/format/new-voter.ts).
    const { isLoading, leaderId } = services.quorum
    return buildResponse(
      services,
      request,
      controllers,
      isLoading ? NO_CONTROLLER_ID : (leaderId ?? NO_CONTROLLER_ID),
    )
  },
})

/** Returns an error response if the client asks the wrong kind of node, otherwise null. */
function validateEndpointType(
  { clusterId }: NodeServices,
  { endpointType }: Request,
  { apiVersion }: RequestContext,
  servedType: number,
): Response | null {
  if (endpointType === servedType) return null
  const isValidType = endpointType === BROKERS || endpointType === CONTROLLERS
  const code = isValidType
    ? errorCodes.MISMATCHED_ENDPOINT_TYPE
    : errorCodes.UNSUPPORTED_ENDPOINT_TYPE
  const role = servedType === BROKERS ? 'broker' : 'controller'
  return {
    errorCode: apiVersion < ENDPOINT_TYPES_SINCE ? errorCodes.INVALID_REQUEST : code,
    errorMessage: `Cannot describe endpoints of type ${endpointType}: this listener belongs to a ${role}`,
    clusterId,
    brokers: [],
  }
}

function buildResponse(
  { clusterId }: NodeServices,
  { endpointType, includeClusterAuthorizedOperations }: Request,
  nodes: Response['brokers'],
  activeControllerId: number,
): Response {
  return {
    errorCode: errorCodes.NONE,
    endpointType,
    clusterId,
    // Name the controller only if the response also has its address.
    controllerId: nodes.some(({ brokerId }) => brokerId === activeControllerId)
      ? activeControllerId
      : NO_CONTROLLER_ID,
    brokers: nodes,
    ...(includeClusterAuthorizedOperations
      ? { clusterAuthorizedOperations: ALL_CLUSTER_OPERATIONS }
      : {}),
  }
}
