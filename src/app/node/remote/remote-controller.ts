/**
 * Sends requests to the active controller: directly if it is in this process, otherwise over the
 * network. Client requests travel in an Envelope with their principal (KIP-590); the node's own
 * requests need none.
 */
import type { Message } from '#kafka/codec'
import {
  BrokerHeartbeatRequest,
  BrokerHeartbeatResponse,
  BrokerRegistrationRequest,
  BrokerRegistrationResponse,
  CreateTopicsRequest,
  DescribeAclsRequest,
  DescribeAclsResponse,
  errorCodes,
} from '#kafka/protocol'
import { RpcError } from '#kafka/rpc'
import { ANY } from '#kafka/security/acls'
import type { ClusterController, ControllerRequest, RequestInfo } from '#broker/controller'
import { hasNotControllerError } from '#broker/server'
import type { ControllerChannel } from './controller-channel.ts'
import type { Forwarder } from './forwarder.ts'

export interface RemoteControllerOptions {
  /** The local controller. While inactive, it builds the NOT_CONTROLLER responses. */
  readonly local: ClusterController & { readonly isActive: boolean }
  /** For client requests. */
  readonly forwarder: Forwarder
  /** For this broker's requests about partitions and producer ids. */
  readonly asking: ControllerChannel
  /** For registration and heartbeats: nothing else may hold them up. */
  readonly lifecycle: ControllerChannel
}

/** Timeout of the node's own requests. It is short because their senders retry. */
const ASKED_TIMEOUT_MS = 5_000
/** Used for requests that come from no client. */
const ITSELF: RequestInfo = {
  apiVersion: CreateTopicsRequest.versions[1],
  session: { principal: 'User:ANONYMOUS' },
}

/** Replaces NOT_CONTROLLER for clients, which never contact the controller directly. */
const NO_CONTROLLER = {
  code: errorCodes.REQUEST_TIMED_OUT,
  message: 'No active controller answered in time',
}

/** A filter that matches nothing, because no principal is empty. */
const NO_ACL = {
  resourceTypeFilter: ANY,
  resourceNameFilter: null,
  principalFilter: '',
  hostFilter: null,
  operation: ANY,
  permissionType: ANY,
}

interface Asked<Request, Response> {
  readonly request: Message<unknown, Request>
  readonly response: Message<Response, unknown>
  readonly body: Request
  readonly through: ControllerChannel
  /** Runs the request on the local controller, which refuses it if it is not active. */
  readonly here: () => Promise<Response>
}

export class RemoteController implements ClusterController {
  readonly #options: RemoteControllerOptions

  constructor(options: RemoteControllerOptions) {
    this.#options = options
  }

  submit<Request, Response>(
    what: ControllerRequest<Request, Response>,
    body: Request,
    info = ITSELF,
  ): Promise<Response> {
    const { local, forwarder, asking, lifecycle } = this.#options
    const { request, response, asker } = what
    const here = (): Promise<Response> => local.submit(what, body, info)
    if (asker !== 'client') {
      const through = asker === 'broker' ? asking : lifecycle
      return this.#askForItself({ request, response, body, through, here })
    }
    const { timeoutMs = 0 } = body as { readonly timeoutMs?: number }
    return forwarder
      .forward({ request, response, body, info, timeoutMs, here })
      .then((answer) =>
        hasNotControllerError(answer)
          ? what.refuse(body, NO_CONTROLLER.code, NO_CONTROLLER.message)
          : answer,
      )
  }

  registerBroker: ClusterController['registerBroker'] = (body) =>
    this.#askForItself({
      request: BrokerRegistrationRequest,
      response: BrokerRegistrationResponse,
      body,
      through: this.#options.lifecycle,
      here: () => this.#options.local.registerBroker(body),
    })

  brokerHeartbeat: ClusterController['brokerHeartbeat'] = (body) =>
    this.#askForItself({
      request: BrokerHeartbeatRequest,
      response: BrokerHeartbeatResponse,
      body,
      through: this.#options.lifecycle,
      here: () => this.#options.local.brokerHeartbeat(body),
    })

  /** True if the active controller is another node and says that it has no authorizer. */
  async lacksAuthorizer(): Promise<boolean> {
    const { errorCode } = await this.#askForItself<typeof NO_ACL, { errorCode: number }>({
      request: DescribeAclsRequest,
      response: DescribeAclsResponse,
      body: NO_ACL,
      through: this.#options.asking,
      here: () => Promise.resolve({ errorCode: errorCodes.NONE }),
    })
    return errorCode === errorCodes.SECURITY_DISABLED
  }

  async #askForItself<Request, Response>(asked: Asked<Request, Response>): Promise<Response> {
    if (this.#options.local.isActive) return asked.here()
    // The channel retries on a top-level NOT_CONTROLLER. Only CreateTopics has no such field.
    const response = asked.response as Message<Response & { readonly errorCode: number }, unknown>
    try {
      return await asked.through.ask({ ...asked, response, timeoutMs: ASKED_TIMEOUT_MS })
    } catch (error) {
      if (!(error instanceof RpcError)) throw error
      return asked.here()
    }
  }
}
