/** The server as the limit: loads from a client that only replays prepared requests, on warm servers in turns. */
import { setTimeout as sleep } from 'node:timers/promises'
import { runOk } from '../../test/harness/processes.ts'
import { geometricMean, median, quantile, residentBytesOf } from '../lib/figures.ts'
import { chosen } from '../lib/options.ts'
import type { BenchOptions } from '../lib/options.ts'
import { inTurns } from '../lib/rounds.ts'
import type { Table } from '../lib/table.ts'
import { startEntrants, warmUpGroups } from '../limit/entrants.ts'
import type { Entrant } from '../limit/entrants.ts'
import { DEFAULT_LOADS, FLUSH_LOADS, LOADS } from '../limit/loads.ts'
import type { Drive, Load } from '../limit/loads.ts'
import { SmallProducer } from '../limit/small-producer.ts'
import type { Partition } from '../limit/stage.ts'
import { takeTurn } from '../limit/turn.ts'
import type { Turn } from '../limit/turn.ts'
import { warmUp } from '../limit/warm-up.ts'
import type { WarmUp } from '../limit/warm-up.ts'
import { onDisk } from '../volume/setting.ts'
import type { Limited } from '../volume/setting.ts'

/** Between the last start and the reading of idle memory. */
const REST_MS = 3000
/** The share of a turn's length that the load runs before it, unmeasured. */
const LEAD_IN = 0.1
/** A load must first use up the burst that the volume allows. */
const VOLUME_LEAD_IN_MS = 500
/** The length of a turn in the warm-up, as a share of one that counts. */
const WARM_UP_TURN = 0.5

interface TimedTurn extends Turn {
  /** Of the small producer's records. */
  readonly timesMs: readonly number[]
}

export async function limitCase(table: Table, options: BenchOptions): Promise<void> {
  for (const nodes of options.nodes) {
    const run = (limited: Limited) => compare(nodes, limited, table, options)
    await onDisk(options, nodes, run)
  }
}

async function compare(
  nodes: number,
  limited: Limited,
  table: Table,
  options: BenchOptions,
): Promise<void> {
  const loads = chosen([...LOADS, ...(nodes === 1 ? DEFAULT_LOADS : FLUSH_LOADS)], options.loads)
  const small = new SmallProducer()
  const entrants = await startEntrants(nodes, options)
  try {
    await sleep(REST_MS)
    const runners = entrants.map((entrant) => new Runner(entrant, small, table, options))
    for (const group of warmUpGroups(runners, options)) await warm(group, loads, options)
    for (const load of loads) {
      await inTurns(runners, options.rounds, (runner) => runner.measure(load, limited))
      for (const runner of runners)
        table.row({ nodes, ...loadRow(load, runner, runners[0] as Runner) })
    }
    for (const runner of runners)
      table.row({ nodes, ...summaryRow(loads, runner, runners[0] as Runner) })
  } finally {
    await small.stop()
    for (const entrant of entrants) await entrant.discard()
  }
}

async function warm(
  group: readonly Runner[],
  loads: readonly Load[],
  { warmUpMsMax }: BenchOptions,
): Promise<void> {
  for (const runner of group) await runner.prepare(loads)
  const pass = async (): Promise<Turn[]> => {
    const turns = []
    for (const load of loads) for (const runner of group) turns.push(await runner.warmUpTurn(load))
    const rate = geometricMean(turns.map(({ recordsPerSecond }) => recordsPerSecond))
    console.error(`warming up ${group[0]?.name}: ${Math.round(rate)} records/s`)
    return turns
  }
  const msMin = group.reduce((sum, { warmUpMsMin }) => sum + warmUpMsMin, 0)
  const { seconds, isSteady } = await warmUp(pass, msMin, group.length * warmUpMsMax)
  for (const runner of group) runner.warmedUp = { seconds: seconds / group.length, isSteady }
}

/** Puts the loads on one entrant, and keeps what it has measured. */
class Runner {
  readonly name: string
  readonly idleBytes: number
  readonly warmUpMsMin: number
  warmedUp: WarmUp = { seconds: 0, isSteady: false }
  /** Of each load's first turn, as a burst meets a server that has just started. */
  readonly firstRates = new Map<Load, number>()
  readonly #entrant: Entrant
  readonly #small: SmallProducer
  readonly #table: Table
  readonly #options: BenchOptions
  readonly #drives = new Map<Load, Drive>()
  readonly #turns = new Map<Load, TimedTurn[]>()
  #smallPartitions: readonly Partition[] = []

  constructor(entrant: Entrant, small: SmallProducer, table: Table, options: BenchOptions) {
    this.name = entrant.name
    this.idleBytes = residentBytesOf(entrant.pids)
    this.warmUpMsMin = entrant.warmUpMsMin
    this.#entrant = entrant
    this.#small = small
    this.#table = table
    this.#options = options
  }

  /** A short turn, which does not count. */
  async warmUpTurn(load: Load): Promise<Turn> {
    const turn = await this.#turn(load, 0, WARM_UP_TURN * this.#options.durationMs)
    if (!this.firstRates.has(load)) this.firstRates.set(load, turn.recordsPerSecond)
    return turn
  }

  async measure(load: Load, limited: Limited): Promise<void> {
    const { durationMs, disk } = this.#options
    const leadInMs = disk === 'volume' ? VOLUME_LEAD_IN_MS : LEAD_IN * durationMs
    // What the last turn left in the page cache is not to be written to the device during this one.
    await runOk('sync', [])
    const turn = await limited(() => this.#turn(load, leadInMs, durationMs), false)
    this.#turns.set(load, [...this.turnsOf(load), turn])
  }

  turnsOf(load: Load): readonly TimedTurn[] {
    return this.#turns.get(load) ?? []
  }

  medianOf(load: Load, key: keyof Turn): number {
    return median(this.turnsOf(load).map((turn) => turn[key]))
  }

  async prepare(loads: readonly Load[]): Promise<void> {
    const { stage } = this.#entrant
    this.#smallPartitions = await stage.topic('limit-small', stage.nodes, {})
    for (const load of loads)
      this.#drives.set(load, await load.prepare(stage, this.#options.backlogBytes))
  }

  /** A turn that fails is reported and taken once more, as a client would after a change of leader. */
  async #turn(load: Load, leadInMs: number, durationMs: number): Promise<TimedTurn> {
    const attempt = async (): Promise<TimedTurn> => {
      const drive = this.#drives.get(load) as Drive
      const [turn, timesMs] = await this.#small.beside(this.#smallPartitions, () =>
        takeTurn(drive, this.#entrant.pids, leadInMs, durationMs),
      )
      return { ...turn, timesMs }
    }
    try {
      return await attempt()
    } catch (error) {
      this.#table.note(`${this.name} repeats a turn of ${load.name}: ${String(error)}`)
      await this.prepare([load])
      return attempt()
    }
  }
}

/** Highwater's median divided by the other's. */
function ratioOf(load: Load, key: keyof Turn, runner: Runner, ours: Runner): number {
  return ours.medianOf(load, key) / runner.medianOf(load, key)
}

function loadRow(load: Load, runner: Runner, ours: Runner) {
  const turns = runner.turnsOf(load)
  const timesMs = turns.flatMap((turn) => turn.timesMs)
  const ratios = ours
    .turnsOf(load)
    .map(
      ({ recordsPerSecond }, round) => recordsPerSecond / (turns[round]?.recordsPerSecond ?? NaN),
    )
  return {
    load: load.name,
    server: runner.name,
    'records/s': Math.round(runner.medianOf(load, 'recordsPerSecond')),
    'at first': Math.round(runner.firstRates.get(load) ?? NaN),
    'CPU µs': runner.medianOf(load, 'cpuMicros').toPrecision(4),
    'records an answer': Math.round(runner.medianOf(load, 'recordsPerAnswer')),
    'server cores': runner.medianOf(load, 'serverCores').toFixed(2),
    'client cores': runner.medianOf(load, 'clientCores').toFixed(2),
    'p99 ms': quantile(timesMs, 0.99).toFixed(1),
    'peak MB': megabytes(peakBytesIn(turns)),
    'ratio of rate': ratioOf(load, 'recordsPerSecond', runner, ours).toFixed(2),
    'in the rounds': `${Math.min(...ratios).toFixed(2)}–${Math.max(...ratios).toFixed(2)}`,
    'ratio of CPU': ratioOf(load, 'cpuMicros', runner, ours).toFixed(2),
  }
}

function summaryRow(loads: readonly Load[], runner: Runner, ours: Runner) {
  const meanRatio = (key: keyof Turn): string =>
    geometricMean(loads.map((load) => ratioOf(load, key, runner, ours))).toFixed(2)
  return {
    load: 'all',
    server: runner.name,
    'mean ratio of rate': meanRatio('recordsPerSecond'),
    'mean ratio of CPU': meanRatio('cpuMicros'),
    'median ratio of rate': median(
      loads.map((load) => ratioOf(load, 'recordsPerSecond', runner, ours)),
    ).toFixed(2),
    'warm-up s': Math.round(runner.warmedUp.seconds),
    'stopped rising': runner.warmedUp.isSteady ? 'yes' : 'no',
    'idle MB': megabytes(runner.idleBytes),
    'peak MB': megabytes(peakBytesIn(loads.flatMap((load) => runner.turnsOf(load)))),
  }
}

function peakBytesIn(turns: readonly Turn[]): number {
  return Math.max(...turns.map(({ peakBytes }) => peakBytes))
}

function megabytes(bytes: number): number {
  return Math.round(bytes / 1e6)
}
