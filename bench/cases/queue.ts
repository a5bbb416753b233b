/** `highwater/queue` beside BullMQ on Redis and pg-boss on PostgreSQL. bench/README.md has the method. */
import { projectRoot } from '../../test/harness/processes.ts'
import { median, quantile } from '../lib/figures.ts'
import { chosen } from '../lib/options.ts'
import type { BenchOptions } from '../lib/options.ts'
import { inTurns } from '../lib/rounds.ts'
import type { Table } from '../lib/table.ts'
import { startOurs, startPeers, stopSystem } from '../queue/systems.ts'
import type { System } from '../queue/systems.ts'
import {
  addTurn,
  idleTurn,
  latencyTurn,
  memoryTurn,
  startIdling,
  workTurn,
} from '../queue/turns.ts'

/** One number for each system, in their order. */
interface Figure {
  readonly label: string
  readonly values: readonly number[]
  readonly isMoreBetter?: boolean
}

type Measure = (systems: readonly System[], options: BenchOptions) => Promise<Figure[]>

/** By concurrency, for turns of a second. */
const WARM_UP_JOBS = { 1: 4_000, 100: 40_000 }

const IDLE_QUEUES = 100
/**
 * One after the other, for turns of a second. In the first, V8 still collects what the creation of
 * the queues has left. The second spans five of a queue's heartbeats, and three of its polls.
 */
const IDLE_WINDOWS = [
  { queues: 'idle queues, just created', restMs: 10_000, forMs: 20_000 },
  { queues: 'idle queues', restMs: 15_000, forMs: 45_000 },
]

const LOADS: ReadonlyArray<{ readonly name: string; readonly measure: Measure }> = [
  { name: 'work-100', measure: working(100) },
  { name: 'work-1', measure: working(1) },
  { name: 'add-100', measure: adding(100) },
  { name: 'add-1', measure: adding(1) },
  { name: 'add-ids-100', measure: adding(100, true) },
  { name: 'add-ids-1', measure: adding(1, true) },
  { name: 'latency', measure: latency },
  { name: 'memory', measure: memory },
  // It comes last, because it leaves its workers.
  { name: 'idle', measure: idle },
]

export async function queueCase(table: Table, options: BenchOptions): Promise<void> {
  const loads = chosen(LOADS, options.loads)
  const systems = await startSystems(options)
  if (!options.peers) table.note('BullMQ and pg-boss, and their servers, are installed by --peers')
  for (const { measure } of loads) {
    for (const { label, values, isMoreBetter = false } of await measure(systems, options)) {
      const [ours = NaN, ...others] = values
      const best = isMoreBetter ? Math.max(...others) : Math.min(...others)
      const cells = systems.map(
        ({ name }, at) => [name, Number(values[at]?.toPrecision(3))] as const,
      )
      table.row({
        figure: label,
        ...Object.fromEntries(cells),
        ...(others.length > 0 && { 'to the best other': (ours / best).toFixed(2) }),
      })
    }
  }
  for (const system of systems) await stopSystem(system)
}

async function startSystems({ against, peers }: BenchOptions): Promise<System[]> {
  const systems = [await startOurs('Highwater', projectRoot)]
  for (const checkout of against) systems.push(await startOurs(checkout, checkout))
  return peers ? [...systems, ...(await startPeers())] : systems
}

/** The results of each system's turns, without those of a first round that warms it up. */
async function warmTurns<R>(
  systems: readonly System[],
  rounds: number,
  turn: (system: System) => Promise<R>,
): Promise<R[][]> {
  const all = await inTurns(systems, 1 + rounds, turn)
  return Array.from(all.values(), (results) => results.slice(1))
}

function working(concurrency: keyof typeof WARM_UP_JOBS): Measure {
  return async (systems, { rounds, durationMs }) => {
    // V8 compiles by the number of calls, so all get the same jobs first, however long they take.
    const warmUpJobs = (WARM_UP_JOBS[concurrency] * durationMs) / 1000
    const rates = await inTurns(systems, 1, (system) => workTurn(system, concurrency, warmUpJobs))
    // Each backlog is as large as the system's last rate suggests for one turn.
    const all = await warmTurns(systems, rounds, async (system) => {
      const [lastRate = 0] = rates.get(system) ?? []
      const rate = await workTurn(system, concurrency, (lastRate * durationMs) / 1000)
      rates.set(system, [rate])
      return rate
    })
    const label = `jobs/s, concurrency ${concurrency}`
    return [{ label, values: all.map(median), isMoreBetter: true }]
  }
}

function adding(loops: number, hasIds = false): Measure {
  return async (systems, { rounds, durationMs }) => {
    const all = await warmTurns(systems, rounds, (it) => addTurn(it, loops, durationMs, hasIds))
    const label = `adds/s${hasIds ? ' with ids' : ''}, ${loops} in flight`
    return [{ label, values: all.map(median), isMoreBetter: true }]
  }
}

async function idle(systems: readonly System[], { durationMs }: BenchOptions): Promise<Figure[]> {
  const scale = durationMs / 1000
  await Promise.all(systems.map((system) => startIdling(system, IDLE_QUEUES)))
  const figures: Figure[] = []
  for (const { queues, restMs, forMs } of IDLE_WINDOWS) {
    // Side by side, because together they leave the machine almost idle.
    const all = await Promise.all(systems.map((it) => idleTurn(it, scale * restMs, scale * forMs)))
    for (const part of ['server', 'worker'] as const) {
      figures.push({
        label: `${part}'s % of a core, ${IDLE_QUEUES} ${queues}`,
        values: all.map((cores) => 100 * cores[part]),
      })
    }
  }
  return figures
}

async function latency(systems: readonly System[], options: BenchOptions): Promise<Figure[]> {
  const { rounds, durationMs } = options
  const all = await warmTurns(systems, rounds, (system) => latencyTurn(system, durationMs))
  return [50, 99].map((percent) => ({
    label: `add to handler, p${percent}, ms`,
    values: all.map((turns) => quantile(turns.flat(), percent / 100)),
  }))
}

/** In new processes, because a resident set still shows the loads before. */
async function memory(_used: readonly System[], options: BenchOptions): Promise<Figure[]> {
  const figures: Figure[] = []
  for (const jobs of [0, options.waitingJobs]) {
    const systems = await startSystems(options)
    // Side by side, because filling is slow and no time is measured.
    const all = await Promise.all(systems.map((system) => memoryTurn(system, jobs)))
    for (const system of systems) await stopSystem(system)
    for (const part of ['server', 'worker'] as const) {
      figures.push({
        label: `${part}'s MB, ${jobs.toLocaleString('en-US')} waiting`,
        values: all.map((bytes) => bytes[part] / 1e6),
      })
    }
  }
  return figures.toSorted((one, other) => one.label.localeCompare(other.label))
}
