import type { VisitorHandler } from '../http/index.ts'
import type { TurnSource } from '../io/index.ts'
import { errorMessage } from '../protocol/index.ts'
import type { Api } from '../protocol/index.ts'
import type { Session } from '../security/index.ts'
import type { ResponseMemory } from './admission/response-memory.ts'
import type { Caller } from './admission/admission.ts'
import type { RequestOrder } from './connections/slot.ts'
import type { UnsupportedLog } from './connections/unsupported-requests.ts'
import type { Broker, NodeServices } from './services.ts'
import type { Throttle } from './quotas/throttle.ts'
import type { RefusedWrites } from './refusals/refused-writes.ts'
import type { Rights, TopicGates } from './rights.ts'

/** Where a request came from. */
export interface Origin {
  readonly session: Session
  /** Calls `handler` when the connection closes. Returns a function that removes the handler. */
  readonly onceGone: (handler: () => void) => () => void
  /** Tells the connection who has sent the request. Throws WireError if it serves only nodes. */
  readonly identify: (caller: Caller) => void
  /** Lets a long request yield to the event loop; see Pace. */
  readonly turns: TurnSource
  /** Accounts for the response's large buffers. */
  readonly memory: ResponseMemory
  /** The delays that quotas impose on the connection. Null until a required login is done. */
  readonly throttle: Throttle | null
  /** Where to report a request that is refused because of its client's age. */
  readonly unsupported: UnsupportedLog
  /** The dispatcher reports refused writes there. A handler does so only if it sends no response. */
  readonly refusedWrites: RefusedWrites
  readonly order: RequestOrder
  /** The node's HTTP routes, if the connection acts for the user of a console. */
  readonly routes?: VisitorHandler | undefined
}

/** What a handler may know of the request besides its body. */
export interface RequestContext extends Origin, TopicGates {
  readonly apiVersion: number
  /** Empty when the client gave none. */
  readonly clientId: string
  /** The most bytes that a quota lets a Fetch read. 0: answer it without partitions. */
  readonly quotaBytesMax?: number
  /** Where there are quotas: counts time that the request has used on another thread. */
  readonly chargeTime?: (spentMs: number) => void
}

export interface HandlerTraits<Services, Request> {
  /**
   * Nothing refers to the request's bytes once it is answered: the memory of its frame may be used
   * again.
   */
  readonly keepsNoBytes?: boolean
  /**
   * Estimates how many elements the answer will have: see `answer-sizes.ts`. A long answer is built
   * only once it has a lease on that much memory. Without this, an answer counts as long as its
   * request. An append has only the lease of its frame.
   */
  readonly answerElements?: (services: Services, request: Request, apiVersion: number) => number
  /**
   * For how long the client lets the request wait, where it can choose that freely. A client that
   * keeps memory from others in this way is cut.
   */
  readonly pollMs?: (request: Request) => number
  /**
   * Equal requests for a long answer may share one. Serving the request twice must have no more
   * effect than serving it once, and the answer must not depend on the client id or the connection.
   */
  readonly sharesAnswers?: boolean
}

/**
 * Answers one request; returns null if no response is due (acks=0). Report a refusal as an error
 * code in the response. Throw only if no response is possible: that closes the connection.
 */
type Answer<Services, Request, Response> = (
  services: Services,
  request: Request,
  context: RequestContext,
) => Handled<Response>

export type Handled<Response> = Response | null | Promise<Response | null>

interface HandlerSpec<Services, Request, Response> extends HandlerTraits<Services, Request> {
  /** Who may ask for what. `rights.ts` has the kinds of rules. */
  readonly rights: Rights<Request, Response>
  readonly handle: Answer<Services, Request, Response>
}

/**
 * Serves one API. Dispatch, ApiVersions and metrics all use the lists of handlers, so an API
 * without a handler is not advertised. A handler that needs only {@link NodeServices} can be listed
 * for both brokers and controllers.
 */
export interface Handler<in Services extends NodeServices = Broker> extends HandlerTraits<
  Services,
  unknown
> {
  readonly api: Api
  /** Checks the caller's rights first. */
  readonly handle: Answer<Services, unknown, unknown>
}

export function defineHandler<Request, Response, Services extends NodeServices = Broker>(
  api: Api<Request, Response>,
  { rights, handle, ...traits }: HandlerSpec<Services, NoInfer<Request>, NoInfer<Response>>,
): Handler<Services> {
  const guarded: Answer<Services, Request, Response> = (services, request, context) => {
    const { authorizer } = services
    if (!authorizer) return handle(services, request, context)
    const { session, apiVersion, clientId } = context
    const pending = authorizer.pendingFor(session.listenerName)
    if (pending !== null) {
      return pending.then(() => guarded(services, request, context) as Response | Promise<Response>)
    }
    return rights(request, {
      access: authorizer.accessOf(session, api.name),
      apiVersion,
      clientId,
      image: () => services.image(),
      serve: (allowed, gates) =>
        handle(services, allowed, gates ? { ...context, ...gates } : context) as Response,
      refuse: (refused, errorCode) => api.refuse(refused, errorCode, errorMessage(errorCode)),
    })
  }
  return { ...traits, api, handle: guarded } as Handler<Services>
}
