/** The throughput of three nodes without a backup, with one in a folder, and with one in an S3 server. */
import { rmSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { END, listOffsets } from '#client/offsets'
import { TestClient } from '../../test/harness/client.ts'
import { runOk, temporaryFolder } from '../../test/harness/processes.ts'
import { installS3, S3Server } from '../../test/harness/s3.ts'
import { ArchiverWatch, toFolder } from '../lib/archiving.ts'
import { pumpInto } from '../lib/busy-topic.ts'
import { startHighwaterCluster } from '../lib/clusters.ts'
import type { Cluster } from '../lib/clusters.ts'
import { cpuSecondsOf, median } from '../lib/figures.ts'
import { ledPartitions } from '../lib/one-at-a-time.ts'
import type { LedPartition } from '../lib/one-at-a-time.ts'
import type { BenchOptions } from '../lib/options.ts'
import { ratioText } from '../lib/ratio.ts'
import { inTurns } from '../lib/rounds.ts'
import { createTopic } from '../lib/servers.ts'
import type { Settings } from '../lib/servers.ts'
import type { Table } from '../lib/table.ts'

const NODES = 3
const PARTITIONS = 6
const TOPIC = 'bench'
const BATCHES_KIB = [16, 256]
/** With the default interval, the archiver would do the work of a short run after it. */
const INTERVAL_MS = 500
/** The load runs this long before it counts, so that the archiver is busy from the first moment. */
const LEAD_MS = 2 * INTERVAL_MS
/** The archiver has kept up if its newest point grew by this share of what was written meanwhile. */
const KEPT_UP = 0.9
const SETTINGS = { 'min.insync.replicas': '2', 'log.flush.before.ack': 'false' }

interface Side {
  readonly name: string
  readonly cluster: Cluster
  readonly partitions: readonly LedPartition[]
  /** Null: it does not archive. */
  readonly watch: ArchiverWatch | null
  readonly storePids: readonly number[]
  acknowledged: number
}

type Turn = Record<
  | 'records'
  | 'bytes'
  | 'seconds'
  | 'archivedBytes'
  | 'uploadedBytes'
  | 'cpuSeconds'
  | 'storeCpuSeconds',
  number
>

export async function backupCase(table: Table, options: BenchOptions): Promise<void> {
  const { brief, rounds, durationMs } = options
  const folder = temporaryFolder('archive')
  const installed = await installS3()
  if ('missing' in installed) throw new Error(`Cannot install SeaweedFS: ${installed.missing}`)
  const s3 = await S3Server.start(installed.command[0] as string)
  const toS3 = { ...s3.settings('bench'), 'backup.s3.endpoint': s3.directEndpoint }
  const sides: Side[] = []
  try {
    sides.push(await startSide('off', null, []))
    sides.push(await startSide('to a folder', toFolder(folder), []))
    sides.push(await startSide('to S3', toS3, [s3.pid]))
    for (const batchKib of brief ? BATCHES_KIB.slice(0, 1) : BATCHES_KIB) {
      const run = (side: Side): Promise<Turn> => takeTurn(side, batchKib * 1024, durationMs)
      for (const side of sides) await run(side)
      report(table, `three nodes, ${batchKib} KiB batches`, await inTurns(sides, rounds, run))
    }
  } finally {
    for (const { cluster } of sides) await cluster.discard()
    await s3.stop()
    rmSync(folder, { recursive: true, force: true })
  }
}

async function startSide(
  name: string,
  backup: Settings | null,
  storePids: readonly number[],
): Promise<Side> {
  const watch = await ArchiverWatch.create(NODES)
  const archiving = backup && { ...backup, 'backup.interval.ms': String(INTERVAL_MS) }
  const cluster = await startHighwaterCluster({ ...SETTINGS, ...archiving }, watch.settingsOf)
  await createTopic(cluster.port, TOPIC, PARTITIONS, {}, NODES)
  const client = new TestClient(cluster.bootstrap)
  try {
    const partitions = await ledPartitions(client, TOPIC)
    // This repeats until each leader answers.
    await listOffsets(client, partitions, END)
    return { name, cluster, partitions, watch: backup && watch, storePids, acknowledged: 0 }
  } finally {
    await client.close()
  }
}

/** Ends only when the archive has every record, so that no work is left for the turn of another. */
async function takeTurn(side: Side, batchBytes: number, durationMs: number): Promise<Turn> {
  const { cluster, partitions, watch, storePids } = side
  await runOk('sync', [])
  const totals = async () => ({
    archivedBytes: (await watch?.report())?.point?.sizeBytes ?? 0,
    uploadedBytes: (await watch?.total('uploaded_bytes')) ?? 0,
    cpuSeconds: cpuSecondsOf(cluster.pids),
    storeCpuSeconds: cpuSecondsOf(storePids),
  })
  // The load does not pause for the first reading, or the archiver would get ahead.
  const [lead, before] = await Promise.all([
    pumpInto(partitions, batchBytes, LEAD_MS),
    sleep(LEAD_MS).then(totals),
  ])
  const [run, after] = await Promise.all([
    pumpInto(partitions, batchBytes, durationMs),
    sleep(durationMs).then(totals),
  ])
  side.acknowledged += lead.records + run.records
  await watch?.pointWith(TOPIC, side.acknowledged)
  return {
    ...run,
    archivedBytes: after.archivedBytes - before.archivedBytes,
    uploadedBytes: after.uploadedBytes - before.uploadedBytes,
    cpuSeconds: after.cpuSeconds - before.cpuSeconds,
    storeCpuSeconds: after.storeCpuSeconds - before.storeCpuSeconds,
  }
}

function report(table: Table, name: string, all: ReadonlyMap<Side, readonly Turn[]>): void {
  const ratesOf = (turns: readonly Turn[]): number[] => turns.map((it) => it.records / it.seconds)
  const [off = []] = all.values()
  for (const [side, turns] of all) {
    const sum = (key: keyof Turn): number => turns.reduce((total, it) => total + it[key], 0)
    const perGigabyte = (key: keyof Turn): string => (sum(key) / (sum('bytes') / 1e9)).toFixed(2)
    const share = sum('archivedBytes') / sum('bytes')
    const isCounted = side.watch === null || share >= KEPT_UP
    table.row({
      case: name,
      backup: side.name,
      'records/s': Math.round(median(ratesOf(turns))),
      'ratio to off': isCounted ? ratioText(ratesOf(turns), ratesOf(off)) : 'did not keep up',
      'archived / written': share.toFixed(2),
      'uploaded / written': (sum('uploadedBytes') / sum('bytes')).toFixed(2),
      'CPU-s/GB, nodes': perGigabyte('cpuSeconds'),
      'CPU-s/GB, S3 server': perGigabyte('storeCpuSeconds'),
    })
  }
}
