/** Three nodes, replication factor 3, acks=all: Apache Kafka's own producer against both, in turn. */
import { setTimeout as sleep } from 'node:timers/promises'
import { END, listOffsets } from '#client/offsets'
import { TestClient } from '../../test/harness/client.ts'
import { startApacheCluster, startHighwaterCluster } from '../lib/clusters.ts'
import type { Cluster } from '../lib/clusters.ts'
import { median, ownBytesOf, residentBytesOf } from '../lib/figures.ts'
import { produceAtFullSpeed, runProducer } from '../lib/java-producer.ts'
import type { ProducerFigures } from '../lib/java-producer.ts'
import { ledPartitions } from '../lib/one-at-a-time.ts'
import type { BenchOptions } from '../lib/options.ts'
import { compare } from '../lib/rounds.ts'
import type { Run } from '../lib/rounds.ts'
import { createTopic } from '../lib/servers.ts'
import type { Table } from '../lib/table.ts'

const NODES = 3
const PARTITIONS = 6
const RECORD_BYTES = 1024
/** A run has `recordsPerSecond` records for each of its `--seconds`. The first load also warms the brokers up. */
const LOADS = [
  { batchKib: 16, recordsPerSecond: 30_000, warmUpRuns: 6 },
  { batchKib: 256, recordsPerSecond: 60_000, warmUpRuns: 1 },
]
const PACE = { recordsPerSecond: 2_000, records: 20_000, warmUpRecords: 6_000 }
const SETTLE_MS = 15_000

export async function clusterCase(table: Table, options: BenchOptions): Promise<void> {
  const { apache, brief, rounds } = options
  const settings = { 'default.replication.factor': '3', 'min.insync.replicas': '2' }
  const clusters = [await startHighwaterCluster({ ...settings, 'log.flush.before.ack': 'false' })]
  if (apache) clusters.push(await startApacheCluster(settings))
  try {
    for (const load of LOADS) await produceLoad(table, clusters, load, options)
    if (brief) return
    for (const cluster of clusters) await memoryRow(table, cluster)
    await latencies(table, clusters, rounds)
  } finally {
    for (const cluster of clusters) await cluster.discard()
  }
}

async function produceLoad(
  table: Table,
  clusters: readonly Cluster[],
  { batchKib, recordsPerSecond, warmUpRuns }: (typeof LOADS)[number],
  { rounds, durationMs }: BenchOptions,
): Promise<void> {
  const topic = `load-${batchKib}`
  const records = Math.ceil((recordsPerSecond * durationMs) / 1000)
  const produce = ({ bootstrap }: Cluster, runs = 1): Promise<Run> =>
    produceAtFullSpeed(
      { bootstrap, topic, records: runs * records, recordBytes: RECORD_BYTES },
      batchKib * 1024,
    )
  for (const { port } of clusters) await createTopic(port, topic, PARTITIONS, {}, NODES)
  for (const cluster of clusters) await produce(cluster, warmUpRuns)
  const name = `three nodes, Java producer, ${batchKib} KiB batches`
  await compare(table, { name, servers: clusters, rounds, run: produce })
  for (const cluster of clusters) await verifyEnds(cluster, topic, records * (warmUpRuns + rounds))
}

async function memoryRow(table: Table, { name, pids }: Cluster): Promise<void> {
  const own = ownBytesOf(pids)
  const busy = residentBytesOf(pids)
  await sleep(SETTLE_MS)
  const after = residentBytesOf(pids)
  table.row({
    case: 'three nodes, memory',
    server: name,
    'at the end of the loads MB': megabytes(busy),
    'of it counted once MB': megabytes(own),
    'a moment later MB': megabytes(after),
  })
}

/** No linger: what the client waits for by itself says nothing of the brokers. */
async function latencies(
  table: Table,
  clusters: readonly Cluster[],
  rounds: number,
): Promise<void> {
  const topic = 'paced'
  for (const { port } of clusters) await createTopic(port, topic, PARTITIONS, {}, NODES)
  const all = new Map<Cluster, Array<ProducerFigures['latencyMs']>>()
  for (const cluster of clusters) all.set(cluster, [])
  for (let round = 0; round < rounds; round++) {
    for (const cluster of round % 2 === 0 ? clusters : clusters.toReversed()) {
      const { bootstrap } = cluster
      const properties = { 'linger.ms': 0 }
      const load = { ...PACE, bootstrap, topic, recordBytes: RECORD_BYTES, properties }
      all.get(cluster)?.push((await runProducer(load)).latencyMs)
    }
  }
  for (const cluster of clusters) {
    const of = (key: keyof ProducerFigures['latencyMs']): string =>
      median((all.get(cluster) ?? []).map((figures) => figures[key])).toFixed(1)
    table.row({
      case: `three nodes, Java producer, 1 KiB, acks=all, ${PACE.recordsPerSecond} records/s, linger 0`,
      server: cluster.name,
      'p50 ms': of('p50'),
      'p95 ms': of('p95'),
      'p99 ms': of('p99'),
    })
  }
}

/** Throws unless the partitions hold as many records as were acknowledged. */
async function verifyEnds(
  { bootstrap, name }: Cluster,
  topic: string,
  records: number,
): Promise<void> {
  const client = new TestClient(bootstrap)
  try {
    const ends = await listOffsets(client, await ledPartitions(client, topic), END)
    const found = [...ends.values()].reduce((sum, end) => sum + end, 0)
    if (found !== records)
      throw new Error(`${name}: ${topic} holds ${found} records, ${records} were acknowledged`)
  } finally {
    await client.close()
  }
}

function megabytes(bytes: number): string {
  return (bytes / 1e6).toFixed(0)
}
