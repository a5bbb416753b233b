/**
 * The contract between the dispatcher and the API handlers, and `defineHandler`, which puts
 * authorization in front of a handler.
 */
import type { TimeSliceSource } from '#foundation/io'
import { errorMessage } from '#kafka/protocol'
import type { Api } from '#kafka/protocol'
import type { Session } from '#kafka/security'
import type { AuthenticatedHttpHandler } from '#broker/http'
import type { CallerKind } from './admission/admission.ts'
import type { ResponseMemory } from './admission/response-memory.ts'
import type { AuthorizationRule, TopicAuthorizers } from './authorization.ts'
import type { RequestOrder } from './connections/in-flight-request.ts'
import type { UnsupportedRequestLog } from './connections/unsupported-requests.ts'
import type { Throttle } from './quotas/throttle.ts'
import type { RefusedWrites } from './refusals/refused-writes.ts'
import type { Broker, NodeServices } from './services.ts'

/** The connection on which a request arrived, as handlers see it. */
export interface ConnectionContext {
  readonly session: Session
  /** Calls `handler` when the connection closes. Returns a function that removes the handler. */
  readonly onDisconnect: (handler: () => void) => () => void
  /**
   * Tells the connection whether a client or a node of the cluster sent the request. Throws
   * WireError for a client on a connection that was accepted beyond the connection limit, which
   * only the cluster's own brokers and controllers may exceed.
   */
  readonly identifyCaller: (caller: CallerKind) => void
  /** The scheduler through which a long-running request yields to the event loop. */
  readonly scheduler: TimeSliceSource
  /** Charges the response's large buffers to the node's memory limit for requests and responses. */
  readonly memory: ResponseMemory
  /**
   * The connection's quota throttling. Null until SASL authentication, if required, has completed.
   */
  readonly throttle: Throttle | null
  /** Logs requests that are rejected because the client is too old or too new. */
  readonly unsupportedRequestLog: UnsupportedRequestLog
  /**
   * Records rejected requests that write data, such as Produce, for diagnostics. The dispatcher
   * does that for every error response, so a handler needs it only if it sends no response
   * (acks=0).
   */
  readonly refusedWriteTracker: RefusedWrites
  /** Keeps pipelined requests in order. */
  readonly order: RequestOrder
  /**
   * The node's HTTP request handler. Set only on a connection over which the web console sends
   * requests on behalf of a logged-in user.
   */
  readonly httpHandler?: AuthenticatedHttpHandler | undefined
}

/** The request's header fields, connection, quota limits and topic authorizers. */
export interface RequestContext extends ConnectionContext, TopicAuthorizers {
  readonly apiVersion: number
  /** Empty when the client gave none. */
  readonly clientId: string
  /**
   * The most bytes that the client's quota lets a Fetch read. At 0, the response has no partitions.
   */
  readonly quotaBytesMax?: number
  /** Charges time spent on a worker thread to the client's quota. Absent if no quota applies. */
  readonly chargeTime?: (spentMs: number) => void
}

export interface HandlerOptions<Services, Request> {
  /**
   * True if the handler keeps no reference to the request's bytes after it has responded, so that
   * the buffer of the request frame (the size-prefixed bytes from the socket) can return to the
   * pool.
   */
  readonly canRecycleFrame?: boolean
  /**
   * Estimates the number of array elements in the response: see `response-sizes.ts`. The dispatcher
   * reserves memory for them before it lets the handler build a large response. The default is the
   * number of elements in the request. A request that appends records reserves memory only for its
   * frame.
   */
  readonly estimateResponseElements?: (
    services: Services,
    request: Request,
    apiVersion: number,
  ) => number
  /**
   * The maximum wait of a long poll, for APIs in which the client chooses that time. The listener
   * disconnects a client whose long poll holds memory that other requests are waiting for.
   */
  readonly longPollMaxWaitMs?: (request: Request) => number
  /**
   * True if identical concurrent requests may share one large response. The request must be
   * idempotent, and the response must not depend on the client id or the connection.
   */
  readonly coalescesIdenticalRequests?: boolean
}

/**
 * Handles one request, and returns the response, or null if there is none (acks=0). Report failures
 * as error codes in the response. Throw only if no response is possible, because that closes the
 * connection.
 */
type HandleFunction<Services, Request, Response> = (
  services: Services,
  request: Request,
  context: RequestContext,
) => HandlerResult<Response>

export type HandlerResult<Response> = Response | null | Promise<Response | null>

interface HandlerSpec<Services, Request, Response> extends HandlerOptions<Services, Request> {
  /** The API's authorization rule, usually built with the helpers in `authorization.ts`. */
  readonly authorize: AuthorizationRule<Request, Response>
  readonly handle: HandleFunction<Services, Request, Response>
}

/**
 * Serves one API. Dispatch, ApiVersions and metrics all use the lists of handlers, so an API
 * without a handler is not advertised. A handler that needs only {@link NodeServices} can be listed
 * for both brokers and controllers.
 */
export interface Handler<in Services extends NodeServices = Broker> extends HandlerOptions<
  Services,
  unknown
> {
  readonly api: Api
  /** Authorizes the request, and then handles it. */
  readonly handle: HandleFunction<Services, unknown, unknown>
}

export function defineHandler<Request, Response, Services extends NodeServices = Broker>(
  api: Api<Request, Response>,
  { authorize, handle, ...options }: HandlerSpec<Services, NoInfer<Request>, NoInfer<Response>>,
): Handler<Services> {
  const authorizeAndHandle: HandleFunction<Services, Request, Response> = (
    services,
    request,
    context,
  ) => {
    const { authorizer } = services
    if (!authorizer) return handle(services, request, context)
    const { session, apiVersion, clientId } = context
    const aclsLoaded = authorizer.pendingAclLoadFor(session.listenerName)
    if (aclsLoaded !== null) {
      return aclsLoaded.then(
        () => authorizeAndHandle(services, request, context) as Response | Promise<Response>,
      )
    }
    return authorize(request, {
      access: authorizer.accessOf(session, api.name),
      apiVersion,
      clientId,
      image: () => services.image(),
      runHandler: (allowed, topicAuthorizers) =>
        handle(
          services,
          allowed,
          topicAuthorizers ? { ...context, ...topicAuthorizers } : context,
        ) as Response,
      refuse: (refused, errorCode) => api.refuse(refused, errorCode, errorMessage(errorCode)),
    })
  }
  return { ...options, api, handle: authorizeAndHandle } as Handler<Services>
}
