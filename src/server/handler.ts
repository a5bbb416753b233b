import type { VisitorHandler } from '../http/index.ts'
import type { TurnSource } from '../io/index.ts'
import { errorMessage } from '../protocol/index.ts'
import type { Api } from '../protocol/index.ts'
import type { Session } from '../security/index.ts'
import type { ResponseMemory } from './admission/response-memory.ts'
import type { CallerKind } from './admission/admission.ts'
import type { RequestOrder } from './connections/in-flight-request.ts'
import type { UnsupportedRequestLog } from './connections/unsupported-requests.ts'
import type { Broker, NodeServices } from './services.ts'
import type { Throttle } from './quotas/throttle.ts'
import type { RefusedWrites } from './refusals/refused-writes.ts'
import type { AuthorizationRule, TopicAuthorizers } from './authorization.ts'

/** The connection on which a request arrived, as handlers see it. */
export interface RequestOrigin {
  readonly session: Session
  /** Calls `handler` when the connection closes. Returns a function that removes the handler. */
  readonly onDisconnect: (handler: () => void) => () => void
  /** Tells the connection who has sent the request. Throws WireError if it serves only nodes. */
  readonly identifyCaller: (caller: CallerKind) => void
  /** Lets a long request yield to the event loop; see Yielder. */
  readonly turns: TurnSource
  /** Accounts for the response's large buffers. */
  readonly memory: ResponseMemory
  /** The delays that quotas impose on the connection. Null until a required login is done. */
  readonly throttle: Throttle | null
  /** Logs requests that are rejected because the client is too old or too new. */
  readonly unsupportedLog: UnsupportedRequestLog
  /** The dispatcher reports refused writes there. A handler does so only if it sends no response. */
  readonly refusedWrites: RefusedWrites
  readonly order: RequestOrder
  /** The node's HTTP routes, if the connection acts for the user of a console. */
  readonly routes?: VisitorHandler | undefined
}

/** What a handler may know of the request besides its body. */
export interface RequestContext extends RequestOrigin, TopicAuthorizers {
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
   * the frame's buffer can return to the pool.
   */
  readonly canRecycleFrame?: boolean
  /**
   * Estimates how many elements the response will have: see `response-sizes.ts`. The dispatcher
   * reserves that much memory before it lets the handler build a large response. By default it
   * assumes as many elements as the request has. An append reserves memory only for its frame.
   */
  readonly estimateResponseElements?: (
    services: Services,
    request: Request,
    apiVersion: number,
  ) => number
  /**
   * How long the request may wait, for APIs in which the client chooses that time. The listener
   * disconnects a client whose long poll holds memory that others are waiting for.
   */
  readonly longPollMaxWaitMs?: (request: Request) => number
  /**
   * True if identical concurrent requests may share one large response. The request must be
   * idempotent, and the response must not depend on the client id or the connection.
   */
  readonly sharesResponses?: boolean
}

/**
 * Answers one request; returns null if no response is due (acks=0). Report a refusal as an error
 * code in the response. Throw only if no response is possible: that closes the connection.
 */
type HandleFunction<Services, Request, Response> = (
  services: Services,
  request: Request,
  context: RequestContext,
) => HandlerResult<Response>

export type HandlerResult<Response> = Response | null | Promise<Response | null>

interface HandlerSpec<Services, Request, Response> extends HandlerOptions<Services, Request> {
  /** The API's authorization rule. `authorization.ts` has the kinds of rules. */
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
    const aclsLoaded = authorizer.pendingFor(session.listenerName)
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
      serve: (allowed, topicAuthorizers) =>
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
