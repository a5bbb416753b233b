/** The entry of the console's worker thread. Every request comes through a route of `http/routes.ts`, which has checked its access. */
import { Hono } from 'hono'
import { streamSSE } from 'hono/streaming'
import { nodeFetchJson, nodeIo } from '../../io/index.ts'
import { answerParent } from '../../io/node/host/index.ts'
import { filesQuery, readLogFiles } from '../views/segment-files.ts'
import type { WorkerSetup } from '../core/cluster.ts'
import { BadRequest, bind, parseJson, PartlyDone, validate } from '../core/endpoint.ts'
import { Clusters } from './clusters.ts'
import { parseSubscriptions, streamViews } from './live.ts'
import { changes, messageCalls, questions } from './routes.ts'

const clusters = new Clusters({ ...nodeIo(), fetchJson: nodeFetchJson })
const app = new Hono<{ Bindings: WorkerSetup }>()

app.get('/console/live', (context) => {
  const subscriptions = parseSubscriptions(context.req.query('views') ?? '')
  // Nobody would read or cancel the stream of a HEAD request.
  if (context.req.method === 'HEAD') return context.body(null)
  return streamSSE(context, (stream) =>
    clusters.use(context.env, (cluster) => streamViews(cluster, subscriptions, stream)),
  )
})

app.get('/console/node/files', async ({ req, env }) => {
  const query = validate(filesQuery, parseJson(req.query('query') ?? ''))
  return Response.json(await clusters.use(env, (cluster) => readLogFiles(cluster, query)))
})

const tables = { ask: questions, messages: messageCalls, change: changes }
for (const [kind, table] of Object.entries(tables)) {
  app.post(`/console/${kind}/:name`, async ({ req, env }) => {
    const run = bind(table, req.param('name'), parseJson(await req.text()))
    const { signal } = req.raw
    return Response.json(
      await clusters.use(env, (cluster) =>
        cluster.withClient((client) => run({ cluster, client, signal })),
      ),
    )
  })
}

app.onError((error) => {
  const isRefusal =
    error instanceof BadRequest || ['ArgumentError', 'KafkaError'].includes(error.name)
  const part = error instanceof PartlyDone && { done: error.done }
  return Response.json({ error: error.message, ...part }, { status: isRefusal ? 400 : 502 })
})

answerParent((request, setup) => app.fetch(request, setup as WorkerSetup))
