/**
 * The controller's interface for brokers and admin clients. {@link Controller} implements it
 * locally; on other nodes a proxy sends the requests to the quorum leader. An inactive controller
 * answers NOT_CONTROLLER (41).
 */
import type {
  BrokerHeartbeatRequest,
  BrokerHeartbeatResponse,
  BrokerRegistrationRequest,
  BrokerRegistrationResponse,
} from '../protocol/index.ts'
import type { RequestInfo, RequestOf, ResponseOf } from './decision.ts'
import type { ControllerRequest } from './requests.ts'

export interface ClusterController {
  /**
   * @param what one of `controllerRequests`
   * @param info describes the client's request; omit it for this node's own requests
   */
  ask<Request, Response>(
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

  /**
   * Creates an internal or auto-created topic if it is missing. Resolves with an error code, which
   * is 0 if the topic already existed.
   */
  ensureTopic(name: string, configs?: Readonly<Record<string, string>>): Promise<number>
}
