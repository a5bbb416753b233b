/** As after an outage: forty librdkafka producers with default settings send their backlog to one leader of three. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { installKcat } from '../../test/clients/install.ts'
import { TestClient } from '../../test/harness/client.ts'
import { Child, runOk, temporaryFolder } from '../../test/harness/processes.ts'
import { besideBusyLoops } from '../lib/busy-loops.ts'
import { ClusterWatch, incidentsText, storedBytes } from '../lib/cluster-watch.ts'
import type { Findings } from '../lib/cluster-watch.ts'
import { startApacheCluster, startHighwaterCluster } from '../lib/clusters.ts'
import type { Cluster } from '../lib/clusters.ts'
import { mebibytes, MIB } from '../lib/figures.ts'
import type { BenchOptions } from '../lib/options.ts'
import type { Table } from '../lib/table.ts'

const TOPIC = 'burst'
const PRODUCERS = 40
const RECORD_BYTES = 99_000
/** Of each producer, for each of `--seconds`. */
const RECORDS_PER_SECOND = 100
const AHEAD_BYTES_LIMIT = 400 * MIB
const SAMPLE_MS = 20
/** The producers are stopped when their retries have made a log so many times the size of the backlog. */
const GROWTH_MAX = 3
/** librdkafka gives a record up after five minutes. */
const PATIENCE_MS = 330_000

interface Backlog {
  /** What each producer sends: a line for each record. */
  readonly file: string
  /** Of all producers. */
  readonly bytes: number
}

interface Burst {
  readonly acknowledgedBytes: number
  /** In the longest log. */
  readonly storedBytes: number
  /** The most that the longest log ever had beyond the shortest. */
  readonly aheadBytes: number
  readonly seconds: number
}

export async function burstCase(table: Table, options: BenchOptions): Promise<void> {
  const { missing } = await installKcat()
  if (missing !== undefined) throw new Error(`Cannot run the case burst: ${missing}`)
  const backlog = writeBacklog(Math.ceil((RECORDS_PER_SECOND * options.durationMs) / 1000))
  const settings = { 'min.insync.replicas': '2' }
  const ours = await startHighwaterCluster({ ...settings, 'log.flush.before.ack': 'false' })
  const { aheadBytes, acknowledgedBytes, ended } = await measure(table, ours, backlog, options)
  for (const { id, child } of ended) table.miss(`burst: node ${id} has ${child.lastWords()}`)
  if (aheadBytes >= AHEAD_BYTES_LIMIT) {
    const sizes = `${mebibytes(aheadBytes)} MiB ahead, allowed is less than ${mebibytes(AHEAD_BYTES_LIMIT)}`
    table.miss(`burst: the leader was ${sizes}`)
  }
  // A leader that takes nothing is never ahead.
  if (acknowledgedBytes < backlog.bytes) {
    const records = (backlog.bytes - acknowledgedBytes) / RECORD_BYTES
    table.miss(`burst: ${records} records were not acknowledged`)
  }
  if (options.apache) await measure(table, await startApacheCluster(settings), backlog, options)
}

function writeBacklog(records: number): Backlog {
  const file = join(temporaryFolder('burst'), 'records')
  writeFileSync(file, `${'x'.repeat(RECORD_BYTES)}\n`.repeat(records))
  return { file, bytes: PRODUCERS * records * RECORD_BYTES }
}

/** Adds a row, and discards the cluster. */
async function measure(
  table: Table,
  cluster: Cluster,
  backlog: Backlog,
  { busyLoops }: BenchOptions,
): Promise<Burst & Findings> {
  const client = new TestClient(cluster.bootstrap)
  try {
    await client.createTopic(TOPIC, { assignments: [cluster.nodes.map(({ id }) => id)] })
    await client.mustWrite(TOPIC, 'first')
    await runOk('sync', [])
    const watch = new ClusterWatch(cluster)
    const burst = await besideBusyLoops(busyLoops, () => send(cluster, backlog))
    const findings = watch.take()
    table.row({
      case: `burst of ${mebibytes(backlog.bytes)} MiB`,
      server: cluster.name,
      'acknowledged MiB': mebibytes(burst.acknowledgedBytes),
      'stored MiB': mebibytes(burst.storedBytes),
      'leader ahead MiB': mebibytes(burst.aheadBytes),
      "leader's peak MiB": mebibytes(findings.peakBytes[0] ?? NaN),
      seconds: burst.seconds.toFixed(1),
      incidents: incidentsText(findings),
    })
    return { ...burst, ...findings }
  } finally {
    await client.close()
    await cluster.discard()
  }
}

async function send({ bootstrap, nodes }: Cluster, backlog: Backlog): Promise<Burst> {
  const startMs = performance.now()
  // With -vv, kcat prints a line for each acknowledged record.
  const args = ['-P', '-vv', '-b', bootstrap, '-t', TOPIC, '-l', backlog.file]
  const producers = Array.from({ length: PRODUCERS }, () => new Child('kcat', args))
  let longestBytes = 0
  let aheadBytes = 0
  try {
    do {
      await sleep(SAMPLE_MS)
      // The leader comes last, so that a delay between the looks cannot hide its lead.
      const sizes = nodes.toReversed().map((node) => storedBytes(node, TOPIC, 0))
      longestBytes = Math.max(...sizes)
      aheadBytes = Math.max(aheadBytes, longestBytes - Math.min(...sizes))
    } while (
      producers.some(({ running }) => running) &&
      longestBytes < GROWTH_MAX * backlog.bytes &&
      performance.now() - startMs < PATIENCE_MS
    )
  } finally {
    for (const producer of producers) if (producer.running) producer.kill('SIGKILL')
    await Promise.all(producers.map(({ ended }) => ended))
  }
  const reports = producers.flatMap(({ stderr }) => stderr.match(/Message delivered/g) ?? [])
  return {
    acknowledgedBytes: reports.length * RECORD_BYTES,
    storedBytes: longestBytes,
    aheadBytes,
    seconds: (performance.now() - startMs) / 1000,
  }
}
