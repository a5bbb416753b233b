/** What a node tells and does about its own logs. The consoles of all nodes and the command line call these routes. */
import { Hono } from 'hono'
import type { MiddlewareHandler } from 'hono'
import { refusalOf, seesTopic } from '../../security/http/index.ts'
import type { Visitor } from '../../security/http/index.ts'
import { flushLogs, logEnds, logFacts, logSizes } from './logs.ts'
import type { LocalNode } from './logs.ts'
import { Stopwatch } from './stopwatch.ts'
import { TopicsVersion } from './topics-version.ts'

/** What the routes know besides the request. */
export interface Visited {
  Bindings: { readonly visitor: Visitor | null }
}

const mayDescribe: MiddlewareHandler<Visited> = async ({ req, env }, next) => {
  const reason = refusalOf(env.visitor, 'DESCRIBE', 'TOPIC', req.param('topic') ?? '')
  return reason === null
    ? next()
    : Response.json({ error: `Cannot show the log: ${reason}` }, { status: 403 })
}

export function localRoutes(
  node: () => LocalNode,
  mayChange: MiddlewareHandler<Visited>,
): Hono<Visited> {
  const app = new Hono<Visited>()
  const stopwatch = new Stopwatch()
  const topicsVersion = new TopicsVersion()
  app.get('/console/node/topics-version', () => Response.json(topicsVersion.of(node().image)))
  app.post('/api/flush', mayChange, async ({ req }) =>
    Response.json({ records: await flushLogs(node(), req.queries('topic') ?? null) }),
  )
  app.get('/console/node/sizes', async ({ req, env }) =>
    Response.json(
      await logSizes(
        node(),
        req.queries('topic')?.filter((topic) => seesTopic(env.visitor, topic)) ?? [],
      ),
    ),
  )
  app.get('/console/node/log/:topic/:partition{[0-9]+}', mayDescribe, async ({ req }) =>
    Response.json(await logFacts(node(), req.param('topic'), Number(req.param('partition')))),
  )
  app.post('/console/node/watch/:topic/:offset{[0-9]+}', mayChange, mayDescribe, ({ req }) => {
    const local = node()
    const { topic, offset } = req.param()
    stopwatch.start(local.clock, Number(offset), () => logEnds(local, topic, 0))
    return Response.json({})
  })
  app.get('/console/node/watch/:topic/:offset{[0-9]+}', mayDescribe, ({ req }) =>
    Response.json(stopwatch.sightingsOf(Number(req.param('offset')))),
  )
  return app
}
