/** The README's figures, and those of three nodes. Each comes from three runs of its case, with newly started servers. */
import { code, table } from '../../tools/reference/markdown.ts'
import { numberText, ratioOf, ratioText } from './numbers.ts'
import type { Results } from './results.ts'
import { both, idleMemory, KAFKA, start } from './selection.ts'
import type { MedianOf, Pair } from './selection.ts'

/** A peer whose runs differ by a greater factor counts with its best run. */
const PEER_SPREAD_MAX = 1.5
export const MEDIAN_NOTE = 'Each row is the median of three runs, by its ratio.'
export const BEST_RUN_NOTE =
  '† Its runs differed by more than half, so all ratios are to its best run.'
const COLUMNS = ['Highwater', 'peer', 'ratio (range)']

interface Headline {
  readonly case: string
  /** Which figure of the case, if it has several. */
  readonly load?: string
  readonly label: string
  readonly peer: string
  /** More is better if it ends with `/s`, and otherwise less. */
  readonly unit: string
  readonly pairOf: (results: Results, run: string) => Pair
  /** Each ratio is to the peer's figure of the same run, however much its runs differ. */
  readonly isPaired?: boolean
}

/** Each load that suits Highwater stands beside one that does not. */
const AT_EQUAL_DURABILITY: readonly Headline[] = [
  embedded('64 callers', '64 durable records in flight'),
  embedded('one caller', 'one durable record at a time'),
  replicated('64 callers', 64),
  replicated('one caller', 1),
  volume('broker on a simulated cloud volume, batches of 16 KB', 'batches of 16 KB', 'records/s'),
  volume('p99 of another producer meanwhile', "a neighbour's p99 beside them", 'ms'),
  {
    case: 'day',
    load: 'day-flush',
    label: 'broker at 1,000 records/s in and out: CPU a record',
    peer: KAFKA,
    unit: 'µs',
    pairOf: (results, run) => both(results, run, { load: 'day-flush' }, 'CPU µs'),
  },
]

const ONE_BROKER: readonly Headline[] = [
  {
    case: 'start',
    label: 'start, to the first acknowledged record',
    peer: KAFKA,
    unit: 'ms',
    pairOf: start,
  },
  { case: 'memory', label: 'memory of an idle node', peer: KAFKA, unit: 'MB', pairOf: idleMemory },
  limit('8 consumers at different places of a backlog', 'backlog'),
]

/** Only Highwater flushes in these, so they stand in docs/benchmarks.md and not in the README. */
const WITH_DEFAULTS: readonly Headline[] = [
  limit('batches of 75 records', 'plain-default'),
  limit('200 connections, one record at a time', 'single-default'),
]

const ALL = [...AT_EQUAL_DURABILITY, ...ONE_BROKER, ...WITH_DEFAULTS]

/** Three JVMs on two cores need minutes for each load until they are warm, so there are few. */
export const THREE_NODE_LOADS = ['plain', 'single', 'backlog']
const THREE_NODES = THREE_NODE_LOADS.map((load) => limit(code(load), load, 'limit-3'))

/** The cases that have no row in the README, and run three times too. */
const ALSO_REPEATED = ['calls', 'calls-volume', 'calls-3']

/** The names under which the runs of a case keep their results. */
export function runsOf(name: string): string[] {
  const isRepeated =
    ALSO_REPEATED.includes(name) || [...ALL, ...THREE_NODES].some((it) => it.case === name)
  return isRepeated ? [name, `${name}.2`, `${name}.3`] : [name]
}

/** The medians, for the tables of docs/benchmarks.md that have these figures. */
export function mediansOf(results: Results): MedianOf {
  return (name, load) => {
    const headline = ALL.find((it) => it.case === name && it.load === load)
    return headline && sortedRuns(results, headline).pairs[1]
  }
}

/** A case without a result keeps its rows in `readme`. Throws if a result lacks a figure. */
export function headlines(results: Results, readme: string): string[] {
  const keptRow = ({ label }: Headline): string[] =>
    readme
      .split('\n')
      .find((line) => line.startsWith(`| ${label} |`))
      ?.slice(2, -2)
      .split(' | ') ?? [label, 'not measured', '', '', '']
  const rowsOf = (rows: readonly Headline[]): string[][] =>
    rows.map((row) =>
      results.has(row.case) ? [...rowOf(results, row), verdictOf(results, row)] : keptRow(row),
    )
  if (!ALL.some((row) => results.has(row.case))) return []
  return paragraphsOf(results, [...COLUMNS, 'we'], {
    'both flush before they confirm': rowsOf(AT_EQUAL_DURABILITY),
    'one broker': rowsOf(ONE_BROKER),
  })
}

/** Names the rows with default settings that are medians, with their ranges. */
export function rangesWithDefaults(results: Results): string {
  const ranges = WITH_DEFAULTS.map((row) => {
    const [from, , to] = sortedRuns(results, row).pairs.map((pair) => ratioText(ratioOf(pair)))
    return `"${row.label}" (${from} to ${to})`
  })
  return `The rows ${ranges.join(' and ')} are medians of three runs.`
}

/** Empty without a result. Throws if it lacks a figure. */
export function threeNodes(results: Results): string[] {
  if (!results.has('limit-3')) return []
  return paragraphsOf(results, COLUMNS, { load: THREE_NODES.map((row) => rowOf(results, row)) })
}

function paragraphsOf(
  results: Results,
  columns: readonly string[],
  rowsByTitle: Readonly<Record<string, string[][]>>,
): string[] {
  results.check()
  const tables = Object.entries(rowsByTitle).map(([title, rows]) =>
    table([title, ...columns], rows),
  )
  return [
    MEDIAN_NOTE,
    ...tables,
    ...(tables.some((text) => text.includes('†')) ? [BEST_RUN_NOTE] : []),
  ]
}

/** By rising ratio. */
export function sortedRuns(
  results: Results,
  { case: name, unit, pairOf, isPaired }: Pick<Headline, 'case' | 'unit' | 'pairOf' | 'isPaired'>,
) {
  const measured = runsOf(name).map((run) => pairOf(results, run))
  const figures = measured.map(({ theirs }) => theirs)
  const [least, most] = [Math.min(...figures), Math.max(...figures)]
  const isUnsteady = !isPaired && most > least * PEER_SPREAD_MAX
  const best = unit.endsWith('/s') ? most : least
  const pairs = measured
    .map(({ ours, theirs }) => ({ ours, theirs: isUnsteady ? best : theirs }))
    .sort((a, b) => ratioOf(a) - ratioOf(b)) as [Pair, Pair, Pair]
  return { pairs, isUnsteady }
}

function rowOf(results: Results, headline: Headline): string[] {
  const { label, peer, unit } = headline
  const { pairs, isUnsteady } = sortedRuns(results, headline)
  const [from, ratio, to] = pairs.map((pair) => ratioText(ratioOf(pair)))
  return [
    label,
    `${numberText(pairs[1].ours)} ${unit}`,
    `${peer}: ${numberText(pairs[1].theirs)}${isUnsteady ? ' †' : ''}`,
    `${ratio} (${from} to ${to})`,
  ]
}

/**
 * A ratio alone does not say it: more is better for a rate, and worse for a time. It is a tie unless
 * all three runs agree.
 */
function verdictOf(results: Results, headline: Headline): string {
  const { pairs } = sortedRuns(results, headline)
  const ratios = pairs.map((pair) => Number(ratioText(ratioOf(pair))))
  const hasMore = ratios.every((ratio) => ratio > 1)
  if (!hasMore && !ratios.every((ratio) => ratio < 1)) return 'tie'
  return hasMore === headline.unit.endsWith('/s') ? 'win' : 'lose'
}

/** It is paired because the page's table of the volume is, and both must show the same figures. */
function volume(label: string, name: string, unit: string): Headline {
  const figure = `${name}, ${unit}`
  const pairOf: Headline['pairOf'] = (results, run) => {
    const of = (server: string) => results.figure(run, { load: 'node', figure }, server)
    return { ours: of('Highwater'), theirs: of(KAFKA) }
  }
  return { case: 'volume', load: figure, label, peer: KAFKA, unit, pairOf, isPaired: true }
}

function embedded(callers: string, load: string): Headline {
  const pairOf: Headline['pairOf'] = (results, run) => {
    const rate = (store: string) => results.figure(run, { case: load, store }, 'records/s')
    const forms = results.rows(run, { case: load, store: /^node:sqlite/ })
    const theirs = Math.max(...forms.map(({ store }) => rate(String(store))))
    return { ours: rate('highwater/log'), theirs }
  }
  const label = `embedded log, ${callers}`
  return { case: 'embedded', load, label, peer: 'node:sqlite', unit: 'commits/s', pairOf }
}

function replicated(callers: string, count: number): Headline {
  const load = `commits/s, ${count} in flight`
  const pairOf: Headline['pairOf'] = (results, run) => {
    const rate = (system: string) => results.figure(run, { figure: load }, system)
    return { ours: rate('Highwater'), theirs: rate('etcd') }
  }
  const label = `state machine on three nodes, ${callers}`
  return { case: 'replicated', load, label, peer: 'etcd', unit: 'commits/s', pairOf }
}

function limit(label: string, load: string, name = 'limit'): Headline {
  const pairOf: Headline['pairOf'] = (results, run) => both(results, run, { load }, 'records/s')
  return { case: name, load, label, peer: KAFKA, unit: 'records/s', pairOf }
}
