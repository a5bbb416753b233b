/** How long a scrape holds the event loop of a busy node with many partitions and groups. */
import { rmSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { checkError } from '#client'
import { askCoordinator } from '#client/admin'
import { commitOffsets, END, listOffsets, outsider } from '#client/offsets'
import { TestClient } from '../../test/harness/client.ts'
import { HighwaterCluster } from '../../test/harness/cluster.ts'
import { eventually } from '../../test/harness/eventually.ts'
import { freePorts } from '../../test/harness/processes.ts'
import type { Child } from '../../test/harness/processes.ts'
import { median, medianAndWorst } from '../lib/figures.ts'
import { makeBatch, produceFrame } from '../lib/frames.ts'
import { produceErrorCode } from '../lib/loads.ts'
import { ledPartitions } from '../lib/one-at-a-time.ts'
import type { LedPartition } from '../lib/one-at-a-time.ts'
import type { BenchOptions } from '../lib/options.ts'
import { pump } from '../lib/pump.ts'
import type { Table } from '../lib/table.ts'
import { longestTurn, TIMED_NODE } from '../lib/turns.ts'
import type { Turn } from '../lib/turns.ts'

const TOPIC_PARTITIONS_MAX = 1_000
const GROUP_PARTITIONS = 10
const BUSY_PARTITIONS = 3
const SCRAPES_PER_ROUND = 3
const PATIENCE_MS = 300_000

export async function scrapeCase(table: Table, options: BenchOptions): Promise<void> {
  for (const nodes of [1, 3]) {
    const httpPorts = await freePorts(nodes)
    const cluster = await HighwaterCluster.create({
      nodes,
      program: TIMED_NODE,
      settingsOf: (id) => ({
        'http.listener': `127.0.0.1:${httpPorts[id - 1]}`,
        'log.flush.before.ack': 'false',
        // Kafka's default. A node that shares the cores and falls behind must stay in sync.
        'broker.session.timeout.ms': '9000',
      }),
    })
    const client = new TestClient(cluster.bootstrap, PATIENCE_MS)
    try {
      await cluster.start()
      const partitions = await populate(client, nodes, options.idlePartitions)
      await eventually('every lag', () => hasLags(httpPorts, partitions.length), PATIENCE_MS)
      const busy = partitions.slice(0, BUSY_PARTITIONS)
      table.row({
        case: `${partitions.length} partitions, ${Math.ceil(partitions.length / GROUP_PARTITIONS)} groups`,
        nodes,
        ...(await measure(cluster.node(1).child, httpPorts[0] ?? -1, busy, options)),
      })
    } finally {
      await client.close()
      await Promise.all(cluster.nodes.map((node) => node.kill()))
      for (const { logDir } of cluster.nodes) rmSync(logDir, { recursive: true, force: true })
    }
  }
}

/** Every node gets an open replica of every partition, and every partition an offset of a group. */
async function populate(client: TestClient, nodes: number, count: number): Promise<LedPartition[]> {
  const all: LedPartition[] = []
  while (all.length < count) {
    const topic = `topic-${all.length}`
    const partitions = Math.min(count - all.length, TOPIC_PARTITIONS_MAX)
    await client.createTopic(topic, { partitions, replicationFactor: nodes })
    const served = async (): Promise<LedPartition[]> => {
      const led = await ledPartitions(client, topic)
      await listOffsets(client, led, END)
      return led
    }
    all.push(...(await eventually(`the leaders of ${topic}`, served, PATIENCE_MS)))
  }
  for (let at = 0; at < count; at += GROUP_PARTITIONS) {
    const group = `group-${at}`
    const commits = all.slice(at, at + GROUP_PARTITIONS).map((one) => ({ ...one, offset: 0 }))
    await askCoordinator(client, group, async (node) => {
      const results = await commitOffsets(node, outsider(group), commits)
      for (const { errorCode } of results) checkError(errorCode, 'commit an offset')
    })
  }
  return all
}

async function hasLags(httpPorts: readonly number[], count: number): Promise<true | undefined> {
  await sleep(1_000)
  const text = Buffer.concat(await Promise.all(httpPorts.map(scrape))).toString()
  return text.match(/^kafka_consumergroup_lag\{/gm)?.length === count || undefined
}

/** Scrapes take turns with pauses that last as long, so that noise hits both alike. */
async function measure(
  node: Child,
  httpPort: number,
  busy: readonly LedPartition[],
  { rounds }: BenchOptions,
): Promise<Record<string, string>> {
  const stopLoad = startLoad(busy)
  const during: Turn[] = []
  const between: Turn[] = []
  const scrapesMs: number[] = []
  let sizeBytes = 0
  await sleep(2_000)
  while (during.length < rounds * SCRAPES_PER_ROUND) {
    await longestTurn(node)
    const startMs = performance.now()
    sizeBytes = (await scrape(httpPort)).length
    const tookMs = performance.now() - startMs
    scrapesMs.push(tookMs)
    during.push(await longestTurn(node))
    await sleep(tookMs)
    between.push(await longestTurn(node))
  }
  const recordsPerSecond = await stopLoad()
  const text = (turns: readonly Turn[], which: keyof Turn): string =>
    medianAndWorst(turns.map((turn) => turn[which]))
  return {
    'records/s': recordsPerSecond.toFixed(0),
    MB: (sizeBytes / 1e6).toFixed(1),
    'scrape ms': median(scrapesMs).toFixed(0),
    'longest turn ms': text(during, 'wallMs'),
    'without a scrape': text(between, 'wallMs'),
    'its CPU ms': text(during, 'cpuMs'),
    'CPU without': text(between, 'cpuMs'),
  }
}

/** Writes 1 KiB records, one at a time to each partition. The result stops that, and gives its rate. */
function startLoad(partitions: readonly LedPartition[]): () => Promise<number> {
  const { batch } = makeBatch({ name: '', recordBytes: 1024, batchBytes: 1 })
  const stop = new AbortController()
  const startMs = performance.now()
  let records = 0
  const writing = partitions.map(async ({ topic, partition, port }) => {
    const frame = produceFrame(topic, partition, batch)
    const check = (sample: Buffer): void => checkError(produceErrorCode(sample), 'produce')
    const load = { port, connections: 1, inFlight: 1, durationMs: 1_000, next: () => frame, check }
    while (!stop.signal.aborted) {
      const { requests } = await pump(load)
      records += requests
    }
  })
  return async () => {
    stop.abort()
    await Promise.all(writing)
    return records / ((performance.now() - startMs) / 1000)
  }
}

async function scrape(httpPort: number): Promise<Buffer> {
  const answer = await fetch(`http://127.0.0.1:${httpPort}/metrics`)
  if (!answer.ok) throw new Error(`/metrics of port ${httpPort}: HTTP ${answer.status}`)
  return Buffer.from(await answer.arrayBuffer())
}
