/**
 * Serves HttpCall, with which a web console calls a broker's HTTP routes through its Kafka port.
 * Allows only GET and POST, under `/api/` and `/console/node/`.
 */
import { WireError } from '#kafka/codec'
import type { HttpCaller, AuthenticatedHttpHandler } from './access.ts'

const ORIGIN = 'http://localhost'
/** The routes that tell about one node. None of them streams without end. */
const NODE_ROUTES = /^\/(api|console\/node)\//

/** Rejects with WireError for any other route. */
export async function callNodeRoute(
  routes: AuthenticatedHttpHandler,
  { method, path }: { readonly method: string; readonly path: string },
  visitor: HttpCaller,
): Promise<Response> {
  const url = new URL(`${ORIGIN}/${path.slice(1)}`)
  if (!NODE_ROUTES.test(url.pathname) || (method !== 'GET' && method !== 'POST')) {
    throw new WireError(
      'Cannot serve an HTTP call: wanted GET or POST, and a route about this node',
    )
  }
  const headers = { Origin: ORIGIN, 'Content-Type': 'application/json' }
  return routes(new Request(url, { method, headers }), visitor)
}
