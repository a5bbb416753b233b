/** Which figures the pages show, and which rows of the cases they come from. */
import { geometricMean, median } from '../lib/figures.ts'
import { dayLoads } from '../limit/day.ts'
import { DEFAULT_LOADS, LOADS } from '../limit/loads.ts'
import { ratioOf } from './numbers.ts'
import type { Pattern, Results, Where } from './results.ts'

const OURS = 'Highwater'
export const KAFKA = 'Apache Kafka'
export const QUEUES = [OURS, 'BullMQ', 'pg-boss']

/** A figure of Highwater, and the same figure of the reference. */
export interface Pair {
  readonly ours: number
  readonly theirs: number
}

/** A pair as a row of a table. */
export interface Labelled extends Pair {
  readonly label: string
  readonly unit: string
}

/** The median of three runs, if headlines.ts lists this figure. It replaces that of the first run. */
export type MedianOf = (name: string, load?: string) => Pair | undefined

export type Limit = ReturnType<typeof limit>
export type LimitLoad = Limit['loads'][number]
export type Selection = ReturnType<typeof select>

/** A part is undefined if its case has no result. Throws if a result lacks figures, and names them all. */
export function select(results: Results, medianOf: MedianOf) {
  const part = <T>(
    name: string,
    of: (results: Results, name: string, medianOf: MedianOf) => T,
  ): T | undefined => (results.has(name) ? of(results, name, medianOf) : undefined)
  const selection = {
    day: part('day', day),
    byDefault: part('limit', byDefault),
    oneNode: part('limit', limit),
    start: part('start', () => ({ ...start(results, 'start'), ...medianOf('start') })),
    idleMemory: part('memory', () => ({ ...idleMemory(results, 'memory'), ...medianOf('memory') })),
    embedded: part('embedded', embedded),
    replicated: part('replicated', replicated),
    queue: part('queue', queue),
    registry: part('registry', registry),
  }
  results.check()
  return selection
}

/** One column of the rows of both servers. */
export function both(results: Results, name: string, where: Where, column: string): Pair {
  const of = (server: string): number => results.figure(name, { ...where, server }, column)
  return { ours: of(OURS), theirs: of(KAFKA) }
}

function day(results: Results, name: string, medianOf: MedianOf): Labelled[] {
  return dayLoads().map(({ name: load, title }) => ({
    label: `CPU a record, ${title}`,
    ...both(results, name, { load }, 'CPU µs'),
    ...medianOf(name, load),
    unit: 'µs',
  }))
}

function byDefault(results: Results, name: string, medianOf: MedianOf): Labelled[] {
  return DEFAULT_LOADS.map(({ name: load, title }) => ({
    label: title,
    ...both(results, name, { load }, 'records/s'),
    ...medianOf(name, load),
    unit: 'records/s',
  }))
}

function limit(results: Results, caseName: string, medianOf: MedianOf) {
  const pair = (load: string, column: string): Pair => both(results, caseName, { load }, column)
  const loads = LOADS.map(({ name, title }) => ({
    name,
    title,
    rate: medianOf(caseName, name) ?? pair(name, 'records/s'),
    cpu: pair(name, 'CPU µs'),
    clientCores: pair(name, 'client cores'),
    p99Ms: pair(name, 'p99 ms'),
  }))
  const rateRatios = loads.map(({ rate }) => ratioOf(rate))
  return {
    loads,
    meanRateRatio: geometricMean(rateRatios),
    medianRateRatio: median(rateRatios),
    meanCpuRatio: geometricMean(loads.map(({ cpu }) => ratioOf(cpu))),
    peakMemory: pair('all', 'peak MB'),
    warmUpSeconds: pair('all', 'warm-up s'),
    stillRising: [OURS, KAFKA].filter(
      (server) =>
        results.rows(caseName, { load: 'all', server, 'stopped rising': 'yes' }).length === 0,
    ),
  }
}

export function start(results: Results, name: string): Labelled {
  const of = (server: string): number =>
    results.figure(name, { case: /^exec to first/ }, `${server}, ms`)
  return {
    label: 'start, to the first acknowledged record',
    ours: of(OURS),
    theirs: of(KAFKA),
    unit: 'ms',
  }
}

export function idleMemory(results: Results, name: string): Labelled {
  return {
    label: 'memory of an idle node',
    ...both(results, name, { case: 'memory, idle' }, 'MB'),
    unit: 'MB',
  }
}

function embedded(results: Results, name: string, medianOf: MedianOf) {
  /** The reference is the fastest of the stores that fit `peers`. */
  const load = (label: string, row: string, peers: RegExp) => {
    const rate = (store: Pattern): number => results.figure(name, { case: row, store }, 'records/s')
    const [best] = results
      .rows(name, { case: row, store: peers })
      .map(({ store }) => ({ store: String(store), rate: rate(String(store)) }))
      .toSorted((a, b) => b.rate - a.rate)
    const theirs = best?.rate ?? rate(peers)
    const reference = best?.store.split(',')[0] ?? ''
    const pair = medianOf(name, row) ?? { ours: rate('highwater/log'), theirs }
    return {
      label,
      reference,
      // The README's peer is always node:sqlite.
      byDefault: reference === 'node:sqlite' ? pair : { ours: pair.ours, theirs },
      blocking: { ours: rate('highwater/log, blockingFlush'), theirs },
      inThread: rate('node:sqlite, in a thread'),
    }
  }
  const machine = (label: string, reference: string) => {
    const rate = (store: string): number =>
      results.figure(name, { case: 'a state machine with 64 callers', store }, 'records/s')
    const theirs = rate(reference)
    return {
      label,
      byDefault: { ours: rate('highwater/log'), theirs },
      blocking: { ours: rate('highwater/log, blockingFlush'), theirs },
    }
  }
  const history = (label: string, row: string, column: string) => {
    const of = (store: Pattern): number => results.figure(name, { case: row, store }, column)
    const theirs = of(/^node:sqlite/)
    return {
      label,
      plain: { ours: of('highwater/log'), theirs },
      zstd: { ours: of('highwater/log, zstd'), theirs },
    }
  }
  const anyPeer = /^(better-sqlite3|node:sqlite|classic-level|lmdb)/
  return {
    commits: [
      load('one at a time', 'one durable record at a time', /^(better-sqlite3|node:sqlite), WAL/),
      load('64 in flight', '64 durable records in flight', anyPeer),
      load('512 in flight', '512 durable records in flight', anyPeer),
    ],
    machine: [
      machine(
        'node:sqlite, which logs each and updates both balances',
        'node:sqlite, with balances',
      ),
      machine('node:sqlite, which only logs each', 'node:sqlite, only logs'),
      machine('a bare fold over the log', 'highwater/log, a bare fold'),
    ],
    history: [
      history('read, records/s', 'read', 'records/s'),
      history('replayed, records/s', 'replay', 'records/s'),
      history('bytes on disk for each', 'on disk', 'bytes/record'),
    ],
  }
}

function replicated(results: Results, name: string, medianOf: MedianOf) {
  return results.rows(name, {}).map(({ figure }) => {
    const of = (system: string): number => results.figure(name, { figure: String(figure) }, system)
    const label = String(figure)
    return { label, ours: of(OURS), theirs: of('etcd'), ...medianOf(name, label) }
  })
}

/** Each row has one figure for each of {@link QUEUES}. */
function queue(results: Results, name: string) {
  const figuresOf = (figure: string): number[] =>
    QUEUES.map((column) => results.figure(name, { figure }, column))
  const [ours = NaN, ...peers] = figuresOf('jobs/s, concurrency 100')
  return {
    atHundred: { ours, theirs: Math.max(...peers) },
    rows: results
      .rows(name, {})
      .map(({ figure }) => ({ label: String(figure), figures: figuresOf(String(figure)) })),
  }
}

function registry(results: Results, name: string) {
  const restart = (size: string, column: string): number =>
    results.figure(name, { case: 'restart', registry: size }, column)
  const lookUps = (server: Pattern): number =>
    results.figure(name, { case: /^look-up by id, 16 /, server }, 'requests/s')
  const producer = (flush: 'with' | 'without') => {
    const of = (beside: string, column: string): number =>
      results.figure(name, { case: `producer, ${flush} flush`, beside }, column)
    return {
      registrationRate: of('registrations', 'registrations/s'),
      p99Ms: { ours: of('registrations', 'p99 ms'), theirs: of('nothing', 'p99 ms') },
    }
  }
  const sizes = results.rows(name, { case: 'restart', registry: /^[1-9]/ })
  return {
    sizes: sizes
      .map((row) => String(row['registry']))
      .map((size) => ({
        versionCount: parseInt(size),
        loadMs: restart(size, 'first request ms'),
        addedMegabytes: restart(size, 'MB') - restart('0 versions', 'MB'),
      })),
    lookUps: { ours: lookUps(OURS), theirs: lookUps(/^floor/) },
    withFlush: producer('with'),
    withoutFlush: producer('without'),
  }
}
