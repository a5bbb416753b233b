/**
 * Every route of a node: who may call it, and what it answers. The first entry that matches wins.
 * The routers, the guard and docs/reference/http.md all follow from this list.
 */
import type { Clock } from '#foundation/io'
import type { BackupReport, NodeEvent, NodeReport } from '#kafka/http-reports'
import { refusalOf, seesTopic } from './access.ts'
import { backupReport } from './backup-route.ts'
import { flushLogs, logCopies, logEnds, logFacts, logSizes } from './local-logs.ts'
import type { LogFacts, LogSize } from './local-logs.ts'
import { scrape } from './metrics-text.ts'
import {
  durabilityJson,
  inTurns,
  listJson,
  nodeReport,
  objectJson,
  seesEvent,
  shareGroupJson,
} from './reporting.ts'
import { asBroker, errorResponse, get, post } from './route.ts'
import type { Call, ConsoleJob, Route, ServedNode } from './route.ts'
import type { Sightings } from './stopwatch.ts'
import { topicLayoutsJson } from './topic-layouts.ts'

const SOME_TOPICS = { topic: 'only this topic; may be repeated' }

export const ROUTES: readonly Route[] = [
  get('/health/live', {
    who: ['anybody'],
    doc: '200 with `{"status":"live"}`, also while the node waits for its peers.',
    answer: () => ({ status: 'live' }),
  }),
  get('/health/ready', {
    who: ['anybody'],
    doc: '200 with `{"status":"ready"}` while the node serves. 503 with `{"status":"not ready","reason":"…"}` while it starts or stops, when all its log directories have failed, or while it lacks the keys of its identity provider.',
    answer({ node }) {
      const reason = node.whyNotReady()
      if (reason === null) return { status: 'ready' }
      return Response.json({ status: 'not ready', reason }, { status: 503 })
    },
  }),
  get('/health/in-sync', {
    who: ['anybody'],
    doc: '200 with `{"status":"in sync"}` once this start has [caught up](../operations/cluster.md#rolling-restart), and from then on for as long as the node is ready. Otherwise 503 with `{"status":"not in sync","reason":"…"}`.',
    answer({ node, inSync }) {
      const reason = inSync.whyNot(node)
      if (reason === null) return { status: 'in sync' }
      return Response.json({ status: 'not in sync', reason }, { status: 503 })
    },
  }),
  get('/metrics', {
    who: ['reader'],
    doc: "The [metrics](metrics.md), in Prometheus's text format 0.0.4.",
    answer({ node }) {
      const headers = { 'Content-Type': 'text/plain; version=0.0.4; charset=utf-8' }
      return new Response(ReadableStream.from(scrape(node.metrics, node.clock)), { headers })
    },
  }),
  get('/api/node', {
    who: ['reader'],
    doc: "The node's identity, runtime, log directories, certificates and refused writes, as a `NodeReport`.",
    answer: ({ node, visitor }): NodeReport => nodeReport(node, visitor),
  }),
  get('/api/durability', {
    who: ['reader'],
    query: {
      ...SOME_TOPICS,
      brief:
        '`true` gives each replica as a list: `[topic, partition, leaderEpoch, logStart, highWatermark, logEnd, durableEnd, flushBeforeAck, leader]`',
    },
    doc: "A `DurabilityReport`, with this node's replicas of the topics that the caller may describe.",
    answer: ({ node, query, visitor }) =>
      streamJson(
        node,
        durabilityJson(node, query('topic'), visitor, query('brief')?.[0] === 'true'),
      ),
  }),
  get('/api/share-group', {
    who: ['reader'],
    query: { group: "the share group's id; 400 without it" },
    doc: 'A `ShareGroupReport`, with the partitions that this node leads, that members have fetched lately, and whose topics the caller may describe. 403 without DESCRIBE on the group.',
    answer({ node, query, visitor }) {
      const [group, ...others] = query('group') ?? []
      if (!group || others.length > 0)
        return errorResponse(400, 'Cannot read group: wanted the id of one share group')
      const refusal = refusalOf(visitor, 'DESCRIBE', 'GROUP', group)
      if (refusal !== null) return errorResponse(403, `Cannot serve the request: ${refusal}`)
      return streamJson(node, shareGroupJson(node, group, visitor))
    },
  }),
  get('/api/backup', {
    who: ['reader'],
    query: { ends: '`true` adds where each partition ends in the newest point' },
    doc: 'A `BackupReport`. Only the broker that archives knows how the backup stands, and the other nodes name it. Topics that the caller may not describe are left out.',
    answer: ({ node, query, visitor }): Promise<BackupReport> =>
      backupReport(node, visitor, query('ends')?.[0] === 'true'),
  }),
  get('/api/events', {
    who: ['reader'],
    usesLogin: true,
    query: {
      after: 'only events with a higher `number`; 400 if it is no integer',
      login: '`true` gives 401 instead of a list without the changes',
    },
    doc: "`{events}`: the node's recent [notable events](log-events.md), oldest first, each as a `NodeEvent`. The caller's permissions filter the list. With an authorizer, [changes](../operations/logs.md#who-changed-what) and refused topics need a login on loopback too, and without one the answer has `changesHidden: true`.",
    answer({ node, query, visitor }): { events: NodeEvent[]; changesHidden?: true } | Response {
      const after = Number(query('after')?.[0] ?? 0)
      if (!Number.isInteger(after))
        return errorResponse(400, 'Cannot read after: wanted the number of an event')
      if (visitor?.login === 'missing' && query('login')?.[0] === 'true') {
        const error = 'Cannot show changes: log in as a user with DESCRIBE on the cluster'
        return errorResponse(401, error, { 'WWW-Authenticate': 'Basic realm="Highwater"' })
      }
      const events = node.events(after).filter((event) => seesEvent(visitor, event))
      return { events, ...(visitor?.login === 'missing' && { changesHidden: true }) }
    },
  }),
  post('/api/flush', {
    who: ['alter'],
    query: SOME_TOPICS,
    doc: "Flushes this broker's logs, and then answers `{records}`: how many were not on disk before. It needs the headers `Content-Type: application/json` and `Origin`, as in `curl -X POST -H 'Content-Type: application/json' -H 'Origin: http://127.0.0.1:9644' http://127.0.0.1:9644/api/flush`. `highwater cluster flush` calls it on every broker.",
    answer: async ({ node, query }): Promise<{ records: number }> => ({
      records: await flushLogs(asBroker(node), query('topic')),
    }),
  }),

  // The console's page, and its views and calls. `operations/console/contract` has the types of those.
  get('/', {
    who: ['reader'],
    doc: "The console's page.",
    async answer({ node, request }) {
      const web = await node.console()
      if (node.whyNoBroker() === null) web.warmUp()
      return web.pageFile('index.html', request)
    },
  }),
  get('/console/page/:name', {
    who: ['reader'],
    doc: 'A script, style sheet or other file of the page.',
    answer: async ({ node, param, request }) =>
      (await node.console()).pageFile(param('name'), request),
  }),
  get('/console/login', {
    who: ['login'],
    doc: 'On a secured node, 401 until the browser sends a login. Then a redirect to the page.',
    answer: () => new Response(null, { status: 302, headers: { Location: '../' } }),
  }),
  get('/console/live', {
    who: ['client'],
    query: { views: 'a JSON list of up to 10 pairs `[name, query]`' },
    doc: 'Server-sent events `{index, value}` or `{index, error}`: each view at once, and again when it changes.',
    async answer(call) {
      const { clock } = asBroker(call.node)
      const check = call.visitor?.isStillAdmitted
      const response = await ask(call, { kind: 'live', views: call.query('views')?.[0] ?? '' })
      return check ? whileAdmitted(response, check, clock) : response
    },
  }),
  post('/console/ask/:name', {
    who: ['client'],
    doc: 'The answer to a question.',
    answer: (call) => ask(call, { kind: 'ask', name: call.param('name') }),
  }),
  post('/console/messages/:name', {
    who: ['messages', 'client'],
    doc: "Records, or a schema registry's subjects and schemas.",
    answer: (call) => ask(call, { kind: 'messages', name: call.param('name') }),
  }),
  post('/console/change/flush', {
    who: ['alter'],
    doc: 'Calls `/api/flush` on the brokers, and answers like any other change.',
    answer: (call) => ask(call, { kind: 'change', name: 'flush' }),
  }),
  post('/console/change/:name', {
    who: ['changes', 'client'],
    doc: '`{done}`: a sentence about the change, which the node also logs.',
    answer: (call) => ask(call, { kind: 'change', name: call.param('name') }),
  }),

  // What the consoles of the cluster ask this node about itself.
  get('/console/node/topics-version', {
    who: ['reader'],
    doc: 'A number that changes when a topic, a partition, a setting or an ACL does.',
    answer: ({ node, topicsVersion }): number => topicsVersion.of(asBroker(node).image()),
  }),
  get('/console/node/topics', {
    who: ['reader'],
    doc: 'Leaders and replicas of the topics that the caller may describe, and which topics have the same settings.',
    answer: ({ node, visitor }) =>
      streamJson(node, topicLayoutsJson(asBroker(node).image(), visitor)),
  }),
  get('/console/node/sizes', {
    who: ['reader'],
    query: { topic: 'may be repeated' },
    doc: "Size, start and end of this node's logs of those topics that the caller may describe.",
    answer: ({ node, query, visitor }): Promise<LogSize[]> =>
      logSizes(asBroker(node), query('topic') ?? [], (it) => seesTopic(visitor, it)),
  }),
  get('/console/node/sizes/all', {
    who: ['reader'],
    doc: 'The same for all topics that the caller may describe.',
    async answer({ node, visitor }) {
      const sizes = await logSizes(asBroker(node), null, (it) => seesTopic(visitor, it))
      return streamJson(node, listJson(sizes))
    },
  }),
  get('/console/node/copies', {
    who: ['reader'],
    doc: "Directory and size of this node's logs, in the topics that the caller may describe. It opens none.",
    async answer({ node, visitor }) {
      const copies = await logCopies(asBroker(node), (topic) => seesTopic(visitor, topic))
      return streamJson(node, listJson(copies))
    },
  }),
  get('/console/node/history/traffic', {
    who: ['reader'],
    query: { topic: 'only this topic; 403 without DESCRIBE on it' },
    doc: 'Records and bytes of the last hour, added up over the topics that the caller may describe.',
    async answer({ node, query, visitor }) {
      const topic = query('topic')?.[0] ?? null
      const refusal = topic === null ? null : refusalOf(visitor, 'DESCRIBE', 'TOPIC', topic)
      if (refusal !== null) return errorResponse(403, `Cannot serve the request: ${refusal}`)
      return (await asBroker(node).history()).traffic(topic, (it) => seesTopic(visitor, it))
    },
  }),
  get('/console/node/history/commits', {
    who: ['reader'],
    query: { group: "the group's id; 403 without DESCRIBE on it" },
    doc: "A group's committed offsets of the last hour, while this node was its coordinator, in the topics that the caller may describe.",
    async answer({ node, query, visitor }) {
      const group = query('group')?.[0] ?? ''
      const refusal = refusalOf(visitor, 'DESCRIBE', 'GROUP', group)
      if (refusal !== null) return errorResponse(403, `Cannot serve the request: ${refusal}`)
      return (await asBroker(node).history()).committedOffsetHistory(group, (it) =>
        seesTopic(visitor, it),
      )
    },
  }),
  get('/console/node/history/ends', {
    who: ['reader'],
    query: { topic: 'may be repeated' },
    doc: 'The high watermarks of the last hour, while this node was the leader, in those topics that the caller may describe.',
    async answer({ node, query, visitor }) {
      const topics = [...new Set(query('topic'))].filter((it) => seesTopic(visitor, it))
      const { partitions, ...rest } = await (
        await asBroker(node).history()
      ).highWatermarkHistory(topics)
      return streamJson(node, objectJson(rest, 'partitions', partitions))
    },
  }),
  get('/console/node/log/:topic/:partition{[0-9]+}', {
    who: ['topic'],
    doc: 'Directory, ends, damage and leader epochs of one log; `null` if the node has none.',
    answer: ({ node, param }): Promise<LogFacts | null> =>
      logFacts(asBroker(node), param('topic'), Number(param('partition'))),
  }),
  get('/console/node/files', {
    who: ['client'],
    query: { query: 'JSON with `topic`, `partition`, `segment`, `limit` and optionally `order`' },
    doc: 'The segment files of one log, and the batches of one segment. It calls the route above, so it needs DESCRIBE on the topic.',
    answer: (call) => ask(call, { kind: 'files', query: call.query('query')?.[0] ?? '' }),
  }),
  post('/console/node/watch/:topic/:offset{[0-9]+}', {
    who: ['alter', 'topic'],
    doc: 'Starts to time a record of partition 0, for the walk.',
    answer({ node, param, stopwatch }) {
      const [topic, offset] = [param('topic'), Number(param('offset'))]
      stopwatch.start(asBroker(node).clock, offset, () => logEnds(node, topic, 0))
      return {}
    },
  }),
  get('/console/node/watch/:topic/:offset{[0-9]+}', {
    who: ['topic'],
    doc: 'When the log end, the high watermark and the durable end passed that record.',
    answer: ({ param, stopwatch }): Sightings => stopwatch.sightingsOf(Number(param('offset'))),
  }),
]

/** The console asks for megabytes again and again. A stream also spreads the writing over turns. */
function streamJson({ clock }: ServedNode, pieces: Iterable<string>): Response {
  const headers = { 'Content-Type': 'application/json' }
  return new Response(ReadableStream.from(inTurns(pieces, clock)), { headers })
}

async function ask({ node, request, visitor }: Call<never>, job: ConsoleJob): Promise<Response> {
  return (await node.console()).ask(job, request, visitor)
}

const CHECK_EVERY_MS = 5_000

/** Ends a live stream when its user's token expires, or the user loses the password or the permission. */
export function whileAdmitted(
  response: Response,
  isStillAdmitted: () => Promise<boolean>,
  clock: Clock,
): Response {
  if (response.body === null) return response
  let checkedMs = clock.monotonicMs()
  const checked = new TransformStream<Uint8Array, Uint8Array>({
    async transform(chunk, stream) {
      if (clock.monotonicMs() - checkedMs >= CHECK_EVERY_MS) {
        if (!(await isStillAdmitted())) return stream.terminate()
        checkedMs = clock.monotonicMs()
      }
      stream.enqueue(chunk)
    },
  })
  return new Response(response.body.pipeThrough(checked), response)
}
