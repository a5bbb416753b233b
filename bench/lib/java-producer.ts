/** Apache Kafka's own `ProducerPerformance`, acks=all, in a JVM of its own. */
import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { javaLoadOk } from '../../test/harness/apache.ts'
import { temporaryFolder } from '../../test/harness/processes.ts'
import type { Run } from './rounds.ts'

/** Different records; the producer picks one each time. */
const PAYLOADS = 1000

export interface ProducerLoad {
  /** `bootstrap.servers` */
  readonly bootstrap: string
  readonly topic: string
  readonly records: number
  readonly recordBytes: number
  /** Its lines are the values. Default: noise. */
  readonly payloadFile?: string
  /** Of the client; over `acks=all`. */
  readonly properties: Readonly<Record<string, string | number>>
  /** Records that come first and are in no figure. */
  readonly warmUpRecords?: number
  /** Default: as fast as it goes. */
  readonly recordsPerSecond?: number
}

export interface ProducerFigures {
  readonly recordsPerSecond: number
  /** From `send` to the acknowledgement. */
  readonly latencyMs: { readonly p50: number; readonly p95: number; readonly p99: number }
}

/** Runs it to its end. Throws unless every record was acknowledged. */
export async function runProducer(load: ProducerLoad): Promise<ProducerFigures> {
  const { warmUpRecords = 0 } = load
  const options = {
    '--topic': load.topic,
    '--num-records': load.records + warmUpRecords,
    // Else the tool draws each byte of each record by chance, and measures that.
    '--payload-file': load.payloadFile ?? payloadFile(load.recordBytes),
    '--throughput': load.recordsPerSecond ?? -1,
    ...(warmUpRecords > 0 ? { '--warmup-records': warmUpRecords } : {}),
  }
  const properties = { 'bootstrap.servers': load.bootstrap, acks: 'all', ...load.properties }
  const { stdout } = await javaLoadOk(
    'org.apache.kafka.tools.ProducerPerformance',
    [...asArgs(options), '--command-property', ...asProperties(properties)],
    { timeoutMs: 300_000 },
  )
  // "500000 records sent, 43215.2 records/sec (42.20 MB/sec), ... 5 ms 50th, 9 ms 95th, 12 ms 99th, 30 ms 99.9th."; with a warm-up of the rest alone.
  const last = stdout.trimEnd().split('\n').at(-1) ?? ''
  const [, sent, rate] = /^(\d+) .*?records sent, ([\d.]+) records\/sec/.exec(last) ?? []
  const [p50, p95, p99] = ['50', '95', '99'].map((percent) =>
    Number(new RegExp(`([\\d.]+) ms ${percent}th`).exec(last)?.[1]),
  )
  if (Number(sent) !== load.records || p50 === undefined || p95 === undefined || p99 === undefined)
    throw new Error(`ProducerPerformance said: ${stdout}`)
  return { recordsPerSecond: Number(rate), latencyMs: { p50, p95, p99 } }
}

/**
 * Sends so many records as fast as it can. The client's JVM is new and compiles its code during the
 * first fifth, so the rate is that of the rest.
 */
export async function produceAtFullSpeed(
  load: Pick<ProducerLoad, 'bootstrap' | 'topic' | 'records' | 'recordBytes'>,
  batchBytes: number,
): Promise<Run> {
  const { records, recordBytes } = load
  const warmUpRecords = Math.round(records / 5)
  const { recordsPerSecond } = await runProducer({
    ...load,
    records: records - warmUpRecords,
    warmUpRecords,
    properties: { 'linger.ms': 5, 'batch.size': batchBytes },
  })
  return { records, bytes: records * recordBytes, seconds: records / recordsPerSecond }
}

const payloadFiles = new Map<number, string>()

/** Lines of printable noise, each the value of a record. */
function payloadFile(recordBytes: number): string {
  const known = payloadFiles.get(recordBytes)
  if (known !== undefined) return known
  const path = join(temporaryFolder('payloads'), `${recordBytes}.txt`)
  const noise = randomBytes(PAYLOADS * recordBytes).toString('base64')
  const lines = Array.from({ length: PAYLOADS }, (_, index) =>
    noise.slice(index * recordBytes, (index + 1) * recordBytes),
  )
  writeFileSync(path, `${lines.join('\n')}\n`)
  payloadFiles.set(recordBytes, path)
  return path
}

export function asArgs(options: Readonly<Record<string, string | number>>): string[] {
  return Object.entries(options).flatMap(([name, value]) => [name, String(value)])
}

export function asProperties(properties: Readonly<Record<string, string | number>>): string[] {
  return Object.entries(properties).map(([key, value]) => `${key}=${value}`)
}
