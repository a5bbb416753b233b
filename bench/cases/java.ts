/** The clients that people use: Apache Kafka's own performance tools against both brokers, each run in a JVM of its own. */
import { makeCa } from '../../test/harness/tls/pki.ts'
import { runConsumer } from '../lib/java-consumer.ts'
import { produceAtFullSpeed } from '../lib/java-producer.ts'
import type { BenchOptions } from '../lib/options.ts'
import { compare } from '../lib/rounds.ts'
import type { Contender, Run } from '../lib/rounds.ts'
import { createTopic, startApache, startHighwater, startKafkaFloor } from '../lib/servers.ts'
import type { Settings } from '../lib/servers.ts'
import type { Table } from '../lib/table.ts'
import { verifyEnds } from '../lib/verify.ts'
import { startWithTls } from '../lib/with-tls.ts'
import type { NodeWithTls } from '../lib/with-tls.ts'

const RECORD_BYTES = 1024
/** A run has this many records for each of its `--seconds`. */
const RECORDS_PER_SECOND = 250_000
/** Before each load, a server gets the records of so many runs, so that the JVM has compiled its code. */
const WARM_UP_RUNS = 3
const PARTITIONS = 4
const BATCHES_KIB = [16, 64, 256]
const BRIEF_BATCHES_KIB = [64]

/** A topic of a server, and how a client reaches it. */
interface Target extends Contender {
  readonly port: number
  readonly topic: string
  readonly properties?: Settings
}

export async function javaCase(table: Table, options: BenchOptions): Promise<void> {
  const ca = makeCa('ca')
  const settings = { 'log.retention.ms': '-1' }
  const nodes = [
    await startWithTls(startHighwater, ca, settings),
    await startWithTls(startApache, ca, settings),
  ]
  const floors = options.brief
    ? []
    : [await startKafkaFloor('answer'), await startKafkaFloor('write')]
  try {
    for (const batchKib of options.brief ? BRIEF_BATCHES_KIB : BATCHES_KIB) {
      const topic = `java-${batchKib}`
      const targets = floors.map(({ name, pids, port }) => ({ name, pids, port, topic }))
      await compareProducers(table, nodes, targets, { topic, batchKib }, options)
      await compareConsumers(table, nodes, { topic, batchKib }, options)
    }
  } finally {
    for (const server of [...nodes, ...floors]) await server.stop()
  }
}

interface Load {
  readonly topic: string
  readonly batchKib: number
}

/** Highwater also gets a topic that it flushes before each acknowledgement, as a single node does by default. */
async function compareProducers(
  table: Table,
  nodes: readonly NodeWithTls[],
  floors: readonly Target[],
  { topic, batchKib }: Load,
  options: BenchOptions,
): Promise<void> {
  const { rounds } = options
  const records = recordsOfRun(options)
  const cached = nodes.map((node): Target => ({ ...node, topic }))
  const ours = cached[0] as Target
  const flushed = { ...ours, name: 'Highwater, flush before ack', topic: `${topic}-flushed` }
  for (const { port } of cached) await createTopic(port, topic, PARTITIONS)
  await createTopic(flushed.port, flushed.topic, PARTITIONS, { 'flush.before.ack': 'true' })

  const run = (at: Target, runs = 1): Promise<Run> => {
    const load = { bootstrap: `127.0.0.1:${at.port}`, topic: at.topic, recordBytes: RECORD_BYTES }
    return produceAtFullSpeed({ ...load, records: runs * records }, batchKib * 1024)
  }
  for (const target of [...cached, ...floors]) await run(target, WARM_UP_RUNS)
  const name = `Java producer, ${batchKib} KiB batches`
  await compare(table, { name, servers: [...cached, flushed, ...floors], rounds, run })

  for (const { port } of cached)
    await verifyEnds(port, topic, PARTITIONS, records * (WARM_UP_RUNS + rounds))
  await verifyEnds(flushed.port, flushed.topic, PARTITIONS, records * rounds)
}

async function compareConsumers(
  table: Table,
  nodes: readonly NodeWithTls[],
  { topic, batchKib }: Load,
  options: BenchOptions,
): Promise<void> {
  const records = recordsOfRun(options)
  const plain = nodes.map((node): Target => ({ ...node, topic }))
  const secured = nodes.map((node): Target => ({
    ...node,
    topic,
    port: node.tlsPort,
    properties: node.tlsProperties,
  }))
  for (const [client, servers] of [
    ['Java consumer', plain],
    ['Java consumer over TLS', secured],
  ] as const) {
    for (const target of servers) await runConsumer(target, WARM_UP_RUNS * records, RECORD_BYTES)
    const name = `${client}, ${batchKib} KiB batches`
    const run = (target: Target): Promise<Run> => runConsumer(target, records, RECORD_BYTES)
    await compare(table, { name, servers, rounds: options.rounds, run })
  }
}

function recordsOfRun({ durationMs }: BenchOptions): number {
  return Math.ceil((RECORDS_PER_SECOND * durationMs) / 1000)
}
