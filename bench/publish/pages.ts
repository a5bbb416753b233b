/** The figures between the markers of docs/benchmarks.md and README.md, and the chart beside them. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { projectRoot } from '../../test/harness/processes.ts'
import { code, table } from '../../tools/reference/markdown.ts'
import { callsParagraphs } from './calls.ts'
import { chart, CHART_TITLE } from './chart.ts'
import { headlines, mediansOf, rangesWithDefaults, runsOf, threeNodes } from './headlines.ts'
import { numberText, percentText, ratioOf, ratioText } from './numbers.ts'
import { caseOf } from './results.ts'
import type { CaseRun, Results } from './results.ts'
import { KAFKA, QUEUES, select } from './selection.ts'
import type { Labelled, Limit, LimitLoad, Pair, Selection } from './selection.ts'
import { volumeParagraphs } from './volume.ts'

const BEGIN = '<!-- npm run bench:publish writes from here -->'
const END = '<!-- to here -->'
const PAGE = 'docs/benchmarks.md'
const DAY =
  'An idempotent librdkafka producer writes 1,000 records a second to 6 partitions without linger, and one consumer reads them.'
const DEFAULTS = `Highwater acknowledges after the flush to disk, and ${KAFKA} before it.`
/** With more steal time than this, a section says that the machine was not idle. */
const STEAL_MAX = 0.05
const TRIAL = '**These figures are from a trial run. They mean nothing, and must not be released.**'

/**
 * The new text of each file, by its path in the project; null for one that is to be removed.
 * Throws if a figure or a marker is missing.
 */
export function pagesOf(all: Results, read = readPage): Record<string, string | null> {
  const results = all.complete(runsOf)
  const selection = select(results, mediansOf(results))
  const { day, byDefault, oneNode } = selection
  const warning = results.runs.some(({ trial }) => trial) ? [TRIAL] : []
  const picture = `![${CHART_TITLE}](benchmarks.svg)`
  const hardware = [...new Set(all.runs.map((run) => run.hardware))].join('; ')
  // Without a new result a section stays, unless its figures are from another machine or a trial.
  const old = read(PAGE)
  const kept = old.includes(`\n${hardware}.\n`) && !old.includes(TRIAL) ? old : ''
  const section = (
    title: string,
    cases: string[],
    paragraphs: readonly string[] = [],
  ): string[] => {
    const runs = results.runs.filter(({ name }) => cases.includes(name))
    const busy = busyHost(results.runs.filter(({ name }) => cases.includes(caseOf(name))))
    if (runs.length > 0) return [`## ${title}`, ...paragraphs, ...busy, measuredOn(runs)]
    return [`## ${title}`, sectionOf(kept, title) ?? 'Not measured.']
  }
  const page = [
    ...warning,
    ...section('An ordinary day', ['day'], day && [DAY, ...pairTable(day)]),
    ...section(
      'One node with default settings',
      ['limit'],
      byDefault && [DEFAULTS, ...pairTable(byDefault), rangesWithDefaults(results)],
    ),
    ...section('The embedded log', ['embedded'], embeddedParagraphs(selection)),
    ...section('The replicated log', ['replicated'], replicatedParagraphs(selection)),
    ...section(
      'One node without a flush',
      ['limit'],
      oneNode && limitParagraphs(oneNode).toSpliced(1, 0, picture),
    ),
    ...section('Three nodes', ['limit-3'], threeNodes(results)),
    ...section('Calls that wait, on one node', ['calls'], callsParagraphs(results, 'calls')),
    ...section(
      "Calls that wait, on a cloud's volume",
      ['calls-volume'],
      callsParagraphs(results, 'calls-volume'),
    ),
    ...section('Calls that wait, on three nodes', ['calls-3'], callsParagraphs(results, 'calls-3')),
    ...section('Start and memory', ['start', 'memory'], pairTable(costs(selection))),
    ...section('The job queue', ['queue'], queueParagraphs(selection)),
    ...section("A cloud's volume", ['volume'], volumeParagraphs(results)),
    ...section('The schema registry', ['registry'], registryParagraphs(selection)),
    '## The machine',
    `${hardware}.`,
  ]
  const summary = headlines(results, read('README.md'))
  return {
    [PAGE]: withBlock(PAGE, old, page),
    ...(summary.length > 0 && {
      'README.md': withBlock('README.md', read('README.md'), [...warning, ...summary]),
    }),
    ...((oneNode !== undefined || kept === '') && {
      'docs/benchmarks.svg': oneNode === undefined ? null : chart(oneNode.loads),
    }),
  }
}

function readPage(path: string): string {
  return readFileSync(join(projectRoot, path), 'utf8')
}

function withBlock(path: string, text: string, paragraphs: readonly string[]): string {
  const begin = text.indexOf(BEGIN)
  const end = text.indexOf(END, begin)
  if (begin < 0 || end < 0) throw new Error(`${path} needs the lines ${BEGIN} and ${END}`)
  return [text.slice(0, begin) + BEGIN, ...paragraphs, text.slice(end)].join('\n\n')
}

/** The text below the heading, up to the next one. */
function sectionOf(page: string, title: string): string | undefined {
  return page.split(`\n## ${title}\n\n`)[1]?.split('\n\n## ')[0]
}

function busyHost(runs: readonly CaseRun[]): string[] {
  const most = Math.max(...runs.map(({ steal }) => steal))
  return most > STEAL_MAX
    ? [`**The machine's host took up to ${percentText(most)} of the cores' time.**`]
    : []
}

function measuredOn(runs: readonly CaseRun[]): string {
  const times = new Set(runs.map(({ day, commit }) => `Commit ${commit}, ${day}`))
  const options = runs.map(({ name, args }) =>
    code([name, ...args].join(' ').replaceAll(/ (?!--)/g, '=')),
  )
  return `${[...times].join('; ')}: ${options.join(', ')}.`
}

function limitParagraphs(limit: Limit): string[] {
  const { loads, warmUpSeconds, stillRising } = limit
  const slashed = ({ ours, theirs }: Pair): string => `${numberText(ours)}/${numberText(theirs)}`
  const rows = loads.map((load) => [
    `${code(load.name)}: ${load.title}`,
    numberText(load.rate.ours),
    numberText(load.rate.theirs),
    ratioText(ratioOf(load.rate)),
    ratioText(ratioOf(load.cpu)),
    slashed(load.p99Ms),
  ])
  const clientCores = Math.max(
    ...loads.flatMap(({ clientCores: { ours, theirs } }) => [ours, theirs]),
  )
  const rising =
    stillRising.length === 0
      ? 'Both had stopped getting faster.'
      : `**${stillRising.join(' and ')} may not have been fully warm.**`
  return [
    verdict(limit),
    table(['load', 'Highwater, records/s', KAFKA, 'ratio', 'CPU ratio', 'p99, ms'], rows),
    `The warm-up took ${slashed(warmUpSeconds)} s. ${rising} The client used at most ${clientCores} of its one core.`,
  ]
}

function verdict(limit: Limit): string {
  const slower = slowerLoads(limit).map(({ name }) => code(name))
  return [
    `In the geometric mean, Highwater has **${ratioText(limit.meanRateRatio)} times** ${KAFKA}'s rate (median ${ratioText(limit.medianRateRatio)}), at ${ratioText(limit.meanCpuRatio)} times its CPU for a record.`,
    slower.length === 0
      ? `${KAFKA} is faster in none of these loads.`
      : `**${KAFKA} is faster** in ${new Intl.ListFormat('en-GB').format(slower)}.`,
  ].join(' ')
}

function slowerLoads({ loads }: Limit): LimitLoad[] {
  return loads.filter(({ rate }) => rate.ours < rate.theirs)
}

function costs({ start, idleMemory, oneNode }: Selection): Labelled[] {
  const peak = oneNode && {
    label: 'most memory of a node under load',
    ...oneNode.peakMemory,
    unit: 'MB',
  }
  return [start, idleMemory, peak].filter((cost) => cost !== undefined)
}

function pairTable(pairs: readonly Labelled[]): string[] {
  const rows = pairs.map((pair) => [
    pair.label,
    `${numberText(pair.ours)} ${pair.unit}`,
    `${numberText(pair.theirs)} ${pair.unit}`,
    ratioText(ratioOf(pair)),
  ])
  return rows.length === 0 ? [] : [table(['', 'Highwater', KAFKA, 'ratio'], rows)]
}

function embeddedParagraphs({ embedded }: Selection): string[] {
  if (embedded === undefined) return []
  const cell = (pair: Pair): string => `${numberText(pair.ours)} (${ratioText(ratioOf(pair))}×)`
  const rows = embedded.commits.map(({ label, reference, byDefault, blocking, inThread }) => [
    label,
    cell(byDefault),
    cell(blocking),
    `${numberText(byDefault.theirs)} (${reference})`,
    numberText(inThread),
  ])
  const machine = embedded.machine.map(({ label, byDefault, blocking }) => [
    label,
    cell(byDefault),
    cell(blocking),
    numberText(byDefault.theirs),
  ])
  const history = embedded.history.map(({ label, plain, zstd }) => [
    label,
    cell(plain),
    cell(zstd),
    numberText(plain.theirs),
  ])
  return [
    table(
      [
        'durable records/s',
        '`highwater/log`',
        'with `blockingFlush`',
        'reference',
        'node:sqlite in a thread',
      ],
      rows,
    ),
    table(
      ['transfers/s of 64 callers, beside', 'state machine', 'with `blockingFlush`', 'reference'],
      machine,
    ),
    table(['small JSON changes', '`highwater/log`', 'with zstd', 'node:sqlite'], history),
  ]
}

function replicatedParagraphs({ replicated = [] }: Selection): string[] {
  const rows = replicated.map((pair) => [
    pair.label,
    numberText(pair.ours),
    numberText(pair.theirs),
    ratioText(ratioOf(pair)),
  ])
  return [table(['a state machine on three nodes', 'Highwater', 'etcd', 'ratio'], rows)]
}

function queueParagraphs({ queue }: Selection): string[] {
  if (queue === undefined) return []
  const rows = queue.rows.map(({ label, figures }) => [label, ...figures.map(numberText)])
  return [
    `At concurrency 100, \`highwater/queue\` has **${ratioText(ratioOf(queue.atHundred))} times** the rate of the faster peer.`,
    table(['', ...QUEUES], rows),
  ]
}

function registryParagraphs({ registry }: Selection): string[] {
  if (registry === undefined) return []
  const { sizes, lookUps, withFlush, withoutFlush } = registry
  const p99 = ({ p99Ms, registrationRate }: typeof withFlush): string =>
    `${numberText(p99Ms.theirs)} to ${numberText(p99Ms.ours)} ms (**${ratioText(ratioOf(p99Ms))}×**, at ${numberText(registrationRate)} registrations/s)`
  const rows = sizes.map(({ versionCount, loadMs, addedMegabytes }) => [
    numberText(versionCount),
    `${numberText(loadMs)} ms`,
    `${numberText(addedMegabytes)} MB`,
  ])
  return [
    [
      `It answers ${numberText(lookUps.ours)} pipelined look-ups by id a second, **${ratioText(ratioOf(lookUps))} times** the rate of bare \`node:http\`.`,
      `Unpaused registering takes a producer's p99 from ${p99(withFlush)} if its topic flushes, and otherwise from ${p99(withoutFlush)}.`,
      'Both vary severalfold between runs.',
    ].join(' '),
    table(['versions of 1 KB', 'time to load', 'added memory'], rows),
  ]
}
