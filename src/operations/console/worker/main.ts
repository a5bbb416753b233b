/** The entry of the console's worker thread. Every request comes through a route of `broker/http/routes.ts`, which has checked its access. */
import { nodeFetchJson, nodeIo } from '#foundation/io'
import { answerParent } from '#foundation/io/node/host'
import type { ThreadRequest, ThreadResponse } from '#foundation/io/node/host'
import type { ConsoleJob } from '#broker/http'
import type { WorkerSetup } from '../core/cluster.ts'
import { BadRequest, bind, parseJson, PartlyDone, validate } from '../core/endpoint.ts'
import type { AskGate } from '../core/gate-questions.ts'
import { filesQuery, readLogFiles } from '../views/segment-files.ts'
import { Clusters } from './clusters.ts'
import { parseSubscriptions, streamViews } from './live.ts'
import { changes, messageCalls, questions } from './routes.ts'

const TABLES = { ask: questions, messages: messageCalls, change: changes }
const STREAM_HEADERS = {
  'Content-Type': 'text/event-stream',
  'Cache-Control': 'no-cache',
  'Transfer-Encoding': 'chunked',
}

const clusters = new Clusters({
  ...nodeIo(),
  // No redirect may lead the console away from the addresses that it knows.
  fetchJson: (url, timeoutMs, method, _, headers) =>
    nodeFetchJson(url, timeoutMs, method, 'error', headers),
})

async function answer({ extra, body, signal, askParent }: ThreadRequest): Promise<ThreadResponse> {
  const { job, setup } = extra as { job: ConsoleJob; setup: WorkerSetup }
  if (job.kind === 'live') {
    const subscriptions = parseSubscriptions(job.views)
    return {
      status: 200,
      headers: STREAM_HEADERS,
      body: (write) =>
        clusters.use(setup, (cluster) => streamViews(cluster, subscriptions, write, signal)),
    }
  }
  if (job.kind === 'files') {
    const query = validate(filesQuery, parseJson(job.query))
    return json(200, await clusters.use(setup, (cluster) => readLogFiles(cluster, query)))
  }
  const run = bind(TABLES[job.kind], job.name, parseJson(body))
  const value = await clusters.use(setup, (cluster) =>
    cluster.withClient((client) => run({ cluster, client, signal, askGate: askParent as AskGate })),
  )
  return json(200, value)
}

function refuse(error: Error): ThreadResponse {
  const isRefusal =
    error instanceof BadRequest ||
    (error.name === 'LogError' && 'code' in error && error.code !== 'UNAVAILABLE') ||
    ['ArgumentError', 'KafkaError', 'OwnedError', 'QueueError'].includes(error.name)
  const part = error instanceof PartlyDone && { done: error.done }
  const offer = error.name === 'OwnedError' && { canForce: true }
  return json(isRefusal ? 400 : 502, { error: error.message, ...part, ...offer })
}

function json(status: number, value: unknown): ThreadResponse {
  return { status, headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(value) }
}

answerParent((request) => answer(request).catch(refuse))
