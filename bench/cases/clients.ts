/** What real clients cost a node: its CPU for a GB that librdkafka, kafkajs and Java write and read. */
import { makeCa } from '../../test/harness/tls/pki.ts'
import { MIB } from '../lib/figures.ts'
import { chosen } from '../lib/options.ts'
import type { BenchOptions } from '../lib/options.ts'
import { REAL_CLIENTS } from '../lib/real-clients.ts'
import type { RealClient } from '../lib/real-clients.ts'
import { compare } from '../lib/rounds.ts'
import type { Run } from '../lib/rounds.ts'
import { createTopic, startApache, startHighwater } from '../lib/servers.ts'
import type { Settings } from '../lib/servers.ts'
import type { Table } from '../lib/table.ts'
import { verifyEnds, whenServed } from '../lib/verify.ts'
import { startWithTls } from '../lib/with-tls.ts'
import type { NodeWithTls } from '../lib/with-tls.ts'
import { EVENT_BYTES } from '../limit/events.ts'
import { bounded } from '../limit/loads.ts'

const PARTITIONS = 4

interface Load {
  readonly name: string
  readonly client: RealClient
  readonly action: 'write' | 'read'
  readonly mode: '' | '-tls' | '-flush'
}

const LOADS: readonly Load[] = REAL_CLIENTS.flatMap((client) =>
  (
    [
      ['write', ''],
      ['write', '-tls'],
      ['write', '-flush'],
      ['read', ''],
      ['read', '-tls'],
    ] as const
  ).map(([action, mode]) => ({ name: `${client.name}-${action}${mode}`, client, action, mode })),
)

interface Target extends NodeWithTls {
  /** The settings of a topic that is flushed before each acknowledgement. */
  readonly flushed: Settings
  /** How often it gets every load before any counts. */
  readonly warmUpPasses: number
}

export async function clientsCase(table: Table, options: BenchOptions): Promise<void> {
  const loads = chosen(LOADS, options.loads)
  for (const { client } of loads) await client.install()
  const { rounds, durationMs } = options
  const recordsOf = ({ client }: Load) => Math.ceil((client.recordsPerSecond * durationMs) / 1000)
  const run = (load: Load, target: Target) => runLoad(load, target, recordsOf(load))
  const targets = await startTargets(options)
  try {
    for (const target of targets) {
      await prepare(loads, target, recordsOf)
      for (let pass = 0; pass < target.warmUpPasses; pass++)
        for (const load of loads) await run(load, target)
    }
    for (const load of loads) {
      await compare(table, {
        name: load.name,
        servers: targets,
        rounds,
        run: (target) => run(load, target),
      })
      if (load.action === 'read') continue
      for (const { port, warmUpPasses } of targets)
        await verifyEnds(port, topicOf(load), PARTITIONS, (warmUpPasses + rounds) * recordsOf(load))
    }
  } finally {
    for (const target of targets) await target.stop()
  }
}

async function startTargets({ against, apache }: BenchOptions): Promise<Target[]> {
  const ca = makeCa('ca')
  const settings = { 'log.retention.check.interval.ms': '1000' }
  const targets: Target[] = []
  for (const checkout of [undefined, ...against]) {
    const node = await startWithTls((all) => startHighwater(all, checkout, checkout), ca, settings)
    targets.push({ ...node, flushed: { 'flush.before.ack': 'true' }, warmUpPasses: 1 })
  }
  if (apache) {
    const node = await startWithTls(startApache, ca, settings)
    targets.push({ ...node, flushed: { 'flush.messages': '1' }, warmUpPasses: 4 })
  }
  return targets
}

/** A client reads what it has written itself, with TLS and without. */
function topicOf({ name, client, action }: Load): string {
  return action === 'write' ? name : `${client.name}-read`
}

async function prepare(
  loads: readonly Load[],
  { port, flushed }: Target,
  recordsOf: (load: Load) => number,
): Promise<void> {
  for (const [topic, load] of new Map(loads.map((each) => [topicOf(each), each]))) {
    const configs = { ...bounded(128 * MIB), ...(load.mode === '-flush' ? flushed : {}) }
    await createTopic(port, topic, PARTITIONS, load.action === 'write' ? configs : {})
    await whenServed(port, topic, PARTITIONS)
    if (load.action === 'read')
      await load.client.write({ port, topic, records: recordsOf(load), caFile: undefined })
  }
}

/** The time includes the start of the client. */
async function runLoad(load: Load, target: Target, records: number): Promise<Run> {
  const isTls = load.mode === '-tls'
  const startMs = performance.now()
  await load.client[load.action]({
    port: isTls ? target.tlsPort : target.port,
    topic: topicOf(load),
    records,
    caFile: isTls ? target.tlsProperties['ssl.truststore.location'] : undefined,
  })
  return { records, bytes: records * EVENT_BYTES, seconds: (performance.now() - startMs) / 1000 }
}
