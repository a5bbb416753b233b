/** How old the newest point gets with default settings, and how many requests a point costs. */
import { rmSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { ProduceRequest, ProduceResponse } from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { checkError } from '#client'
import { temporaryFolder } from '../../test/harness/processes.ts'
import { ArchiverWatch, toFolder } from '../lib/archiving.ts'
import { medianAndWorst } from '../lib/figures.ts'
import { makeBatch } from '../lib/frames.ts'
import type { BenchOptions } from '../lib/options.ts'
import { connectTo, createTopic, startHighwater } from '../lib/servers.ts'
import type { Settings } from '../lib/servers.ts'
import type { Table } from '../lib/table.ts'
import { whenServed } from '../lib/verify.ts'

const TOPIC = 'bench'
const RECORD_BYTES = 1024
const STEP_MS = 100
/** For each of the `--seconds`. With 4, the case sees three points, and small extents get merged. */
const AGE_MS_PER_SECOND = 8_000
const POINTS_PER_SECOND = 6
const SHORT_INTERVAL_MS = 500

interface Scene {
  readonly watch: ArchiverWatch
  /** Writes one batch to each partition, and returns how many records the topic then has. */
  readonly write: (batchBytes: number) => Promise<number>
}

export async function backupPointsCase(table: Table, { durationMs }: BenchOptions): Promise<void> {
  const seconds = durationMs / 1000
  await withNode(10, {}, (scene) => age(table, scene, seconds * AGE_MS_PER_SECOND))
  const settings = { 'backup.interval.ms': String(SHORT_INTERVAL_MS) }
  const points = Math.ceil(seconds * POINTS_PER_SECOND)
  for (const partitions of [10, 1_000]) {
    await withNode(partitions, settings, (scene) => requests(table, scene, partitions, points))
  }
}

/** The age comes from the point's time and the clock here, and not from the archiver's own figure. */
async function age(table: Table, { watch, write }: Scene, forMs: number): Promise<void> {
  const ages: number[] = []
  for (const endMs = performance.now() + forMs; performance.now() < endMs; await sleep(STEP_MS)) {
    await write(100 * RECORD_BYTES)
    const { point } = await watch.report()
    ages.push((Date.now() - (point?.timeMs ?? NaN)) / 1000)
  }
  table.row({ case: 'default settings', 'age of the newest point, s': medianAndWorst(ages) })
}

async function requests(
  table: Table,
  { watch, write }: Scene,
  partitions: number,
  rounds: number,
): Promise<void> {
  const round = async (): Promise<string> => (await watch.pointWith(TOPIC, await write(1))).id
  await round()
  const before = await watch.total('requests')
  for (let count = 0; count < rounds; count++) await round()
  const after = await watch.total('requests')
  await sleep(4 * SHORT_INTERVAL_MS)
  table.row({
    case: `${partitions} busy partitions`,
    'requests per round': ((after - before) / rounds).toFixed(1),
    'requests in four idle rounds': (await watch.total('requests')) - after,
  })
}

async function withNode(
  partitions: number,
  settings: Settings,
  measure: (scene: Scene) => Promise<void>,
): Promise<void> {
  const folder = temporaryFolder('archive')
  const watch = await ArchiverWatch.create(1)
  const node = await startHighwater({ ...toFolder(folder), ...watch.settingsOf(1), ...settings })
  const connection = await connectTo(node.port)
  try {
    await createTopic(node.port, TOPIC, partitions)
    await whenServed(node.port, TOPIC, partitions)
    await watch.pointWith(TOPIC, 0)
    let records = 0
    const write = async (batchBytes: number): Promise<number> =>
      (records += await writeToEach(connection, partitions, batchBytes))
    await measure({ watch, write })
  } finally {
    connection.close()
    await node.kill()
    for (const it of [node.folder, folder]) rmSync(it, { recursive: true, force: true })
  }
}

async function writeToEach(
  node: NodeConnection,
  partitions: number,
  batchBytes: number,
): Promise<number> {
  const { batch, recordCount } = makeBatch({ name: '', recordBytes: RECORD_BYTES, batchBytes })
  const partitionData = Array.from({ length: partitions }, (_, index) => ({
    index,
    records: batch,
  }))
  const request = { acks: -1, timeoutMs: 30_000, topicData: [{ name: TOPIC, partitionData }] }
  const { responses } = await node.send(ProduceRequest, ProduceResponse, request, { version: 9 })
  for (const { errorCode } of responses.flatMap((it) => it.partitionResponses))
    checkError(errorCode, 'produce')
  return partitions * recordCount
}
