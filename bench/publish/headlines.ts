/** The README's figures, and those of three nodes. Each comes from three runs of its case, with newly started servers. */
import { code, table } from '../../tools/reference/markdown.ts'
import { numberText, ratioOf, ratioText } from './numbers.ts'
import type { Results } from './results.ts'
import { both, idleMemory, KAFKA, start } from './selection.ts'
import type { Pair } from './selection.ts'

/** A peer whose runs differ by a greater factor counts with its best run. */
const PEER_SPREAD_MAX = 1.5
const BEST_RUN_NOTE = '† Its runs differed by more than half, so all ratios are to its best run.'

interface Headline {
  readonly case: string
  readonly label: string
  readonly peer: string
  /** More is better if it ends with `/s`, and otherwise less. */
  readonly unit: string
  readonly pairOf: (results: Results, run: string) => Pair
}

const AT_EQUAL_DURABILITY: readonly Headline[] = [
  embedded('one caller', 'one durable record at a time'),
  embedded('64 callers', '64 durable records in flight'),
  replicated('one caller', 1),
  replicated('64 callers', 64),
  {
    case: 'day',
    label: 'broker at 1,000 records/s in and out: CPU a record',
    peer: KAFKA,
    unit: 'µs',
    pairOf: (results, run) => both(results, run, { load: 'day-flush' }, 'CPU µs'),
  },
]

const WITH_DEFAULTS: readonly Headline[] = [
  limit('batches of 75 records', 'plain-default'),
  limit('200 connections, one record at a time', 'single-default'),
  limit('8 consumers at different places of a backlog', 'backlog'),
  {
    case: 'start',
    label: 'start, to the first acknowledged record',
    peer: KAFKA,
    unit: 'ms',
    pairOf: start,
  },
  { case: 'memory', label: 'memory of an idle node', peer: KAFKA, unit: 'MB', pairOf: idleMemory },
]

const ALL = [...AT_EQUAL_DURABILITY, ...WITH_DEFAULTS]

/** Three JVMs on two cores need minutes for each load until they are warm, so there are few. */
export const THREE_NODE_LOADS = ['plain', 'single', 'backlog']
const THREE_NODES = THREE_NODE_LOADS.map((load) => limit(code(load), load, 'limit-3'))

/** The names under which the runs of a case keep their results. */
export function runsOf(name: string): string[] {
  const isRepeated = [...ALL, ...THREE_NODES].some((it) => it.case === name)
  return isRepeated ? [name, `${name}.2`, `${name}.3`] : [name]
}

/** Empty unless all runs have a result. Throws if one of them lacks a figure. */
export function headlines(results: Results): string[] {
  return paragraphsOf(results, {
    'both flush before they confirm': AT_EQUAL_DURABILITY,
    'one broker with default settings': WITH_DEFAULTS,
  })
}

/** Like {@link headlines}. */
export function threeNodes(results: Results): string[] {
  return paragraphsOf(results, { load: THREE_NODES })
}

function paragraphsOf(
  results: Results,
  rowsByTitle: Readonly<Record<string, readonly Headline[]>>,
): string[] {
  const runs = Object.values(rowsByTitle).flatMap((rows) => rows.flatMap((it) => runsOf(it.case)))
  if (!runs.every((run) => results.has(run))) return []
  const tables = Object.entries(rowsByTitle).map(([title, rows]) =>
    table(
      [title, 'Highwater', 'peer', 'ratio (range)'],
      rows.map((row) => rowOf(results, row)),
    ),
  )
  results.check()
  return [
    'Each row is the median of three runs, by its ratio.',
    ...tables,
    ...(tables.some((text) => text.includes('†')) ? [BEST_RUN_NOTE] : []),
  ]
}

function rowOf(results: Results, { case: name, label, peer, unit, pairOf }: Headline): string[] {
  const pairs = runsOf(name).map((run) => pairOf(results, run))
  const figures = pairs.map(({ theirs }) => theirs)
  const [least, most] = [Math.min(...figures), Math.max(...figures)]
  const isUnsteady = most > least * PEER_SPREAD_MAX
  const best = unit.endsWith('/s') ? most : least
  const [low, middle, high] = pairs
    .map((pair) => (isUnsteady ? { ours: pair.ours, theirs: best } : pair))
    .sort((a, b) => ratioOf(a) - ratioOf(b)) as [Pair, Pair, Pair]
  const [from, ratio, to] = [low, middle, high].map((pair) => ratioText(ratioOf(pair)))
  return [
    label,
    `${numberText(middle.ours)} ${unit}`,
    `${peer}: ${numberText(middle.theirs)}${isUnsteady ? ' †' : ''}`,
    `${ratio} (${from} to ${to})`,
  ]
}

function embedded(callers: string, load: string): Headline {
  const pairOf: Headline['pairOf'] = (results, run) => {
    const rate = (store: string) => results.figure(run, { case: load, store }, 'records/s')
    const forms = results.rows(run, { case: load, store: /^node:sqlite/ })
    const theirs = Math.max(...forms.map(({ store }) => rate(String(store))))
    return { ours: rate('highwater/log'), theirs }
  }
  const label = `embedded log, ${callers}`
  return { case: 'embedded', label, peer: 'node:sqlite', unit: 'commits/s', pairOf }
}

function replicated(callers: string, count: number): Headline {
  const pairOf: Headline['pairOf'] = (results, run) => {
    const rate = (system: string) =>
      results.figure(run, { figure: `commits/s, ${count} in flight` }, system)
    return { ours: rate('Highwater'), theirs: rate('etcd') }
  }
  const label = `state machine on three nodes, ${callers}`
  return { case: 'replicated', label, peer: 'etcd', unit: 'commits/s', pairOf }
}

function limit(label: string, load: string, name = 'limit'): Headline {
  const pairOf: Headline['pairOf'] = (results, run) => both(results, run, { load }, 'records/s')
  return { case: name, label, peer: KAFKA, unit: 'records/s', pairOf }
}
