import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { BATCH_LOADS, CALL_LOADS, TUNINGS } from '../../bench/calls/loads.ts'
import type { Row } from '../../bench/lib/table.ts'
import { DEFAULT_LOADS, LOADS } from '../../bench/limit/loads.ts'
import { headlines, runsOf } from '../../bench/publish/headlines.ts'
import { pagesOf } from '../../bench/publish/pages.ts'
import { Results } from '../../bench/publish/results.ts'

const rows = [
  { case: 'load', server: 'Highwater', 'records/s': 10, ratio: '1.50 [1.40, 1.60]' },
  { case: 'load', server: 'Highwater, flushed', 'records/s': 'cannot run here' },
]
const resultsOf = (): Results => new Results([], new Map([['java', rows]]))

test('a text picks the row that has exactly that text', () => {
  const results = resultsOf()
  expect(results.figure('java', { server: 'Highwater' }, /^rat/)).toBe(1.5)
  expect(() => results.check()).not.toThrow()
})

test.each([
  ['no row', { server: 'Apache Kafka' }, /case java, row { server: 'Apache Kafka' }.*found \[\]/],
  ['two rows', { case: 'load' }, /row { case: 'load' }, column 'records\/s'/],
  ['no number', { server: /flushed/ }, /cannot run here/],
])('a figure with %s is an error that names it', (_, where, message) => {
  const results = resultsOf()
  results.figure('java', where, 'records/s')
  expect(() => results.check()).toThrow(message)
})

/** Highwater has twice Apache Kafka's rate, but half of it in `backlog`. */
function limitRows(server: string): Row[] {
  const isOurs = server === 'Highwater'
  const rateOf = (load: string): number => (isOurs === (load === 'backlog') ? 100_000 : 200_000)
  const others = { server, 'CPU µs': '1.000', 'client cores': '0.25', 'p99 ms': '12.5' }
  return [
    ...[...LOADS, ...DEFAULT_LOADS].map(({ name }) => ({
      load: name,
      'records/s': rateOf(name),
      ...others,
    })),
    {
      load: 'all',
      server,
      'peak MB': 150,
      'warm-up s': 90,
      'stopped rising': isOurs ? 'yes' : 'no',
    },
  ]
}

const SERVERS = ['Highwater', 'Apache Kafka']
const STORES = [
  'highwater/log',
  'highwater/log, blockingFlush',
  'highwater/log, zstd',
  'better-sqlite3, WAL, FULL',
  'node:sqlite, in a thread',
]
const BANK_RATES = {
  'highwater/log': 3000,
  'highwater/log, blockingFlush': 3300,
  'highwater/log, a bare fold': 4000,
  'node:sqlite, with balances': 2000,
  'node:sqlite, only logs': 5000,
}
const ROWS: Record<string, Row[]> = {
  day: SERVERS.flatMap((server) =>
    ['day', 'day-flush'].map((load) => ({ load, server, 'CPU µs': 300 })),
  ),
  limit: SERVERS.flatMap(limitRows),
  'limit-3': SERVERS.flatMap(limitRows),
  calls: callsRows(100),
  'calls-volume': callsRows(100),
  'calls-3': callsRows(100),
  volume: volumeRows(100),
  start: [
    { case: 'exec to first acknowledged produce', 'Highwater, ms': 1, 'Apache Kafka, ms': 2 },
  ],
  memory: SERVERS.map((server) => ({ case: 'memory, idle', server, MB: '70' })),
  embedded: [
    'one durable record at a time',
    '64 durable records in flight',
    '512 durable records in flight',
    'read',
    'replay',
    'on disk',
  ]
    .flatMap((name): Row[] =>
      STORES.map((store) => ({ case: name, store, 'records/s': 1000, 'bytes/record': 70 })),
    )
    .concat(
      Object.entries(BANK_RATES).map(([store, rate]) => ({
        case: 'a state machine with 64 callers',
        store,
        'records/s': rate,
      })),
    ),
  replicated: replicatedRows(100, 100),
  queue: [
    ...[100, 1].flatMap((count) => [`jobs/s, concurrency ${count}`, `adds/s, ${count} in flight`]),
    ...[50, 99].map((percent) => `add to handler, p${percent}, ms`),
    ...['server', 'worker'].flatMap((part) => [0, 1e6].map((n) => `${part}'s MB, ${n} waiting`)),
  ].map((figure) => ({ figure, Highwater: 9000, BullMQ: 1000, 'pg-boss': 3000 })),
  registry: [
    ...[0, 1_000, 10_000].map((count) => ({
      case: 'restart',
      registry: `${count} versions`,
      'first request ms': 50 + count / 50,
      MB: 90 + count / 500,
    })),
    ...Object.entries({ Highwater: 30_000, 'floor: node:http': 40_000 }).map(([server, rate]) => ({
      case: 'look-up by id, 16 in flight on a connection',
      server,
      'requests/s': rate,
    })),
    ...['producer, with flush', 'producer, without flush'].flatMap((name, index) => [
      { case: name, beside: 'nothing', 'registrations/s': 0, 'p99 ms': 2 - index },
      { case: name, beside: 'registrations', 'registrations/s': 400, 'p99 ms': 3 },
    ]),
  ],
}

/** Apache Kafka makes 100 calls a second by default, and `tuned` when it is tuned. */
function callsRows(ours: number, tuned = 200, warm = 'yes (0.02)'): Row[] {
  return [...CALL_LOADS, ...BATCH_LOADS].flatMap(({ name: load }) =>
    TUNINGS.flatMap((settings) => [
      { load, settings, server: 'Highwater', 'a second': ours, warm: '' },
      { load, settings, server: '../before', 'a second': 1, warm: '' },
      {
        load,
        settings,
        server: 'Apache Kafka',
        ...(settings === 'tuned' ? { 'a second': tuned, warm } : { 'a second': 100, warm: 'yes' }),
      },
    ]),
  )
}

function volumeRows(Highwater: number, kafka = 50): Row[] {
  const ours = { Highwater }
  return [
    {
      load: 'embedded',
      figure: 'commits/s',
      ...ours,
      'node:sqlite': 40,
      'SQLite with fdatasync': 200,
    },
    ...['batches of 16 KB, records/s', "a neighbour's p99 beside them, ms"].map((figure) => ({
      load: 'node',
      figure,
      ...ours,
      'Apache Kafka': kafka,
    })),
    { load: 'queue', figure: 'p99, ms', ...ours, BullMQ: 50, 'pg-boss': 400 },
  ]
}

function replicatedRows(Highwater: number, etcd: number): Row[] {
  return [1, 64].map((count) => ({ figure: `commits/s, ${count} in flight`, Highwater, etcd }))
}

test.each([
  [[100, 150, 120], '300 commits/s | etcd: 120 | 2.50 (1.00 to 4.00)'],
  [[100, 200, 120], '300 commits/s | etcd: 200 † | 1.50 (0.75 to 2.00)'],
])('with a peer at %j, the README says: %s', (theirs, text) => {
  const all = new Map(
    Object.entries(ROWS).flatMap(([name, it]) => runsOf(name).map((run) => [run, it] as const)),
  )
  for (const [at, run] of runsOf('replicated').entries())
    all.set(run, replicatedRows([400, 150, 300][at] ?? 0, theirs[at] ?? 0))
  expect(headlines(new Results([], all), '').join('')).toContain(`64 callers | ${text} |`)
})

/** Later runs repeat the first, unless they are given. Null stands for one that has failed. */
function pagesFrom(
  given: Record<string, Row[] | null>,
  old?: string,
  steals: Record<string, number> = {},
) {
  const rowsOfRuns = new Map<string, Row[]>()
  for (const [name, rowsOfRun] of Object.entries(given)) {
    if (rowsOfRun === null) rowsOfRuns.delete(name)
    else for (const run of runsOf(name)) rowsOfRuns.set(run, rowsOfRun)
  }
  const args = '--nodes 1 --apache --seconds 1.5 --rounds 4 --warm-seconds 180'.split(' ')
  const how = { args, trial: false, day: 'day', commit: 'abc', hardware: 'word '.repeat(30) }
  const runs = Array.from(rowsOfRuns.keys(), (name) => ({ name, ...how, steal: steals[name] ?? 0 }))
  const pages = pagesOf(new Results(runs, rowsOfRuns), old === undefined ? undefined : () => old)
  return { page: pages['docs/benchmarks.md'] ?? '', readme: pages['README.md'] ?? '' }
}

const pageOf = (...args: Parameters<typeof pagesFrom>): string => pagesFrom(...args).page
const published = (path: string): string =>
  readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8')

/** The README's rows whose own figure no row of the page has. A row that names the same peer must have all three. */
function rowsOnlyInReadme({ page, readme }: ReturnType<typeof pagesFrom>): string[] {
  const found = [...readme.matchAll(/\| ([\d,.]+) \S+ \| [^|]+: ([\d,.]+)(?: †)? \| ([\d.]+) \(/g)]
  expect(found).toHaveLength(10)
  const lines = page.split('\n').map((line) => line.split(/[ (×]/))
  const hasOtherPeer = (words: string[]): boolean => /better-sqlite3|level|lmdb/.test(words.join())
  return found
    .filter(
      ([, ...figures]) =>
        !lines.some((words) =>
          figures.slice(0, hasOtherPeer(words) ? 1 : 3).every((it) => words.includes(it)),
        ),
    )
    .map(([row]) => row)
}

test('the published page has each figure of the README', () => {
  const [page, readme] = [published('docs/benchmarks.md'), published('README.md')]
  expect(rowsOnlyInReadme({ page, readme })).toEqual([])
})

test('the page has the figures of the README also if the first run is not the median', () => {
  const raised = (row: Row): Row =>
    Object.fromEntries(
      Object.entries(row).map(([key, value]) => [key, Number(value) * 1.1 || value]),
    )
  const second = Object.entries(ROWS).map(([name, it]) => [`${name}.2`, it.map(raised)] as const)
  const third = second.map(([name, it]) => [name.replace('.2', '.3'), it] as const)
  const pages = pagesFrom({ ...ROWS, ...Object.fromEntries([...second, ...third]) })
  expect(pages.readme).toContain('| 330 µs |')
  expect(rowsOnlyInReadme(pages)).toEqual([])
})

test('a case changes its own rows of the README, and only with all three runs', () => {
  const { readme } = pagesFrom({
    day: ROWS['day'] as Row[],
    start: ROWS['start'] as Row[],
    'start.3': null,
  })
  const before = published('README.md')
  expect(readme.split('\n').filter((line) => !before.includes(line))).toEqual([
    expect.stringContaining('CPU a record | 300 µs |'),
  ])
})

test('a section says if the host has taken much time in one of its runs', () => {
  const sections = pageOf(ROWS, undefined, { 'day.2': 0.4, 'day.3': 0.1, start: 0.05 }).split(
    '\n## ',
  )
  expect(sections.filter((text) => text.includes('host took'))).toEqual([
    expect.stringMatching(/^An ordinary day.* up to 40 % /s),
  ])
})

test('a row of the volume is the median run, held against the better peer', () => {
  const page = pageOf({
    volume: volumeRows(300),
    'volume.2': volumeRows(100),
    'volume.3': volumeRows(150),
  })
  expect(page).toContain('| commits/s | 150 | 40 | 200 | 0.75 (0.50 to 1.50) |')
  expect(page).toContain('| p99, ms | 150 | 50 | 400 | 3.00 (2.00 to 6.00) |')
})

test("the README wins with more records and loses with more time, and has the volume's figures if the peer is unsteady", () => {
  const pages = pagesFrom({
    ...ROWS,
    'volume.2': volumeRows(100, 10),
    'volume.3': volumeRows(100, 80),
  })
  expect(pages.readme).toContain(
    '| 100 records/s | Apache Kafka: 50 | 2.00 (1.25 to 10.00) | win |',
  )
  expect(pages.readme).toContain('| 100 ms | Apache Kafka: 50 | 2.00 (1.25 to 10.00) | lose |')
  expect(pages.readme).toContain('| etcd: 100 | 1.00 (1.00 to 1.00) | tie |')
  expect(rowsOnlyInReadme(pages)).toEqual([])
})

test('the README calls it a tie if one run wins and another loses', () => {
  const { readme } = pagesFrom({ ...ROWS, 'volume.2': volumeRows(25) })
  expect(readme).toContain('| 100 records/s | Apache Kafka: 50 | 2.00 (0.50 to 2.00) | tie |')
})

test('a row of calls has the median run under each of the settings', () => {
  const page = pageOf({
    calls: callsRows(300),
    'calls.2': callsRows(100),
    'calls.3': callsRows(150),
  })
  expect(page).toContain(
    '| one consumer commits offsets | 150 | 100 | 1.50 (1.00 to 3.00) | 150 | 200 | 0.75 (0.50 to 1.50) |',
  )
  expect(page).toContain(
    '| batches of 75 records, records/s | 150 | 100 | 1.50 (1.00 to 3.00) |  |  |  |',
  )
  expect(page).not.toContain('‡')
})

test('a row of calls says if Apache Kafka was cold or much faster in one of its runs', () => {
  const page = pageOf({ 'calls-3': callsRows(100), 'calls-3.3': callsRows(100, 400, 'no (0.30)') })
  expect(page).toContain(
    '| 100 | 100 | 1.00 (1.00 to 1.00) | 100 | 400 † ‡ | 0.25 (0.25 to 0.25) |',
  )
  expect(page).toMatch(/^† .*\n\n‡ .*not warm/m)
})

test('the whole page says where Apache Kafka is faster or was not warm', () => {
  const page = pageOf(ROWS)
  expect(page).toContain('**1.80 times**')
  expect(page).toContain('**Apache Kafka is faster** in `backlog`.')
  expect(page).toContain('**Apache Kafka may not have been fully warm.**')
  expect(page).not.toContain('Not measured')
})

test('the page names the cases that have no result', () => {
  const page = pageOf({ limit: SERVERS.flatMap(limitRows) })
  expect(page).toContain('## Three nodes\n\nNot measured.')
})

test("three nodes count against Apache Kafka's best of three runs, and never by one run", () => {
  const warm = SERVERS.flatMap(limitRows).map((row) =>
    row['server'] === 'Highwater' ? row : { ...row, 'records/s': 400_000 },
  )
  expect(pageOf({ ...ROWS, 'limit-3.2': warm })).toContain(
    '| `plain` | 200,000 records/s | Apache Kafka: 400,000 † | 0.50 (0.50 to 0.50) |',
  )
  expect(pageOf({ 'limit-3': warm, 'limit-3.2': null })).toContain(
    '## Three nodes\n\nNot measured.',
  )
})

test('a section without a new result stays, unless its figures are from another machine', () => {
  const whole = pageOf(ROWS)
  expect(pageOf({ queue: ROWS['queue'] as Row[] }, whole)).toBe(whole)
  const elsewhere = whole.replace('word word', 'another machine')
  expect(pageOf({ queue: ROWS['queue'] as Row[] }, elsewhere)).toContain(
    '## Three nodes\n\nNot measured.',
  )
})

test('the state machine is held against both forms of SQLite, and a bare fold', () => {
  const page = pageOf(ROWS)
  expect(page).toContain('updates both balances | 3,000 (1.50×) | 3,300 (1.65×) | 2,000 |')
  expect(page).toContain('only logs each | 3,000 (0.60×) | 3,300 (0.66×) | 5,000 |')
  expect(page).toContain('over the log | 3,000 (0.75×)')
})

test('the queue is held against the faster of its peers', () => {
  const page = pageOf(ROWS)
  expect(page).toContain('**3.00 times** the rate of the faster peer')
  expect(page).toContain('| jobs/s, concurrency 1 | 9,000 | 1,000 | 3,000 |')
})

test('the registry is held against an empty one, a bare server and a producer that is alone', () => {
  const page = pageOf(ROWS)
  expect(page).toContain('| 1,000 | 70 ms | 2 MB |\n| 10,000 | 250 ms | 20 MB |')
  expect(page).toContain('**0.75 times** the rate of bare')
  expect(page).toContain('from 2 to 3 ms (**1.50×**, at 400 registrations/s) if its topic flushes')
})

test('a result that lacks figures is refused with all of them', () => {
  expect(() => pageOf({ limit: limitRows('Highwater'), embedded: [] })).toThrow(
    /case limit.*Apache Kafka.*case embedded.*better-sqlite3/s,
  )
})
