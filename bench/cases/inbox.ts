/** A store's inbox works through a backlog in 10, 100 and 1,000 partitions. bench/README.md has the method. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ProduceRequest, ProduceResponse } from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { checkError } from '#client'
import { singleNodeSettings } from '../../test/harness/broker.ts'
import { Child, projectRoot } from '../../test/harness/processes.ts'
import { mebibytes, median, peakBytesOf } from '../lib/figures.ts'
import { chosen } from '../lib/options.ts'
import type { BenchOptions } from '../lib/options.ts'
import { connectTo, createTopic, startHighwater } from '../lib/servers.ts'
import type { Node } from '../lib/servers.ts'
import type { Table } from '../lib/table.ts'
import { whenServed } from '../lib/verify.ts'

const PROGRAM = join(import.meta.dirname, '..', 'inbox', 'program.ts')
const PARTITION_COUNTS = [10, 100, 1000]
const BATCH_RECORDS = 250
const RECORDS_A_SECOND = 250_000
const PATIENCE_MS = 300_000
const LOADS = [
  { name: 'plain', valueBytes: 100, codec: 'uncompressed' },
  { name: 'compressed', valueBytes: 1000, codec: 'zstd' },
] as const

interface Backlog {
  readonly topic: string
  readonly recordCount: number
  readonly sizeBytes: number
}

export async function inboxCase(table: Table, options: BenchOptions): Promise<void> {
  const { against, durationMs, rounds } = options
  const recordCount = RECORDS_A_SECOND * Math.ceil(durationMs / 1000)
  for (const load of chosen(LOADS, options.loads)) {
    const firstRates = new Map<string, number>()
    for (const partitions of PARTITION_COUNTS) {
      const node = await startHighwater(singleNodeSettings)
      const backlog = await writeBacklog(node, load, partitions, recordCount)
      for (const [at, checkout] of [projectRoot, ...against].entries()) {
        const turns = []
        for (let round = 0; round < rounds; round++)
          turns.push(await turnOf(node, backlog, `store-${at}-${round}`, checkout))
        const rate = median(turns.map((it) => it.rate))
        if (!firstRates.has(checkout)) firstRates.set(checkout, rate)
        table.row({
          load: load.name,
          program: at === 0 ? 'store' : checkout,
          partitions,
          backlog: mebibytes(backlog.sizeBytes),
          'records/s': Math.round(rate),
          'of the rate with 10': (rate / (firstRates.get(checkout) ?? NaN)).toFixed(2),
          'read by the node, times': Math.max(...turns.map((it) => it.readTimes)).toFixed(2),
          'peak memory': mebibytes(Math.max(...turns.map((it) => it.peakBytes))),
        })
      }
      await node.stop()
    }
  }
}

/** The timestamps go round the partitions, so that the order needs all of them all the time. */
async function writeBacklog(
  { port }: Node,
  { name: topic, valueBytes, codec }: (typeof LOADS)[number],
  partitions: number,
  recordCount: number,
): Promise<Backlog> {
  await createTopic(port, topic, partitions)
  await whenServed(port, topic, partitions)
  const connection = await connectTo(port)
  const firstMs = Date.now() - recordCount
  const draftOf = (number: number) => ({
    timestampMs: firstMs + number,
    key: null,
    value: Buffer.from(String(Math.sin(number)).padEnd(valueBytes)),
  })
  let sizeBytes = 0
  for (let first = 0; first < recordCount; first += partitions * BATCH_RECORDS) {
    const partitionData = Array.from({ length: partitions }, (_, index) => {
      const drafts = Array.from({ length: BATCH_RECORDS }, (_it, at) =>
        draftOf(first + at * partitions + index),
      )
      return { index, records: buildBatch(drafts, { codec }) }
    })
    const request = {
      acks: -1,
      timeoutMs: PATIENCE_MS,
      topicData: [{ name: topic, partitionData }],
    }
    const { responses } = await connection.send(ProduceRequest, ProduceResponse, request, {
      versionMax: 12,
    })
    for (const it of responses[0]?.partitionResponses ?? []) checkError(it.errorCode, 'produce')
    for (const { records } of partitionData) sizeBytes += records.length
  }
  connection.close()
  return { topic, recordCount, sizeBytes }
}

async function turnOf(node: Node, backlog: Backlog, store: string, checkout: string) {
  const { topic, recordCount, sizeBytes } = backlog
  const readBytes = readBytesOf(node.pid)
  const args = [PROGRAM, `127.0.0.1:${node.port}`, topic, String(recordCount), store, checkout]
  const child = new Child(process.execPath, args)
  await child.waitForOutput(/ ms/, PATIENCE_MS)
  const turn = {
    rate: (1000 * recordCount) / Number.parseInt(child.stdout),
    readTimes: (readBytesOf(node.pid) - readBytes) / sizeBytes,
    peakBytes: peakBytesOf(child.pid),
  }
  child.endStdin()
  await child.ended
  return turn
}

/** From files and sockets. */
function readBytesOf(pid: number): number {
  return Number(/rchar: (\d+)/.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1])
}
