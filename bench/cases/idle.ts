/**
 * What idle partitions cost. Two clusters of three nodes have the same busy topic, and one of them
 * also has thousands of idle partitions. They take turns, so that noise hits both alike.
 */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ClusterClient } from '#client'
import { END, listOffsets } from '#client/offsets'
import { TestClient } from '../../test/harness/client.ts'
import { eventually } from '../../test/harness/eventually.ts'
import { Child, freePorts, runOk } from '../../test/harness/processes.ts'
import type { Figures } from '../lib/beside-apache.ts'
import { BusyTopic } from '../lib/busy-topic.ts'
import { startApacheCluster, startHighwaterCluster } from '../lib/clusters.ts'
import type { Cluster } from '../lib/clusters.ts'
import { cpuSecondsOf, median, residentBytesOf } from '../lib/figures.ts'
import { ledPartitions } from '../lib/one-at-a-time.ts'
import type { LedPartition } from '../lib/one-at-a-time.ts'
import type { BenchOptions } from '../lib/options.ts'
import { ratioText } from '../lib/ratio.ts'
import { inTurns } from '../lib/rounds.ts'
import { createTopic } from '../lib/servers.ts'
import type { Settings } from '../lib/servers.ts'
import type { Table } from '../lib/table.ts'
import { timesToDisk } from '../lib/time-to-disk.ts'
import type { Plan } from '../lib/waiting-consumers.ts'

const REPLICAS = 3
const BUSY_PARTITIONS = 6
/** With the busy ones and the one of `__consumer_offsets`, a cluster has ten partitions. */
const SPARE_PARTITIONS = 3
/** Of one idle topic. Apache Kafka's controller writes at most 10,000 records at once. */
const TOPIC_PARTITIONS_MAX = 1_000
const MANY_BUSY_PARTITIONS = 2_000
const CONSUMERS = 1_000
const CONSUMERS_PROGRAM = join(import.meta.dirname, '..', 'lib', 'waiting-consumers.ts')
const SETTINGS = { 'min.insync.replicas': '2', 'offsets.topic.num.partitions': '1' }
/** An idle node gives back what the creation and the warm-up took. */
const REST_MS = 30_000
/** Long enough for two rounds of a node's periodic checks, which come every 15 s. */
const CPU_SAMPLE_MS = 30_000
/** Highwater's two clusters differ by less than one round does from the next, so they get more. */
const ROUNDS_FACTOR = 4
const CREATE_TIMEOUT_MS = 300_000

interface Product {
  readonly start: () => Promise<Cluster>
  /** Turns that do not count. A JVM needs longer to compile its code. */
  readonly warmUps: number
  readonly rounds: number
}

interface Prepared {
  readonly cluster: Cluster
  readonly busy: BusyTopic
  readonly idle: readonly LedPartition[]
}

export async function idleCase(table: Table, options: BenchOptions): Promise<void> {
  const { rounds } = options
  const settings = { ...SETTINGS, 'log.flush.before.ack': 'false' }
  await compareClusters(
    table,
    { start: () => startHighwaterCluster(settings), warmUps: 1, rounds: ROUNDS_FACTOR * rounds },
    options,
  )
  await timeToDiskRow(table, settings)
  if (!options.apache) return
  await compareClusters(
    table,
    { start: () => startApacheCluster(SETTINGS), warmUps: 3, rounds },
    options,
  )
}

/** Apache Kafka has no such row: it leaves the flush to the kernel. */
async function timeToDiskRow(table: Table, settings: Settings): Promise<void> {
  const httpPorts = await freePorts(REPLICAS)
  const cluster = await startHighwaterCluster(settings, (nodeId) => ({
    'http.listener': `127.0.0.1:${httpPorts[nodeId - 1]}`,
    // Kafka's default. A node that shares the cores and falls behind must stay in sync, and count.
    'broker.session.timeout.ms': '9000',
  }))
  const client = new TestClient(cluster.bootstrap)
  try {
    const partitions = await createServed(cluster, client, 'many', MANY_BUSY_PARTITIONS)
    const { firstMs, laterMs } = await timesToDisk(partitions, httpPorts)
    table.row({
      case: `a record is on three disks, ${MANY_BUSY_PARTITIONS} busy partitions`,
      server: cluster.name,
      'first record s': (firstMs / 1000).toFixed(1),
      'median s': (median(laterMs) / 1000).toFixed(1),
      'worst s': (Math.max(...laterMs) / 1000).toFixed(1),
    })
  } finally {
    await client.close()
    await cluster.discard()
  }
}

async function compareClusters(
  table: Table,
  product: Product,
  options: BenchOptions,
): Promise<void> {
  const started: Array<[Cluster, ClusterClient]> = []
  const prepare = async (idlePartitions: number): Promise<Prepared> => {
    const cluster = await product.start()
    const client = new TestClient(cluster.bootstrap)
    started.push([cluster, client])
    const busy = await createServed(cluster, client, 'busy', BUSY_PARTITIONS)
    const spare = await createServed(cluster, client, 'spare', SPARE_PARTITIONS)
    const idle = [...spare, ...(await createIdle(table, cluster, client, idlePartitions))]
    return { cluster, busy: new BusyTopic(client, cluster.bootstrap, busy), idle }
  }
  try {
    const alone = await prepare(0)
    const beside = await prepare(options.idlePartitions)
    await inTurns([alone, beside], product.warmUps, ({ busy }) =>
      busy.measure(options.durationMs, false),
    )
    await restRow(table, alone.cluster, beside.cluster, options.idlePartitions)
    await loadRows(table, alone, beside, { ...options, rounds: product.rounds })
    for (const { busy } of [alone, beside]) await busy.verify()
  } finally {
    for (const [cluster, client] of started) {
      await client.close()
      await cluster.discard()
    }
  }
}

async function createIdle(
  table: Table,
  cluster: Cluster,
  client: ClusterClient,
  count: number,
): Promise<LedPartition[]> {
  const startMs = performance.now()
  const idle: LedPartition[] = []
  while (idle.length < count) {
    const partitions = Math.min(count - idle.length, TOPIC_PARTITIONS_MAX)
    idle.push(...(await createServed(cluster, client, `idle-${idle.length}`, partitions)))
  }
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1)
  if (count > 0)
    table.note(`${cluster.name} created and served ${count} partitions in ${seconds} s`)
  return idle
}

/** Creates a topic, and waits until the leader of each partition answers for it. */
async function createServed(
  { port }: Cluster,
  client: ClusterClient,
  topic: string,
  count: number,
): Promise<LedPartition[]> {
  await createTopic(port, topic, count, {}, REPLICAS)
  const served = async (): Promise<LedPartition[]> => {
    const partitions = await ledPartitions(client, topic)
    await listOffsets(client, partitions, END)
    return partitions
  }
  return eventually(`the leaders of ${topic}`, served, CREATE_TIMEOUT_MS)
}

/**
 * Memory and CPU time at rest. Both clusters must have carried the same load before. Otherwise the
 * compiled code and the buffers that any work leaves behind would count for the idle partitions.
 */
async function restRow(
  table: Table,
  alone: Cluster,
  beside: Cluster,
  count: number,
): Promise<void> {
  await sleep(REST_MS)
  const [cpuAlone, cpuBeside] = await Promise.all([coreShareOf(alone), coreShareOf(beside)])
  const [bytesAlone, bytesBeside] = [residentBytesOf(alone.pids), residentBytesOf(beside.pids)]
  table.row({
    case: `three nodes without load, ${count} idle partitions`,
    server: alone.name,
    'MB alone': (bytesAlone / 1e6).toFixed(0),
    'MB beside': (bytesBeside / 1e6).toFixed(0),
    'KB an idle replica': ((bytesBeside - bytesAlone) / 1e3 / (count * REPLICAS)).toFixed(1),
    '% of a core a node, alone': (100 * cpuAlone).toFixed(1),
    '% of a core a node, beside': (100 * cpuBeside).toFixed(1),
  })
}

/** The share of a core that the busiest node takes. */
async function coreShareOf({ pids }: Cluster): Promise<number> {
  const before = pids.map((pid) => cpuSecondsOf([pid]))
  await sleep(CPU_SAMPLE_MS)
  const seconds = pids.map((pid, index) => cpuSecondsOf([pid]) - (before[index] ?? NaN))
  return Math.max(...seconds) / (CPU_SAMPLE_MS / 1000)
}

async function loadRows(
  table: Table,
  alone: Prepared,
  beside: Prepared,
  { durationMs, rounds, apache, idlePartitions }: BenchOptions,
): Promise<void> {
  const measure = async ({ busy }: Prepared): Promise<Figures> => {
    await runOk('sync', [])
    return busy.measure(durationMs, apache)
  }
  const turns = [
    () => measure(alone),
    () => measure(beside),
    () => whileConsumersWait(beside.idle, () => measure(beside)),
  ]
  const results = [...(await inTurns(turns, rounds, (turn) => turn())).values()]
  for (const name of Object.keys(results[0]?.[0] ?? {})) {
    const [few = [], many = [], waiting = []] = results.map((runs) =>
      runs.map((figures) => figures[name] ?? NaN),
    )
    const text = (values: number[]): string => median(values).toFixed(name.endsWith('ms') ? 2 : 0)
    table.row({
      case: name,
      server: alone.cluster.name,
      alone: text(few),
      [`beside ${idlePartitions} idle`]: text(many),
      'of alone': ratioText(many, few),
      [`and ${CONSUMERS} consumers`]: text(waiting),
      'of beside': ratioText(waiting, many),
    })
  }
}

async function whileConsumersWait<T>(
  idle: readonly LedPartition[],
  work: () => Promise<T>,
): Promise<T> {
  const plan: Plan = Array.from(
    { length: CONSUMERS },
    (_, index) => idle[index % idle.length] as LedPartition,
  )
  const consumers = new Child(process.execPath, [CONSUMERS_PROGRAM, JSON.stringify(plan)])
  try {
    await consumers.waitForOutput(/^waiting$/m, 120_000)
    const result = await work()
    if (!consumers.running) throw new Error(`The consumers failed: ${consumers.lastWords()}`)
    return result
  } finally {
    await consumers.stop()
  }
}
