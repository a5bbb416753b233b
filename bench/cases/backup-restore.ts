/** One node at the usual size and at ten times that: the archiver's memory, and the time of a restore. */
import { renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ReportedPoint } from '#kafka/http-reports'
import { projectRoot, runOk, temporaryFolder } from '../../test/harness/processes.ts'
import { ArchiverWatch, toFolder } from '../lib/archiving.ts'
import { median, peakBytesOf } from '../lib/figures.ts'
import { makeBatch } from '../lib/frames.ts'
import type { Load } from '../lib/frames.ts'
import { CONNECTIONS, LOADS, makeTopic, produceLoad } from '../lib/loads.ts'
import type { BenchOptions } from '../lib/options.ts'
import { msToFirstProduce } from '../lib/probe.ts'
import { ratioText } from '../lib/ratio.ts'
import { prepareHighwater, startHighwater } from '../lib/servers.ts'
import type { Node } from '../lib/servers.ts'
import type { Table } from '../lib/table.ts'
import { verifyEnds } from '../lib/verify.ts'

const TOPIC = 'bench'
const LOAD = LOADS[0] as Load
/** The usual size, for each of the `--seconds`. */
const BYTES_PER_SECOND = 50e6
const SLICE_MS = 20
const SETTINGS = { 'log.flush.before.ack': 'false' }
const INTERVAL_MS = 2_000

interface Stage {
  readonly point: ReportedPoint
  readonly records: number
}

export async function backupRestoreCase(table: Table, options: BenchOptions): Promise<void> {
  const folder = temporaryFolder('archive')
  try {
    const usualBytes = (BYTES_PER_SECOND * options.durationMs) / 1000
    const [usual, tenTimes] = await fill(table, folder, usualBytes)
    await restores(table, folder, usual, options.rounds)
    await restores(table, folder, tenTimes, options.brief ? 1 : options.rounds)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

/** Gives a node with a backup and one without the same loads, and compares their memory. */
async function fill(table: Table, folder: string, usualBytes: number): Promise<[Stage, Stage]> {
  const watch = await ArchiverWatch.create(1)
  const backup = { ...toFolder(folder), 'backup.interval.ms': String(INTERVAL_MS) }
  const on = await startHighwater({ ...SETTINGS, ...backup, ...watch.settingsOf(1) })
  const off = await startHighwater({
    ...SETTINGS,
    ...(await ArchiverWatch.create(1)).settingsOf(1),
  })
  let records = 0
  const write = async (bytes: number): Promise<void> => {
    await produceBytes(off, bytes)
    records += await produceBytes(on, bytes)
  }
  const memoryRow = (name: string): void => {
    const [withIt, without] = [peakBytesOf(on.pid) / 1e6, peakBytesOf(off.pid) / 1e6]
    table.row({
      case: name,
      'peak MB, backup on': Math.round(withIt),
      'peak MB, off': Math.round(without),
      'added MB': Math.round(withIt - without),
    })
  }
  const stage = async (name: string): Promise<Stage> => {
    const point = await watch.pointWith(TOPIC, records)
    memoryRow(`${name}, ${Math.round(point.sizeBytes / 1e6)} MB archived`)
    return { point, records }
  }
  try {
    for (const node of [on, off]) await makeTopic(node.port, TOPIC)
    await write(usualBytes)
    const usual = await stage('usual size')
    await write(9 * usualBytes)
    const tenTimes = await stage('ten times')
    await whileAway(folder, async () => {
      await write(3 * usualBytes)
      await sleep(3 * INTERVAL_MS)
      memoryRow('the store is gone')
    })
    await stage('it is back')
    return [usual, tenTimes]
  } finally {
    for (const node of [on, off]) await discard(node)
  }
}

async function whileAway(folder: string, work: () => Promise<void>): Promise<void> {
  const away = join(temporaryFolder('away'), 'archive')
  renameSync(folder, away)
  await work().finally(() => renameSync(away, folder))
}

/** Writes at least so many bytes. Returns the number of records. */
async function produceBytes({ port }: Node, bytes: number): Promise<number> {
  let requests = 0
  for (let sent = 0; sent < bytes;) {
    const slice = await produceLoad(port, TOPIC, LOAD, SLICE_MS)
    sent += slice.bytesSent
    requests += slice.requests
  }
  return requests * makeBatch(LOAD).recordCount
}

async function restores(table: Table, folder: string, stage: Stage, rounds: number): Promise<void> {
  const all: Array<Awaited<ReturnType<typeof restoreOnce>>> = []
  for (let round = 0; round < rounds; round++) all.push(await restoreOnce(folder, stage))
  const megabytes = stage.point.sizeBytes / 1e6
  const [restore, copy] = [all.map((it) => it.restoreMs), all.map((it) => it.copyMs)]
  table.row({
    case: `restore of ${Math.round(megabytes)} MB`,
    'restore MB/s': Math.round((1000 * megabytes) / median(restore)),
    'cp and fsync MB/s': Math.round((1000 * megabytes) / median(copy)),
    ratio: ratioText(copy, restore),
    'restore ms': Math.round(median(restore)),
    'then until it serves, ms': Math.round(median(all.map((it) => it.startMs))),
  })
}

async function restoreOnce(folder: string, { point, records }: Stage) {
  const node = await prepareHighwater(SETTINGS)
  const copy = temporaryFolder('copy')
  const command = [join(projectRoot, 'bin', 'highwater.cjs'), 'backup', 'restore']
  const flags = [
    '--from',
    toFolder(folder)['backup.url'] ?? '',
    '--point',
    point.id,
    '--data',
    node.folder,
  ]
  const limit = { timeoutMs: 300_000 }
  const restoreMs = await timedAfterSync(() =>
    runOk(process.execPath, [...command, ...flags], limit),
  )
  const script = 'cp -r --reflink=never "$0" "$1" && find "$1" -exec sync {} +'
  const copyMs = await timedAfterSync(() => runOk('sh', ['-c', script, node.folder, copy], limit))
  rmSync(copy, { recursive: true })
  try {
    const startMs = await msToFirstProduce(node, TOPIC, 120_000)
    await verifyEnds(node.port, TOPIC, CONNECTIONS, records + 1)
    return { restoreMs, copyMs, startMs }
  } finally {
    await discard(node)
  }
}

/** What was written before is not to reach the device during `work`. */
async function timedAfterSync(work: () => Promise<unknown>): Promise<number> {
  await runOk('sync', [])
  const startMs = performance.now()
  await work()
  return performance.now() - startMs
}

async function discard(node: Node): Promise<void> {
  await node.kill()
  rmSync(node.folder, { recursive: true, force: true })
}
