/** The console's routes on the broker's thread. They check access and hand all heavy work to the worker thread. */
import { Hono } from 'hono'
import type { MiddlewareHandler } from 'hono'
import type { Address } from '../../client/index.ts'
import type { HttpHandler, Telemetry } from '../../io/index.ts'
import { HandlerThread } from '../../io/node/host/index.ts'
import type { Done } from '../contract/index.ts'
import type { LocalNode } from '../local/logs.ts'
import { localRoutes } from '../local/routes.ts'
import type { WorkerSetup } from '../core/cluster.ts'
import { whyForeign, whyNoChanges, whyNoMessages } from './access.ts'
import type { AccessRules } from './access.ts'
import { PageFiles } from './page-files.ts'
import { WORKER_ENTRY } from './places.ts'

/** What the console needs from the node that serves it. */
export interface ConsoleHost {
  readonly rules: AccessRules
  readonly telemetry: Telemetry
  readonly http: Address
  readonly registryUrl: string | null
  /** This node as a broker, or the reason why it does not serve as one. */
  broker(): (LocalNode & { readonly nodeId: number; readonly kafka: readonly Address[] }) | string
}

export interface ConsoleGate {
  readonly fetch: HttpHandler
  close(): Promise<void>
}

export function openGate(host: ConsoleHost): ConsoleGate {
  const { rules, telemetry } = host
  const page = new PageFiles()
  const worker = new HandlerThread(WORKER_ENTRY, () => setupOf(host))
  const mayChange = refuse('change anything', () => whyNoChanges(rules))
  const mayReadMessages = refuse('show messages', () => whyNoMessages(rules))
  const app = new Hono()
  app.use(async (context, next) => {
    if (rules.access === 'off') return context.json({ error: 'console.access is off' }, 404)
    await next()
    return context.header('X-Content-Type-Options', 'nosniff')
  })
  app.use(refuse('serve the console', (request) => whyForeign(rules, request)))
  app.get('/', ({ req }) => {
    // The thread starts while the browser loads the page.
    if (typeof host.broker() !== 'string') worker.start()
    return page.serve('index.html', req.raw)
  })
  app.get('/console/page/:name', ({ req }) => page.serve(req.param('name'), req.raw))
  app.route(
    '/',
    localRoutes(() => brokerOf(host), mayChange),
  )
  app.get('/console/live', ({ req }) => worker.fetch(req.raw))
  app.get('/console/node/files', ({ req }) => worker.fetch(req.raw))
  app.post('/console/ask/:name', ({ req }) => worker.fetch(req.raw))
  app.post('/console/messages/:name', mayReadMessages, ({ req }) => worker.fetch(req.raw))
  app.post('/console/change/:name', mayChange, async (context) => {
    const response = await worker.fetch(context.req.raw)
    if (!response.ok) return response
    const result = (await response.json()) as Done
    telemetry.log('info', 'console.change', result.done)
    return context.json(result)
  })
  app.notFound((context) => context.json({ error: 'Not found. The console is at /' }, 404))
  app.onError((error, context) => context.json({ error: error.message }, 503))
  return { fetch: (request) => app.fetch(request), close: () => worker.close() }
}

function refuse(action: string, why: (request: Request) => string | null): MiddlewareHandler {
  return async (context, next) => {
    const reason = why(context.req.raw)
    return reason === null ? next() : context.json({ error: `Cannot ${action}: ${reason}` }, 403)
  }
}

function brokerOf(host: ConsoleHost): Exclude<ReturnType<ConsoleHost['broker']>, string> {
  const broker = host.broker()
  if (typeof broker === 'string') throw new Error(`Cannot show the cluster: ${broker}`)
  return broker
}

function setupOf(host: ConsoleHost): WorkerSetup {
  const { rules, registryUrl } = host
  const { nodeId, kafka } = brokerOf(host)
  const session = {
    nodeId,
    noChanges: whyNoChanges(rules),
    noMessages: whyNoMessages(rules),
    hasRegistry: registryUrl !== null,
  }
  return { session, registryUrl, kafka, http: host.http }
}
