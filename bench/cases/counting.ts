/** A store and Kafka Streams count by key from topic to topic, exactly once. bench/README.md has the method. */
import { join } from 'node:path'
import { compiled, kafkaJars, startJavaLoad } from '../../test/harness/apache.ts'
import { singleNodeSettings } from '../../test/harness/broker.ts'
import { Child, projectRoot, runOk, temporaryFolder } from '../../test/harness/processes.ts'
import { CountedTopics, KEYS } from '../counting/topics.ts'
import {
  compilerSecondsOf,
  cpuSecondsOf,
  median,
  peakBytesOf,
  quantile,
  resetPeakOf,
} from '../lib/figures.ts'
import { chosen } from '../lib/options.ts'
import type { BenchOptions } from '../lib/options.ts'
import { inTurns } from '../lib/rounds.ts'
import { startApache, startHighwater } from '../lib/servers.ts'
import type { Node } from '../lib/servers.ts'
import type { Table } from '../lib/table.ts'

const FOLDER = join(import.meta.dirname, '..', 'counting')
const WARM_UP_MS = { store: 10_000, streams: 30_000 }

interface Entrant {
  readonly name: string
  readonly title: string
  /** For Kafka Streams: what differs from its defaults. */
  readonly settings?: readonly string[]
  readonly mayMerge?: boolean
  readonly checkout?: string
}

const ENTRANTS: readonly Entrant[] = [
  { name: 'store', title: 'store' },
  {
    name: 'uncached',
    title: 'Kafka Streams, no cache',
    settings: ['statestore.cache.max.bytes=0'],
  },
  { name: 'default', title: 'Kafka Streams, defaults', settings: [], mayMerge: true },
]

interface Counter extends Entrant {
  readonly child: Child
  readonly topics: CountedTopics
  /** Of its last burst. It sizes the next one. */
  recordsPerSecond: number
}

type Turn = Awaited<ReturnType<typeof turnOf>>

export async function countingCase(table: Table, options: BenchOptions): Promise<void> {
  const { apache, against, durationMs, rounds, warmUpMsMax } = options
  const broker = await (apache ? startApache() : startHighwater(singleNodeSettings))
  const others = against.map((checkout, at) => ({ name: `store${at}`, title: checkout, checkout }))
  const counters: Counter[] = []
  for (const entrant of [...chosen(ENTRANTS, options.loads), ...others])
    counters.push(await start(entrant, broker))
  // The store comes last, because an idle Node drops its compiled code.
  for (const counter of counters.toReversed()) {
    const warmUpMs = Math.min(warmUpMsMax, WARM_UP_MS[counter.settings ? 'streams' : 'store'])
    await counter.topics.burst(1)
    for (const endMs = performance.now() + warmUpMs; performance.now() < endMs;)
      await burstOf(counter, broker, durationMs / 2)
    await counter.topics.trickle(durationMs / 2)
  }
  const all = await inTurns(counters, rounds, (counter) => turnOf(counter, broker, durationMs))
  for (const { child, topics } of counters) {
    child.endStdin()
    await child.ended
    await topics.close()
  }
  await broker.stop()
  report(table, broker, all)
}

async function start(entrant: Entrant, { port }: Node): Promise<Counter> {
  const { name, settings, mayMerge = false, checkout = projectRoot } = entrant
  const topics = await CountedTopics.create(port, name, mayMerge)
  const args = [`127.0.0.1:${port}`, name]
  const child = await (settings === undefined
    ? new Child(process.execPath, [join(FOLDER, 'program.ts'), ...args, checkout])
    : startStreams([...args, temporaryFolder('streams'), ...settings]))
  return { ...entrant, child, topics, recordsPerSecond: KEYS }
}

async function startStreams(args: readonly string[]): Promise<Child> {
  const jars = await kafkaJars('streams')
  const classes = await compiled(join(FOLDER, 'Counting.java'), jars)
  return startJavaLoad('Counting', args, { jars, classes })
}

async function burstOf(counter: Counter, broker: Node, durationMs: number) {
  const pids = [counter.child.pid]
  const passes = Math.ceil((counter.recordsPerSecond * durationMs) / 1000 / KEYS)
  const records = passes * KEYS
  const [cpu, brokerCpu] = [cpuSecondsOf(pids), cpuSecondsOf(broker.pids)]
  const [compiling, startMs] = [compilerSecondsOf(pids), performance.now()]
  const results = await counter.topics.burst(passes).catch((cause: unknown) => {
    throw new Error(`${counter.title} has failed: ${counter.child.lastWords()}`, { cause })
  })
  counter.recordsPerSecond = (1000 * records) / (performance.now() - startMs)
  const cpuSeconds = cpuSecondsOf(pids) - cpu
  return {
    rate: counter.recordsPerSecond,
    resultShare: results / records,
    cpuMicros: (1e6 * cpuSeconds) / records,
    brokerMicros: (1e6 * (cpuSecondsOf(broker.pids) - brokerCpu)) / records,
    compilerShare: (compilerSecondsOf(pids) - compiling) / cpuSeconds,
  }
}

async function turnOf(counter: Counter, broker: Node, durationMs: number) {
  const { pid } = counter.child
  await runOk('sync', ['--file-system', broker.folder])
  resetPeakOf(pid)
  const burst = await burstOf(counter, broker, durationMs)
  await runOk('sync', ['--file-system', broker.folder])
  const cpu = cpuSecondsOf([pid])
  const delaysMs = await counter.topics.trickle(durationMs / 2)
  return {
    ...burst,
    p50: median(delaysMs),
    p99: quantile(delaysMs, 0.99),
    trickleMicros: (1e6 * (cpuSecondsOf([pid]) - cpu)) / delaysMs.length,
    megabytes: peakBytesOf(pid) / 1e6,
  }
}

function report(table: Table, broker: Node, all: ReadonlyMap<Counter, Turn[]>): void {
  const [ours = []] = all.values()
  for (const [{ title }, turns] of all) {
    const of = (key: keyof Turn, some = turns): number => median(some.map((it) => it[key]))
    const ratio = (key: keyof Turn): string => (of(key, ours) / of(key)).toFixed(2)
    table.row({
      broker: broker.name,
      program: title,
      'records/s': Math.round(of('rate')),
      'results a record': of('resultShare').toFixed(2),
      'CPU, µs': of('cpuMicros').toFixed(1),
      "broker's CPU, µs": of('brokerMicros').toFixed(1),
      'compilers, %': Math.round(100 * of('compilerShare')),
      'resident MB': Math.round(of('megabytes')),
      'p50, ms': of('p50').toFixed(1),
      'p99, ms': of('p99').toFixed(1),
      'CPU at 1,000/s, µs': Math.round(of('trickleMicros')),
      'ratio of rate': ratio('rate'),
      'of memory': ratio('megabytes'),
      'of p50': ratio('p50'),
    })
  }
}
