/** Serves the requests that a web console sends for its user; see security/http/delegation.ts. */
import { encodeResponse, RequestHeader } from '../../protocol/index.ts'
import {
  HttpCallRequest,
  HttpCallResponse,
  refusalOf,
  unwrap,
  visitorOf,
} from '../../security/http/index.ts'
import type { Visitor, VisitorHandler } from '../../security/http/index.ts'
import type { Session } from '../../security/index.ts'
import { isSameSecret } from '../../security/sasl/index.ts'
import { Reader, WireError } from '../../wire/index.ts'
import type { Dispatch } from '../connections/dispatch.ts'
import type { NodeServices } from '../services.ts'

const ORIGIN = 'http://localhost'
/** The routes that tell about one node. None of them streams without end. */
const NODE_ROUTES = /^\/(api|console\/node)\//

export interface DelegationOptions {
  readonly authorizer: NodeServices['authorizer']
  readonly interBrokerName: string
  readonly routes: VisitorHandler
  /** For a private port: every request must bring this secret. */
  readonly secret?: string
}

/** Closes the connection of a client that names a user and may not. */
export function withDelegation(next: Dispatch, options: DelegationOptions): Dispatch {
  const { authorizer, interBrokerName, routes, secret } = options
  // Naming a user gives that user's rights, so only somebody who has all rights may do it.
  const isNode = (session: Session): boolean =>
    session.listenerName === interBrokerName && (authorizer?.isSuperUser(session.principal) ?? true)
  return {
    start(frame, origin) {
      const delegated = unwrap(frame)
      if (delegated === null && secret === undefined) return next.start(frame, origin)
      const mayVouch =
        secret === undefined
          ? isNode(origin.session)
          : isSameSecret(delegated?.secret ?? '', secret)
      if (delegated === null || !mayVouch) {
        throw new WireError('Cannot serve a request for another user: only nodes may send one')
      }
      const { principal, clientHost, request } = delegated
      // Without an authorizer any client passes for a node, and could spend another user's quota.
      const isBelieved = authorizer !== null || secret !== undefined
      const session: Session = isBelieved
        ? { ...origin.session, principal, clientHost, proof: 'envelope' }
        : origin.session
      if (new Reader(request).int16() !== HttpCallRequest.key)
        return next.start(request, { ...origin, session })
      return {
        overlaps: false,
        response: callRoute(routes, request, visitorOf(session, authorizer)),
      }
    },
  }
}

async function callRoute(
  routes: VisitorHandler,
  frame: Buffer,
  visitor: Visitor,
): Promise<Buffer[]> {
  const reader = new Reader(frame)
  const { correlationId } = RequestHeader.decode(reader, 1)
  const { method, path } = HttpCallRequest.decode(reader, 0)
  const url = new URL(`${ORIGIN}/${path.slice(1)}`)
  if (!NODE_ROUTES.test(url.pathname) || (method !== 'GET' && method !== 'POST')) {
    throw new WireError(
      'Cannot serve an HTTP call: wanted GET or POST, and a route about this node',
    )
  }
  const error = refusalOf(visitor, 'DESCRIBE', 'CLUSTER')
  const headers = { Origin: ORIGIN, 'Content-Type': 'application/json' }
  const response =
    error === null
      ? await routes(new Request(url, { method, headers }), visitor)
      : Response.json({ error }, { status: 403 })
  const body = Buffer.from(await response.arrayBuffer())
  return encodeResponse(HttpCallResponse, 0, correlationId, { status: response.status, body })
}
