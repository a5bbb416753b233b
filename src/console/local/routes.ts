/** What a node tells and does about its own logs. The consoles of all nodes and the command line call these routes. */
import { Hono } from 'hono'
import type { MiddlewareHandler } from 'hono'
import { flushLogs, logEnds, logFacts, logSizes } from './logs.ts'
import type { LocalNode } from './logs.ts'
import { Stopwatch } from './stopwatch.ts'
import { TopicsVersion } from './topics-version.ts'

export function localRoutes(node: () => LocalNode, mayChange: MiddlewareHandler): Hono {
  const app = new Hono()
  const stopwatch = new Stopwatch()
  const topicsVersion = new TopicsVersion()
  app.get('/console/node/topics-version', () => Response.json(topicsVersion.of(node().image)))
  app.post('/api/flush', mayChange, async ({ req }) =>
    Response.json({ records: await flushLogs(node(), req.queries('topic') ?? null) }),
  )
  app.get('/console/node/sizes', async ({ req }) =>
    Response.json(await logSizes(node(), req.queries('topic') ?? [])),
  )
  app.get('/console/node/log/:topic/:partition{[0-9]+}', async ({ req }) =>
    Response.json(await logFacts(node(), req.param('topic'), Number(req.param('partition')))),
  )
  app.post('/console/node/watch/:topic/:offset{[0-9]+}', mayChange, ({ req }) => {
    const local = node()
    const { topic, offset } = req.param()
    stopwatch.start(local.clock, Number(offset), () => logEnds(local, topic, 0))
    return Response.json({})
  })
  app.get('/console/node/watch/:topic/:offset{[0-9]+}', ({ req }) =>
    Response.json(stopwatch.sightingsOf(Number(req.param('offset')))),
  )
  return app
}
