/** Three clients that people use. Each run is a new process that writes or reads a number of events. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { installKcat } from '../../test/clients/install.ts'
import { kafkaJars } from '../../test/harness/apache.ts'
import { required } from '../../test/harness/install.ts'
import { runOk, temporaryFolder } from '../../test/harness/processes.ts'
import { event, EVENT_BYTES } from '../limit/events.ts'
import { runConsumer } from './java-consumer.ts'
import { asProperties, runProducer } from './java-producer.ts'
import type { Settings } from './servers.ts'

export interface Job {
  readonly port: number
  readonly topic: string
  readonly records: number
  /** Of the authority that has signed the server's certificate; without one, the client speaks plain text. */
  readonly caFile: string | undefined
}

export interface RealClient {
  readonly name: string
  /** A run has this many records for each of its `--seconds`. */
  readonly recordsPerSecond: number
  install(): Promise<unknown>
  write(job: Job): Promise<unknown>
  /** Throws unless it gets all records. */
  read(job: Job): Promise<unknown>
}

const librdkafka: RealClient = {
  name: 'librdkafka',
  recordsPerSecond: 250_000,
  install: () => required(installKcat()),
  write: (job) =>
    kcat(job, ['-P', '-l', eventsFile(job.records)], {
      'compression.type': 'zstd',
      'enable.idempotence': 'true',
    }),
  async read(job) {
    // With a full queue, librdkafka would pause for a second.
    const queue = { 'queued.min.messages': '10000000', 'queued.max.messages.kbytes': '1000000' }
    const { stdout } = await kcat(
      job,
      ['-C', '-o', 'beginning', '-c', String(job.records), '-f', '.'],
      queue,
    )
    if (stdout.length !== job.records)
      throw new Error(`kcat read ${stdout.length} records of ${job.records}`)
  },
}

function kcat({ port, topic, caFile }: Job, args: readonly string[], properties: Settings) {
  const tls = caFile === undefined ? {} : { 'security.protocol': 'SSL', 'ssl.ca.location': caFile }
  const options = asProperties({ ...properties, ...tls }).flatMap((property) => ['-X', property])
  return runOk('kcat', ['-b', `127.0.0.1:${port}`, '-t', topic, '-q', ...options, ...args])
}

const kafkajs: RealClient = {
  name: 'kafkajs',
  recordsPerSecond: 40_000,
  install: () => Promise.resolve(),
  write: (job) => runKafkajs('write', job),
  read: (job) => runKafkajs('read', job),
}

function runKafkajs(action: string, { port, topic, records, caFile }: Job) {
  const program = join(import.meta.dirname, 'kafkajs-program.ts')
  const args = [
    action,
    String(port),
    topic,
    String(records),
    ...(caFile === undefined ? [] : [caFile]),
  ]
  return runOk(process.execPath, [program, ...args])
}

const java: RealClient = {
  name: 'java',
  recordsPerSecond: 75_000,
  install: () => kafkaJars(),
  write: ({ port, topic, records, caFile }) =>
    runProducer({
      bootstrap: `127.0.0.1:${port}`,
      topic,
      records,
      recordBytes: EVENT_BYTES,
      payloadFile: eventsFile(1000),
      properties: javaTls(caFile),
    }),
  read: ({ port, topic, records, caFile }) =>
    runConsumer({ port, topic, properties: javaTls(caFile) }, records, EVENT_BYTES),
}

function javaTls(caFile: string | undefined): Settings {
  if (caFile === undefined) return {}
  return {
    'security.protocol': 'SSL',
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': caFile,
  }
}

export const REAL_CLIENTS = [librdkafka, kafkajs, java]

/** More than any batch holds, so that no codec finds an event twice. */
const DIFFERENT_EVENTS = 20_000
const eventsFiles = new Map<number, string>()

/** An event in each line. */
function eventsFile(count: number): string {
  const known = eventsFiles.get(count)
  if (known !== undefined) return known
  const path = join(temporaryFolder('events'), 'events.txt')
  const lines = Array.from(
    { length: DIFFERENT_EVENTS },
    (_, index) => `${event(index).toString()}\n`,
  )
  writeFileSync(path, Buffer.alloc(count * (EVENT_BYTES + 1), lines.join('')))
  eventsFiles.set(count, path)
  return path
}
