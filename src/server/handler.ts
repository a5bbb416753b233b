import { present } from '../base/index.ts'
import { apis } from '../protocol/index.ts'
import type { Api } from '../protocol/index.ts'
import type { Session } from '../security/index.ts'
import type { Message } from '../wire/index.ts'
import type { AnswerMemory } from './connections/answer-memory.ts'
import type { Broker, NodeServices } from './services.ts'
import type { TurnSource } from './connections/turns.ts'
import type { Throttle } from './quotas/throttle.ts'

/** Where a request came from. */
export interface Origin {
  readonly session: Session
  /** Calls `handler` when the connection closes. Returns a function that removes the handler. */
  readonly onceGone: (handler: () => void) => () => void
  /** Lets a long request yield to the event loop; see Pace. */
  readonly turns: TurnSource
  /** Accounts for the response's large buffers. */
  readonly memory: AnswerMemory
  /** The delays that quotas impose on the connection. Null until a required login is done. */
  readonly throttle: Throttle | null
}

/** Returns 0 if the caller may go on with the topic, otherwise the error code. */
export type TopicGate = (name: string) => number

/** Set by the API's row in `authorization/`. Absent on a node without an authorizer. */
export interface TopicGates {
  /** For doing to a topic what the API does. Ask it before revealing whether the topic exists. */
  readonly useGate?: TopicGate
  /** For creating a missing topic. */
  readonly createGate?: TopicGate
}

/** What a handler may know of the request besides its body. */
export interface RequestContext extends Origin, TopicGates {
  readonly apiVersion: number
  /** Empty when the client gave none. */
  readonly clientId: string
  /** The most bytes that a quota lets a Fetch read. 0: answer it without partitions. */
  readonly quotaBytesMax?: number
}

/**
 * The answer of a request that takes several turns of the loop to start. The next request of the
 * connection waits for `started`, so that effects keep the order of the requests.
 */
export class Staged<Response> {
  readonly started: Promise<void>
  readonly response: Promise<Response | null>

  constructor(started: Promise<void>, response: Promise<Response | null>) {
    this.started = started
    this.response = response
  }
}

interface HandlerTraits {
  /** The next request of the same connection may start before this one is answered. */
  readonly overlaps?: boolean
  /**
   * Nothing refers to the request's bytes once it is answered: the memory of its frame may be used
   * again.
   */
  readonly keepsNoBytes?: boolean
  /** A small request can have a huge response, so the response is encoded in steps. */
  readonly answersAtLength?: boolean
}

/**
 * Answers one request; returns null if no response is due (acks=0). Report a refusal as an error
 * code in the response. Throw only if no response is possible: that closes the connection.
 */
type Answer<Services, Request, Response> = (
  services: Services,
  request: Request,
  context: RequestContext,
) => Response | null | Promise<Response | null> | Staged<Response>

interface HandlerSpec<Services, Request, Response> extends HandlerTraits {
  readonly handle: Answer<Services, Request, Response>
}

/**
 * Serves one API. Dispatch, ApiVersions and metrics all use the lists of handlers, so an API
 * without a handler is not advertised. A handler that needs only {@link NodeServices} can be listed
 * for both brokers and controllers.
 */
export interface Handler<in Services extends NodeServices = Broker> extends HandlerTraits {
  readonly api: Api
  readonly handle: Answer<Services, unknown, unknown>
}

/** Declares the handler of the API that `request` belongs to. */
export function defineHandler<Request, Response, Services extends NodeServices = Broker>(
  request: Message<Request, never>,
  _response: Message<unknown, Response>,
  spec: HandlerSpec<Services, Request, Response>,
): Handler<Services> {
  const key = present(request.key, `${request.name} has no API key`)
  const api = present(apis.get(key), `${request.name} is not in the table of APIs`)
  return { ...(spec as HandlerSpec<Services, unknown, unknown>), api }
}
