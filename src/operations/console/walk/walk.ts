/**
 * Traces one record through the cluster (a "walk"): a real producer sends the record, a real
 * consumer waits for it, and each replica reports its timings.
 */
import * as v from 'valibot'
import { isLoopback, machineMs } from '#foundation/io'
import { WATCH_MS } from '#broker/http'
import type { Sightings } from '#broker/http'
import { FetchLoop } from '#client/consumer'
import { httpUrl } from '#client/http'
import { sendRecord } from '../actions/produce.ts'
import type { Changes, Views, WalkedRecord, WalkSettings } from '../contract/index.ts'
import { TIMEOUT_MS } from '../core/cluster.ts'
import type { Cluster } from '../core/cluster.ts'
import { acksLevel, BadRequest, int32 } from '../core/endpoint.ts'
import type { Context, Endpoint } from '../core/endpoint.ts'
import { stepsOf } from './steps.ts'
import type { Observations } from './steps.ts'
import { prepareTopic, WALK_TOPIC, walkPartition } from './topic.ts'

interface Trace {
  readonly record: Omit<WalkedRecord, 'steps'>
  readonly seen: Observations
}

/** Time for the consumer to connect, so that its fetch already waits when the record arrives. */
const CONSUMER_HEAD_START_MS = 100

/** There is one walk at a time, and every open page of this node sees it. */
let latest: Trace | null = null
let isSending = false

export const walk: Endpoint<Views['walk']> = {
  query: v.object({}),
  async run(context) {
    const trace = latest
    if (trace === null)
      return { topic: WALK_TOPIC, now: await walkPartition(context), record: null }
    const { record, seen } = trace
    const wasCommitted = [...seen.nodes.values()].some((it) => 'highWatermark' in it)
    const { answers } = await context.cluster.askAll<Sightings>(watchPath(record.offset))
    // What a node has reported stays, also when the node dies.
    for (const [node, times] of answers) seen.nodes.set(node, { ...times, ...seen.nodes.get(node) })
    const now = await walkPartition(context)
    for (const { node, state } of wasCommitted ? [] : now.replicas) {
      if (state === 'down' || state === 'out of sync') seen.inSync.delete(node)
    }
    return { topic: WALK_TOPIC, now, record: { ...record, steps: stepsOf(seen) } }
  },
}

export const startWalk: Endpoint<Changes['walk']> = {
  query: v.object({
    acks: acksLevel,
    minInSync: v.pipe(int32, v.minValue(1)),
    flushBeforeAck: v.boolean(),
    flushMs: v.nullable(int32),
  }),
  async run(context, settings) {
    if (isSending) throw new BadRequest('Cannot send a record: the last one is still on its way')
    isSending = true
    latest = null
    try {
      await prepareTopic(context, settings)
      latest = await send(context, settings)
      const { error } = latest.record
      const sent = `Sent a record to ${WALK_TOPIC} with acks=${settings.acks}`
      return { done: error === null ? sent : `${sent}, and got an error: ${error}` }
    } finally {
      isSending = false
    }
  },
}

async function send(context: Context, settings: WalkSettings): Promise<Trace> {
  const { cluster, client } = context
  const topic = await client.topic(WALK_TOPIC)
  const before = await walkPartition(context)
  const { node: leader = -1, logEnd: offset = null } =
    before.replicas.find(({ state }) => state === 'leader') ?? {}
  if (offset === null) throw new Error(`Cannot send a record: ${WALK_TOPIC} has no leader`)
  const inSync = before.replicas.filter(({ state }) => state === 'leader' || state === 'in sync')
  const read = whenRead(cluster, offset)
  await Promise.all([client.node(leader), client.sleep(CONSUMER_HEAD_START_MS)])
  await startStopwatches(context, offset)
  const sentAtMs = client.io.clock.wallMs()
  const record: Trace['record'] = { sentAtMs, offset, settings, before, error: null }
  const seen: Observations = {
    settings,
    leader,
    inSync: new Set(inSync.map(({ node }) => node)),
    nodes: new Map(),
    sentMs: machineMs(),
  }
  void read.then((atMs) => (seen.readMs = atMs))
  const draft = { key: null, value: Buffer.from(JSON.stringify(settings)) }
  const stored = await sendRecord(client, topic, 0, draft, settings.acks).catch(
    (error: unknown) => {
      seen.failedMs = machineMs()
      record.error = (error as Error).message
      return null
    },
  )
  if (stored === offset) seen.ackedMs = machineMs()
  else if (stored !== null)
    throw new Error(`Cannot follow the record: another producer writes to ${WALK_TOPIC}`)
  return { record, seen }
}

function watchPath(offset: number): string {
  return `/console/node/watch/${WALK_TOPIC}/${offset}`
}

/** All times must come from one machine's clock, so nodes on other machines report no steps. */
async function startStopwatches({ cluster, client }: Context, offset: number): Promise<void> {
  const { found } = await cluster.nodes.get()
  const near = [...found.values()].filter(
    ({ address: { host } }) => isLoopback(host) || host === cluster.setup.http.host,
  )
  await Promise.allSettled(
    near.map(({ address }) =>
      client.io.fetchJson(httpUrl(address, watchPath(offset)), TIMEOUT_MS, 'POST'),
    ),
  )
}

/** When a consumer got the record; Infinity if it did not. */
function whenRead(cluster: Cluster, offset: number): Promise<number> {
  return cluster.withClient(async (client) => {
    let readMs = Infinity
    const plan = { topic: WALK_TOPIC, partition: 0, from: offset, to: offset + 1 }
    const late = new AbortController()
    const timer = client.io.clock.after(WATCH_MS, () => late.abort())
    const loop = new FetchLoop(client, [plan], {
      isolation: 'read_uncommitted',
      signal: late.signal,
      warn: () => {},
      take() {
        readMs = machineMs()
        return Promise.resolve(null)
      },
    })
    // A consumer that fails has not read the record, and the page shows just that.
    await loop.run().catch(() => {})
    timer.cancel()
    return readMs
  })
}
