/**
 * Finds the route of a request that has passed `guard.ts`, checks that the caller may use the route
 * (its `who`), and calls the route.
 */
import { Hono } from 'hono'
import { isConsolePath, refusalOf, whyForeign, whyNoChanges, whyNoMessages } from './access.ts'
import type { HttpCaller, AuthenticatedHttpHandler } from './access.ts'
import { InSyncLatch } from './in-sync.ts'
import { errorResponse } from './route.ts'
import type { Call, ServedNode, Who } from './route.ts'
import { ROUTES } from './routes.ts'
import { Stopwatch } from './stopwatch.ts'
import { TopicsVersion } from './topics-version.ts'

interface Visited {
  Bindings: { readonly visitor: HttpCaller | null }
}

export function routerOf(node: ServedNode): AuthenticatedHttpHandler {
  const [plain, strict] = [plainApp(), strictApp(node)]
  const lasting = {
    node,
    inSync: new InSyncLatch(),
    stopwatch: new Stopwatch(),
    topicsVersion: new TopicsVersion(),
  }
  // Hono decodes a path before it matches it, and the guard does not. With a single router,
  // `/%63onsole/…` would reach the console without the console's login.
  const appOf = (path: string): Hono<Visited> => (isStrict(path) ? strict : plain)
  for (const route of ROUTES) {
    appOf(route.path).on(route.method, route.path, async ({ req, env }) => {
      const call: Call<string> = {
        ...lasting,
        request: req.raw,
        visitor: env.visitor,
        param: (name) => req.param(name) ?? '',
        query: (name) => req.queries(name) ?? null,
      }
      for (const who of route.who) {
        const refusal = whyNot(who, call)
        if (refusal !== null) return errorResponse(403, refusal)
      }
      const answer = await route.answer(call)
      return answer instanceof Response ? answer : Response.json(answer)
    })
  }
  return (request, visitor) => appOf(new URL(request.url).pathname).fetch(request, { visitor })
}

/** The console and all routes that change something obey `console.access`, and refuse other web sites. */
function isStrict(path: string): boolean {
  return isConsolePath(path) || ROUTES.some((it) => it.method === 'POST' && it.path === path)
}

function plainApp(): Hono<Visited> {
  const paths = ROUTES.map(({ path }) => path).filter((path) => !isStrict(path))
  const served = `${paths.slice(0, -1).join(', ')} and ${paths.at(-1)}`
  return new Hono<Visited>().notFound(() => errorResponse(404, `Not found. Served are ${served}`))
}

function strictApp(node: ServedNode): Hono<Visited> {
  const app = new Hono<Visited>()
  app.use(async (context, next) => {
    if (node.rules.access === 'off') return errorResponse(404, 'console.access is off')
    await next()
    return context.header('X-Content-Type-Options', 'nosniff')
  })
  app.use(async ({ req }, next) => {
    const reason = whyForeign(node.rules, req.raw) ?? (await node.console()).whyNoFiles
    return reason === null ? next() : errorResponse(403, `Cannot serve the console: ${reason}`)
  })
  app.notFound(() => errorResponse(404, 'Not found. The console is at /'))
  app.onError((error) => errorResponse(503, error.message))
  return app
}

/** Null if the caller meets the condition. */
function whyNot(who: Who, { node: { rules }, visitor, param }: Call<never>): string | null {
  switch (who) {
    case 'anybody':
    case 'reader':
    case 'login':
    case 'client':
      return null
    case 'topic':
      return cannot('show the log', refusalOf(visitor, 'DESCRIBE', 'TOPIC', param('topic')))
    case 'messages':
      return cannot('show messages', whyNoMessages(rules, visitor))
    case 'changes':
      return cannot('change anything', whyNoChanges(rules, visitor))
    case 'alter':
      return cannot(
        'change anything',
        whyNoChanges(rules, visitor) ?? refusalOf(visitor, 'ALTER', 'CLUSTER'),
      )
  }
}

function cannot(action: string, reason: string | null): string | null {
  return reason === null ? null : `Cannot ${action}: ${reason}`
}
