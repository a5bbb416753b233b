/** What the flushes of transactions cost on three nodes with default settings, and whom. */
import { Kafka, logLevel, Partitioners } from 'kafkajs'
import type { Producer } from 'kafkajs'
import { runOk } from '../../test/harness/processes.ts'
import { startHighwaterCluster } from '../lib/clusters.ts'
import type { Cluster } from '../lib/clusters.ts'
import { median } from '../lib/figures.ts'
import type { BenchOptions } from '../lib/options.ts'
import { ratioText } from '../lib/ratio.ts'
import { inTurns } from '../lib/rounds.ts'
import { createTopic } from '../lib/servers.ts'
import type { Table } from '../lib/table.ts'

interface Producers {
  readonly plain: Producer
  readonly transactional: Producer
}

type Call = (producers: Producers) => Promise<unknown>

/** Each node leads one, so both topics have the same leaders and followers. */
const PARTITIONS = 3
const SMALL = [{ value: Buffer.alloc(100) }]
const LARGE = Array.from({ length: 100 }, () => ({ value: Buffer.alloc(1000) }))

/** Each call runs in a loop of its own, and the first is counted. */
const LOADS: Readonly<Record<string, readonly Call[]>> = {
  'transactions of 1 record': [transact(SMALL, 1)],
  'transactions of 10 x 100 kB': [transact(LARGE, 10)],
  'plain writes of 1 record': [write(SMALL)],
  'plain writes of 100 kB': [write(LARGE)],
  'plain writes of 1 record, beside transactions': [write(SMALL), transact(SMALL, 1)],
}

export async function clusterTransactionsCase(
  table: Table,
  { rounds, durationMs, against }: BenchOptions,
): Promise<void> {
  const contenders: (Producers & { readonly cluster: Cluster })[] = []
  try {
    for (const checkout of [undefined, ...against]) {
      const cluster = await startHighwaterCluster({}, undefined, checkout)
      contenders.push({ cluster, ...(await connect(cluster)) })
    }
    for (const [load, calls] of Object.entries(LOADS)) {
      const run = async (producers: Producers): Promise<number> => {
        await runOk('sync', [])
        const rates = calls.map((call) => rateOf(() => call(producers), durationMs))
        return (await Promise.all(rates))[0] ?? NaN
      }
      // These rounds only warm up.
      await inTurns(contenders, 2, run)
      const all = await inTurns(contenders, rounds, run)
      const [ours = []] = all.values()
      for (const [{ cluster }, rates] of all) {
        const figures = { 'calls/s': median(rates).toFixed(1), ratio: ratioText(ours, rates) }
        table.row({ case: load, server: cluster.name, ...figures })
      }
    }
  } finally {
    for (const { cluster, plain, transactional } of contenders) {
      await Promise.all([plain.disconnect(), transactional.disconnect()])
      await cluster.discard()
    }
  }
}

async function connect({ port, bootstrap }: Cluster): Promise<Producers> {
  for (const topic of ['plain', 'transactional']) await createTopic(port, topic, PARTITIONS, {}, 3)
  const kafka = new Kafka({ brokers: bootstrap.split(','), logLevel: logLevel.NOTHING })
  const options = { createPartitioner: Partitioners.DefaultPartitioner }
  const plain = kafka.producer(options)
  const transactional = kafka.producer({ ...options, transactionalId: 'bench', idempotent: true })
  await Promise.all([plain.connect(), transactional.connect()])
  return { plain, transactional }
}

function write(messages: typeof SMALL): Call {
  return ({ plain }) => plain.send({ topic: 'plain', messages })
}

function transact(messages: typeof SMALL, sendCount: number): Call {
  return async ({ transactional }) => {
    const transaction = await transactional.transaction()
    for (let sent = 0; sent < sendCount; sent++)
      await transaction.send({ topic: 'transactional', messages })
    await transaction.commit()
  }
}

async function rateOf(call: () => Promise<unknown>, durationMs: number): Promise<number> {
  const startMs = performance.now()
  let count = 0
  for (; performance.now() < startMs + durationMs; count++) await call()
  return (1000 * count) / (performance.now() - startMs)
}
