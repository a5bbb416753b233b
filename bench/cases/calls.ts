/** Calls that wait for their answers, on warm servers in turns. bench/README.md has the method. */
import { kafkaJars } from '../../test/harness/apache.ts'
import { runOk } from '../../test/harness/processes.ts'
import { BATCH_LOADS, CALL_LOADS, JavaCallers } from '../calls/loads.ts'
import type { CallLoad, CallTurn, TakeTurn, Tuning } from '../calls/loads.ts'
import { startServers } from '../calls/servers.ts'
import type { CallServer } from '../calls/servers.ts'
import { compilerSecondsOf, cpuSecondsOf, geometricMean, median } from '../lib/figures.ts'
import { chosen } from '../lib/options.ts'
import type { BenchOptions } from '../lib/options.ts'
import { inTurns } from '../lib/rounds.ts'
import type { Row, Table } from '../lib/table.ts'
import type { Load } from '../limit/loads.ts'
import { takeTurn } from '../limit/turn.ts'
import { warmUp } from '../limit/warm-up.ts'
import { onDisk } from '../volume/setting.ts'
import type { Limited } from '../volume/setting.ts'

/** The lengths of a lead-in and a turn, in multiples of `--seconds`. Batches must first use up the volume's burst. */
const LENGTHS = { calls: [0.1, 1], batches: [2, 4] } as const
/** V8 needs far fewer calls than a JVM, so Highwater gets this share of the warm-up's times. */
const NODE_WARM_UP_SHARE = 1 / 3
/** A JVM counts as warm while its compilers take less than this share of its CPU time. */
const COMPILER_SHARE_MAX = 0.1

type AnyLoad = CallLoad | Load

/** One load on one server, under one tuning. */
interface Lane {
  readonly load: AnyLoad
  readonly tuning: Tuning
  readonly server: CallServer
  readonly take: TakeTurn
}

interface Measured extends CallTurn {
  readonly compilerShare: number
}

export async function callsCase(table: Table, options: BenchOptions): Promise<void> {
  await kafkaJars()
  for (const nodes of options.nodes) {
    const report = (row: Row): void => table.row({ nodes, disk: options.disk, ...row })
    const run = (limited: Limited) => compare(nodes, limited, report, options)
    await onDisk(options, nodes, run)
  }
}

async function compare(
  nodes: number,
  limited: Limited,
  report: (row: Row) => void,
  options: BenchOptions,
): Promise<void> {
  const hasBatches = nodes === 1 && options.tunings.includes('default')
  const loads = chosen<AnyLoad>([...CALL_LOADS, ...(hasBatches ? BATCH_LOADS : [])], options.loads)
  const callers = new JavaCallers()
  const servers = await startServers(nodes, options)
  try {
    const opened = loads.flatMap((load) => servers.flatMap((server) => open(load, server, callers)))
    const lanes = await Promise.all(opened)
    // A JVM stays warm while it waits, and a Highwater node does not.
    for (const isApache of [true, false]) {
      const group = lanes.filter(({ server }) => server.isApache === isApache)
      if (group.length > 0) for (const row of await warm(group, options)) report(row)
    }
    for (const ofLoad of Map.groupBy(lanes, ({ load }) => load).values()) {
      await runOk('sync', [])
      const all = await inTurns(ofLoad, options.rounds, (lane) => measure(lane, limited, options))
      for (const tuning of options.tunings) {
        const rivals = [...all].filter(([lane]) => lane.tuning === tuning)
        for (const [lane, turns] of rivals) report(rowOf(lane, turns, rivals[0]?.[1] ?? []))
      }
    }
  } finally {
    await callers.stop()
    await Promise.all(servers.map((server) => server.discard()))
  }
}

function open(load: AnyLoad, server: CallServer, callers: JavaCallers): Promise<Lane>[] {
  const { stage, pids, tunings } = server
  const takerOf = async (tuning: Tuning): Promise<TakeTurn> => {
    if (!('prepare' in load)) return callers.open(load, tuning, stage, pids)
    const drive = await load.prepare(stage, 0)
    return (leadInMs, durationMs) => takeTurn(drive, pids, leadInMs, durationMs)
  }
  return tunings
    .filter((tuning) => tuning === 'default' || !('prepare' in load))
    .map(async (tuning) => ({ load, tuning, server, take: await takerOf(tuning) }))
}

/** The lanes of a load run at once, so that one's waits are another's time. */
async function warm(lanes: readonly Lane[], options: BenchOptions): Promise<Row[]> {
  const { name, isApache, warmUpMsMin } = (lanes[0] as Lane).server
  const pass = async (): Promise<CallTurn[]> => {
    const turns = []
    for (const ofLoad of Map.groupBy(lanes, ({ load }) => load).values())
      turns.push(...(await Promise.all(ofLoad.map(({ take }) => take(0, 2 * options.durationMs)))))
    const rate = geometricMean(turns.map(({ recordsPerSecond }) => recordsPerSecond))
    console.error(`warming up ${name}: ${Math.round(rate)} a second`)
    return turns
  }
  const share = isApache ? 1 : NODE_WARM_UP_SHARE
  const { seconds, isSteady } = await warmUp(pass, share * warmUpMsMin, share * options.warmUpMsMax)
  return Array.from(new Set(lanes.map(({ server }) => server.name)), (server) => ({
    load: 'all',
    server,
    'warm-up s': Math.round(seconds),
    'stopped rising': isSteady ? 'yes' : 'no',
  }))
}

async function measure(
  { load, server, take }: Lane,
  limited: Limited,
  { durationMs }: BenchOptions,
): Promise<Measured> {
  const isBatches = 'prepare' in load
  const [leadIn, length] = isBatches ? LENGTHS.batches : LENGTHS.calls
  // What the last turn left in the page cache is not to be written to the device during this one.
  if (isBatches) await runOk('sync', [])
  const flushes = !server.isApache && server.stage.nodes === 1
  return limited(async () => {
    const [compilerBefore, allBefore] = [compilerSecondsOf(server.pids), cpuSecondsOf(server.pids)]
    const turn = await take(leadIn * durationMs, length * durationMs)
    const compilerSeconds = compilerSecondsOf(server.pids) - compilerBefore
    return { ...turn, compilerShare: compilerSeconds / (cpuSecondsOf(server.pids) - allBefore) }
  }, flushes)
}

function rowOf(lane: Lane, turns: readonly Measured[], ours: readonly Measured[]): Row {
  const of = (key: keyof Measured, all = turns): number =>
    median(all.map((turn) => turn[key] ?? NaN))
  const text = (key: keyof Measured): string => (Number.isNaN(of(key)) ? '' : of(key).toFixed(2))
  const ratios = ours.map(
    ({ recordsPerSecond }, round) => recordsPerSecond / (turns[round]?.recordsPerSecond ?? NaN),
  )
  const warmth = of('compilerShare') < COMPILER_SHARE_MAX ? 'yes' : 'no'
  return {
    load: lane.load.name,
    settings: lane.tuning,
    server: lane.server.name,
    'a second': Number(of('recordsPerSecond').toPrecision(4)),
    'p50 ms': text('p50Ms'),
    'p99 ms': text('p99Ms'),
    'CPU µs': Number(of('cpuMicros').toPrecision(3)),
    'server cores': text('serverCores'),
    'client cores': text('clientCores'),
    'ratio of rate': (of('recordsPerSecond', ours) / of('recordsPerSecond')).toFixed(2),
    'in the rounds': `${Math.min(...ratios).toFixed(2)}–${Math.max(...ratios).toFixed(2)}`,
    warm: lane.server.isApache ? `${warmth} (${text('compilerShare')})` : '',
  }
}
