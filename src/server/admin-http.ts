/**
 * A node's HTTP routes: health checks, Prometheus metrics and JSON reports. The node loads this
 * module after the Kafka listeners are open, so it adds no start-up time.
 */
import { Hono } from 'hono'
import type { NodeEvent, NodeReport, ReplicaDurability } from '../client/http/index.ts'
import { nextTurn } from '../io/index.ts'
import type { Clock, Metrics } from '../io/index.ts'
import { seesTopic } from '../security/http/index.ts'
import type { Visitor } from '../security/http/index.ts'
import { metricsLines } from './metrics/metrics-text.ts'

export interface NodeHealth {
  /**
   * True when the node serves clients: metadata loaded, listeners open, not stopping, a log dir
   * works.
   */
  readonly isReady: boolean
  /** Why the node is not ready; null if it is. */
  readonly reason: string | null
}

/** The data behind the routes. */
export interface AdminSources {
  readonly clock: Clock
  readonly metrics: Metrics
  node(): NodeReport
  /** The local replicas of `topics`, or of all topics if null. Empty on a controller. */
  replicas(topics: ReadonlySet<string> | null): Iterable<ReplicaDurability>
  health(): NodeHealth
  /** Notable events with a number above `after`, as JSON values. */
  events(after: number): readonly Omit<NodeEvent, 'node'>[]
}

/** The HTTP application as a function from request to response; it opens nothing by itself. */
export function adminHttp(
  sources: AdminSources,
): (request: Request, visitor?: Visitor | null) => Response | Promise<Response> {
  const app = new Hono<{ Bindings: { visitor: Visitor | null } }>()
  app.get('/health/live', (context) => context.json({ status: 'live' }))
  app.get('/health/ready', (context) => {
    const { isReady, reason } = sources.health()
    return isReady
      ? context.json({ status: 'ready' })
      : context.json({ status: 'not ready', reason }, 503)
  })
  app.get('/metrics', async (context) => {
    context.header('Content-Type', 'text/plain; version=0.0.4; charset=utf-8')
    const chunks: Buffer[] = []
    for await (const chunk of inTurns(metricsLines(sources.metrics), sources.clock))
      chunks.push(chunk)
    return context.body(Buffer.concat(chunks))
  })
  app.get('/api/node', (context) => context.json(sources.node()))
  app.get('/api/durability', (context) => {
    const topics = context.req.queries('topic')
    const replicas = sources.replicas(topics === undefined ? null : new Set(topics))
    context.header('Content-Type', 'application/json')
    // The console asks for megabytes again and again. A stream also spreads the writing over turns.
    const chunks = inTurns(
      durabilityJson(sources.node(), replicas, context.env.visitor),
      sources.clock,
    )
    return context.body(ReadableStream.from(chunks))
  })
  app.get('/api/events', (context) => {
    const after = Number(context.req.query('after') ?? 0)
    if (!Number.isInteger(after)) {
      return context.json({ error: 'Cannot read after: wanted the number of an event' }, 400)
    }
    return context.json({
      events: sources.events(after).filter((event) => seesEvent(context.env.visitor, event)),
    })
  })
  app.notFound((context) =>
    context.json(
      {
        error:
          'Not found. Served are /health/live, /health/ready, /metrics, /api/node, /api/durability and /api/events',
      },
      404,
    ),
  )
  return (request, visitor = null) => app.fetch(request, { visitor })
}

/** These events name no topic and no group. */
const ABOUT_NODES = /^(broker|controller|quorum)\./

/** Other events may name anything in their text, so only those who administer the cluster see them. */
function seesEvent(visitor: Visitor | null, { event, fields }: Omit<NodeEvent, 'node'>): boolean {
  if (ABOUT_NODES.test(event)) return true
  const { partition } = fields
  if (typeof partition === 'string') return seesTopic(visitor, partition.replace(/-\d+$/, ''))
  return visitor?.access?.has('ALTER', 'CLUSTER') !== false
}

function* durabilityJson(
  { clusterId, nodeId }: NodeReport,
  replicas: Iterable<ReplicaDurability>,
  visitor: Visitor | null,
): Generator<string> {
  yield `${JSON.stringify({ clusterId, nodeId }).slice(0, -1)},"replicas":[`
  let separator = ''
  for (const replica of replicas) {
    if (!seesTopic(visitor, replica.topic)) continue
    yield separator + JSON.stringify(replica)
    separator = ','
  }
  yield ']}'
}

/** The longest time that an HTTP request may block the event loop. */
const TURN_MS = 2

/** Encodes the items into chunks, and lets the event loop run every {@link TURN_MS}. */
async function* inTurns(items: Iterable<string>, clock: Clock): AsyncGenerator<Buffer> {
  let text = ''
  let endMs = clock.monotonicMs() + TURN_MS
  for (const item of items) {
    text += item
    if (clock.monotonicMs() < endMs) continue
    yield Buffer.from(text)
    text = ''
    await nextTurn(clock)
    endMs = clock.monotonicMs() + TURN_MS
  }
  yield Buffer.from(text)
}
