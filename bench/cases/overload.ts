/** Three nodes are offered 1, 2 and 10 times what they can take: by producers, by consumers and by new connections. */
import { setTimeout as sleep } from 'node:timers/promises'
import { describeConfigs } from '#client/admin'
import { TestClient } from '../../test/harness/client.ts'
import { besideBusyLoops } from '../lib/busy-loops.ts'
import { incidentsText } from '../lib/cluster-watch.ts'
import { startApacheCluster, startHighwaterCluster } from '../lib/clusters.ts'
import type { Cluster } from '../lib/clusters.ts'
import { Crowd } from '../lib/crowd.ts'
import { figuresOf, mebibytes, quantile } from '../lib/figures.ts'
import type { Kind } from '../lib/habits.ts'
import type { BenchOptions } from '../lib/options.ts'
import { Stage } from '../lib/overload-stage.ts'
import type { Load, Measured } from '../lib/overload-stage.ts'
import type { Table } from '../lib/table.ts'
import { RETENTION } from './produce.ts'

interface Source {
  readonly kind: Kind
  /** How many offer what the nodes can take. Ten times as many ask each node for more than its memory budget, or open 500 connections to it at once. */
  readonly clients: number
  readonly unit: string
}

const SOURCES: readonly Source[] = [
  { kind: 'producers', clients: 30, unit: 'MB/s' },
  { kind: 'consumers', clients: 120, unit: 'MB/s' },
  { kind: 'new connections', clients: 150, unit: '/s' },
]
/** The capacity is the better rate of these shares of the clients, when nothing holds them back. */
const PROBE_SHARES = [1 / 5, 1]
const FACTORS = [1, 2, 10]
/** The lengths of the runs, in `--seconds`. */
const LENGTHS = { rest: 1, probe: 1.25, cell: 3.25 }
/** The aims hold at this factor. */
const AIMED_FACTOR = 10
const AIMED_SHARE = 0.9

const SETTINGS = { ...RETENTION, 'min.insync.replicas': '2' }

interface Product {
  readonly start: () => Promise<Cluster>
  /** For each source, in `--seconds`. */
  readonly warmUpLength: number
  /** What is required of it makes the command fail. */
  readonly isJudged: boolean
}

const HIGHWATER: Product = {
  start: () => startHighwaterCluster({ ...SETTINGS, 'log.flush.before.ack': 'false' }),
  warmUpLength: 1,
  isJudged: true,
}

const APACHE: Product = {
  // By default, its retention begins only after 30 s.
  start: () => startApacheCluster({ ...SETTINGS, 'log.initial.task.delay.ms': '2000' }),
  warmUpLength: 6,
  isJudged: false,
}

/** The figures that have an aim. */
type Aimed = ReadonlyMap<Kind, { readonly share: number; readonly p99Ms: number }>

export async function overloadCase(table: Table, options: BenchOptions): Promise<void> {
  const ours = await overload(table, HIGHWATER, options)
  const theirs = options.apache ? await overload(table, APACHE, options) : undefined
  for (const [kind, { share, p99Ms }] of ours) {
    const name = `overload, ${AIMED_FACTOR}× ${kind}`
    const note = (figure: string, aim: string, isMet: boolean): void =>
      table.note(`${name}: ${figure}; the aim is ${aim}: ${isMet ? 'met' : 'missed'}`)
    note(`${share.toFixed(2)} of the best rate`, `at least ${AIMED_SHARE}`, share >= AIMED_SHARE)
    const theirMs = theirs?.get(kind)?.p99Ms
    if (theirMs === undefined) continue
    const aim = `at most Apache Kafka's ${theirMs.toFixed(0)} ms`
    note(`the small client's p99 is ${p99Ms.toFixed(0)} ms`, aim, p99Ms <= theirMs)
  }
}

async function overload(table: Table, product: Product, options: BenchOptions): Promise<Aimed> {
  const { durationMs, busyLoops } = options
  const crowd = await Crowd.start()
  const cluster = await product.start()
  const client = new TestClient(cluster.bootstrap)
  try {
    const stage = new Stage(cluster, client, crowd)
    await stage.createTopics()
    await sleep(LENGTHS.rest * durationMs)
    const limits = await memoryLimitsOf(table, cluster, client)
    await stage.fill()
    const trial = new Trial(table, {
      product,
      server: cluster.name,
      stage,
      limits,
      unitMs: durationMs,
    })
    for (const source of SOURCES) await trial.warmUp(source)
    await besideBusyLoops(busyLoops, async () => {
      for (const source of SOURCES) await trial.measure(source)
    })
    return trial.aimed
  } finally {
    await crowd.stop()
    await client.close()
    await cluster.discard()
  }
}

/** Each node's present size plus twice its budget. Infinity if it has none, as Apache Kafka by default. */
async function memoryLimitsOf(
  table: Table,
  cluster: Cluster,
  client: TestClient,
): Promise<number[]> {
  const idleBytes = cluster.pids.map((pid) => figuresOf(pid).residentBytes)
  const configs = await describeConfigs(client, { kind: 'broker', name: '1' })
  const budgetBytes = Number(configs.find(({ name }) => name === 'queued.max.request.bytes')?.value)
  if (Number.isNaN(budgetBytes)) throw new Error(`${cluster.name} does not tell its memory budget`)
  const budget = budgetBytes > 0 ? `a budget of ${mebibytes(budgetBytes)} MiB` : 'no budget'
  table.note(`overload: ${cluster.name}'s idle nodes have ${listed(idleBytes)} MiB, and ${budget}`)
  return idleBytes.map((bytes) => (budgetBytes > 0 ? bytes + 2 * budgetBytes : Infinity))
}

interface Setup {
  readonly product: Product
  readonly server: string
  readonly stage: Stage
  /** Of each node's memory, in bytes. */
  readonly limits: readonly number[]
  /** `--seconds` */
  readonly unitMs: number
}

/** The runs on one cluster. After a run from which it does not recover, the others are left out. */
class Trial {
  readonly aimed = new Map<Kind, { share: number; p99Ms: number }>()
  readonly #table: Table
  readonly #setup: Setup
  #isBroken = false

  constructor(table: Table, setup: Setup) {
    this.#table = table
    this.#setup = setup
  }

  /** With the fewest clients, so that it overloads nothing. */
  async warmUp({ kind, clients }: Source): Promise<void> {
    await this.#run(`warm-up of ${kind}`, {
      kind,
      clients: clients * Math.min(...PROBE_SHARES),
      offeredRate: null,
      durationMs: this.#setup.product.warmUpLength * this.#setup.unitMs,
    })
  }

  async measure(source: Source): Promise<void> {
    const { kind, clients } = source
    const capacity = await this.#capacityFor(source)
    const cells = new Map<number, Measured>()
    for (const factor of FACTORS) {
      const measured = await this.#run(`${factor}× ${kind}`, {
        kind,
        clients: factor * clients,
        offeredRate: factor * capacity,
        durationMs: LENGTHS.cell * this.#setup.unitMs,
      })
      if (measured !== null) cells.set(factor, measured)
    }
    const best = Math.max(capacity, ...Array.from(cells.values(), ({ rate }) => rate))
    for (const [factor, measured] of cells) this.#report(source, factor, capacity, best, measured)
  }

  async #capacityFor({ kind, clients }: Source): Promise<number> {
    const durationMs = LENGTHS.probe * this.#setup.unitMs
    let capacity = 0
    for (const share of PROBE_SHARES) {
      const load = { kind, clients: clients * share, offeredRate: null, durationMs }
      const measured = await this.#run(`${load.clients} ${kind} at full speed`, load)
      capacity = Math.max(capacity, measured?.rate ?? 0)
    }
    if (capacity === 0 && !this.#isBroken) {
      this.#isBroken = true
      this.#complain(`${kind} at full speed`, `nothing was acknowledged in ${durationMs} ms`)
    }
    return capacity
  }

  /** Runs the load, and checks what is required. Returns null if the cluster was broken before. */
  async #run(name: string, load: Load): Promise<Measured | null> {
    if (this.#isBroken) return null
    const measured = await this.#setup.stage.run(load)
    const { peakBytes, ended, fencedIds, shrinks, breakdown } = measured
    for (const { id } of ended) this.#complain(name, `node ${id} ended`)
    for (const id of fencedIds) this.#complain(name, `node ${id} was fenced`)
    for (const [index, limit] of this.#setup.limits.entries()) {
      const peak = peakBytes[index] ?? NaN
      const sizes = `${mebibytes(peak)} MiB, allowed are ${mebibytes(limit)}`
      if (peak > limit) this.#complain(name, `node ${index + 1} had ${sizes}`)
    }
    if (shrinks > 0) this.#table.note(this.#about(name, `in-sync sets shrank ${shrinks} times`))
    if (breakdown !== null) this.#complain(name, `the cluster did not recover. ${breakdown}`)
    this.#isBroken = breakdown !== null
    return measured
  }

  #report(source: Source, factor: number, capacity: number, best: number, cell: Measured): void {
    const { kind, unit } = source
    const share = cell.rate / best
    const p99Ms = quantile(cell.smallMs, 0.99)
    if (factor === AIMED_FACTOR) this.aimed.set(kind, { share, p99Ms })
    this.#table.row({
      overload: `${factor}× ${kind}`,
      server: this.#setup.server,
      offered: `${(factor * capacity).toFixed(0)} ${unit}`,
      acknowledged: `${cell.rate.toFixed(0)} ${unit}`,
      'of the best': share.toFixed(2),
      'small client p99 (worst) ms': `${p99Ms.toFixed(0)} (${quantile(cell.smallMs, 1).toFixed(0)})`,
      'peak MiB': listed(cell.peakBytes),
      'limit MiB': listed(this.#setup.limits),
      incidents: incidentsText(cell),
      'timeouts, errors, cuts': [cell.timeouts, cell.errors, cell.cuts].join(', '),
      'cores of the load': cell.coreShare.toFixed(2),
    })
  }

  #complain(name: string, text: string): void {
    if (this.#setup.product.isJudged) this.#table.miss(this.#about(name, text))
    else this.#table.note(this.#about(name, text))
  }

  #about(name: string, text: string): string {
    return `overload, ${this.#setup.server}, ${name}: ${text}`
  }
}

function listed(bytes: readonly number[]): string {
  return bytes.map((each) => (Number.isFinite(each) ? mebibytes(each) : '-')).join(', ')
}
