/**
 * node tools/break-conditions.ts [--modules NAME,...] [--seed N] [--count N] [--only N,...] [--minutes N] [--list]
 * node tools/break-conditions.ts --flushes [--only PATH,...] [--resume] [--list] [TEST_FILE...]
 *
 * Measures how many mistakes the tests notice. It picks `if` statements of the modules at random, and
 * makes one condition at a time always true or always false.
 *
 * First the modules' own tests run unbroken, to find those in which each mistake would change something.
 * Only these run with the mistake, the nearest and quickest first, until one fails. For the mistakes that are
 * left, it does the same with the tests outside the modules. All run as deep as `TEST_DEPTH` says.
 *
 * With `--flushes` it deletes each flush of the product instead, or those below the paths of `--only`.
 * It exits with 1 unless each fails a test, or follows a comment that begins "No test can see this flush".
 * `--resume` keeps what the last run has found, and leaves out the tests that it has finished.
 *
 * It changes the sources in place and restores them, so use a checkout in which nobody else works.
 */
import { globSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { parseArgs } from 'node:util'
import { projectRoot, temporaryFolder } from '../test/harness/processes.ts'
import {
  directoryOf,
  describe,
  pickMistakes,
  whileBroken,
  whileWatched,
} from './conditions/mistakes.ts'
import type { Mistake } from './conditions/mistakes.ts'
import type { Result } from './conditions/reporter.ts'
import { linesOf, runTests } from './conditions/run-tests.ts'
import type { Run, Selection } from './conditions/run-tests.ts'
import { findFlushes } from './flushes/flushes.ts'
import { describeFlush, measureFlushes } from './flushes/measure.ts'
import { PROGRESS } from './flushes/progress.ts'
import { SLOW_FAILURE_MS } from './flushes/search.ts'

const SEEDS = 'sim/seeds'
const QUEUE_USERS = ['test/{queue,samples}/**/*', 'test/**/*{queue,owners}*']
const LOG_USERS = [
  '{src/libraries,test}/queue/**/*',
  'test/cli/log*',
  'test/storage/*{replicated,results}',
]
const CLIENT_USERS = [
  'src/*/{replicated-log,doctor,console,backup,cli}/**/*',
  'test/{own-client,replicated-log,doctor,backup}/**/*',
  'test/{cli,console,testing,registry}/*',
  'test/cluster/restore*',
]

/** For each module, the simulator's profile and the other test files that use it, without `.test.ts`. */
const MODULES: Partial<Record<string, { profile?: string; users?: readonly string[] }>> = {
  log: { profile: 'storage', users: ['src/libraries/embedded-log/**/*'] },
  'state-machine': {
    profile: 'embedded',
    users: ['{src/libraries,test}/{store,embedded-log,replicated-log}/**/*', ...LOG_USERS],
  },
  store: { profile: 'embedded-store', users: ['test/store/*'] },
  'embedded-log': {
    profile: 'embedded',
    users: ['{src/libraries,test}/{store,log-backup}/**/*', ...LOG_USERS],
  },
  replication: { profile: 'cluster' },
  quorum: { profile: 'cluster' },
  controller: { profile: 'cluster' },
  coordinators: { profile: 'transactions' },
  queue: { profile: 'queue', users: QUEUE_USERS },
  'replicated-log': { profile: 'replicated', users: [...LOG_USERS, ...QUEUE_USERS] },
  client: { users: [...CLIENT_USERS, ...LOG_USERS, ...QUEUE_USERS] },
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    flushes: { type: 'boolean', default: false },
    resume: { type: 'boolean', default: false },
    modules: { type: 'string', default: 'log,replication,quorum,controller,coordinators' },
    seed: { type: 'string', default: '1' },
    count: { type: 'string', default: '40' },
    only: { type: 'string' },
    // How long a run may take, beyond three times what its tests took unbroken.
    minutes: { type: 'string', default: '1.5' },
    list: { type: 'boolean', default: false },
  },
})
const modules = values.modules.split(',')
for (const module of modules) {
  if (Object.hasOwn(MODULES, module)) continue
  throw new Error(
    `Cannot break the module "${module}": allowed are ${Object.keys(MODULES).join(', ')}`,
  )
}
const chosen = pickMistakes(modules, Number(values.seed), Number(values.count)).filter(
  ({ number }) => values.only?.split(',').includes(String(number)) ?? true,
)
if (values.flushes) await deleteFlushes()
else if (values.list) for (const mistake of chosen) console.log(titleOf(mistake))
else await measure()

async function deleteFlushes(): Promise<void> {
  const flushes = findFlushes().filter(
    ({ file }) => values.only?.split(',').some((path) => file.startsWith(path)) ?? true,
  )
  if (values.list) return console.log(flushes.map(describeFlush).join('\n'))
  if (!values.resume) rmSync(PROGRESS, { force: true })
  if (!(await measureFlushes(flushes, positionals))) process.exitCode = 1
}

async function measure(): Promise<void> {
  const own = testFiles(
    modules.flatMap((module) => [`${directoryOf(module)}/**/*`, `test/${module}/**/*`]),
  )
  const users = testFiles([SEEDS, ...modules.flatMap((module) => MODULES[module]?.users ?? [])])
  const left = new Set(chosen)
  for (const files of [own, users.filter((file) => !own.includes(file))]) {
    if (left.size === 0) break
    console.log(`Running ${files.length} test files unbroken`)
    for (const [mistake, tests] of await findAffectedTests([...left], files)) {
      console.log(titleOf(mistake))
      const witness = await firstToFail(mistake, tests)
      console.log(`   ${witness ?? `it affects ${tests.length} of these tests, and none fails`}`)
      if (witness !== null) left.delete(mistake)
    }
  }
  for (const mistake of left) console.log(`NOT NOTICED: ${titleOf(mistake)}`)
  console.log(`${chosen.length - left.size} of ${chosen.length} were noticed`)
}

function titleOf(mistake: Mistake): string {
  return `${mistake.number}. ${describe(mistake)}`
}

function testFiles(patterns: readonly string[]): string[] {
  return globSync(
    patterns.map((pattern) => `${pattern}.test.ts`),
    { cwd: projectRoot },
  )
}

/** For each mistake, the tests that pass unbroken, and in which its condition has the other value. */
async function findAffectedTests(
  mistakes: readonly Mistake[],
  files: readonly string[],
): Promise<Map<Mistake, Result[]>> {
  const notes = join(temporaryFolder('affected'), 'notes')
  writeFileSync(notes, '')
  const profiles = modules.flatMap((module) => MODULES[module]?.profile ?? []).join('|')
  const pattern = `^(?!the seeds of (?!(${profiles}) hold))`
  const run = await whileWatched(mistakes, notes, () => runTests({ files, pattern }))
  const failed = run.results.filter(({ error }) => error !== null)
  if (run.outcome === 'failed' && failed.length === 0) {
    throw new Error(
      `Cannot measure: the unbroken run has failed outside its tests. ${run.lastWords}`,
    )
  }
  console.log(`${run.results.length - failed.length} tests have passed`)
  for (const test of failed) console.log(`Left out, because it fails unbroken: ${nameOf(test)}`)
  const noted = Map.groupBy(
    linesOf(notes).map((line) => line.split(' ').map(Number)),
    ([number]) => number,
  )
  const tests = run.results.toSorted((a, b) => a.startMs - b.startMs)
  const sharing = new Set(files.filter(sharesSteps))
  return new Map(
    mistakes.map((mistake) => {
      const times = noted.get(mistake.number) ?? []
      const affected = new Set(times.flatMap(([, timeMs = 0]) => testsAt(timeMs, tests, sharing)))
      return [mistake, [...affected].filter(({ error }) => error === null)]
    }),
  )
}

/** What happens in a hook, or in a step that tests share, can affect each test of the file. */
function testsAt(timeMs: number, tests: readonly Result[], sharing: Set<string>): Result[] {
  const unfinished = tests.filter(({ startMs, durationMs }) => timeMs <= startMs + durationMs + 1)
  const running = unfinished.filter(({ startMs }) => startMs <= timeMs)
  const file = unfinished[0]?.file
  if (file === undefined) return []
  return running.length > 0 && !sharing.has(file) ? running : tests.filter((it) => it.file === file)
}

function sharesSteps(file: string): boolean {
  return readFileSync(join(projectRoot, file), 'utf8').includes('harness/once.ts')
}

/** Each start of vitest costs seconds, so each run takes four times as many tests as the one before. */
async function firstToFail(mistake: Mistake, tests: readonly Result[]): Promise<string | null> {
  const costOf = ({ file, durationMs }: Result): number =>
    (durationMs + 100) * (dirname(file) === dirname(mistake.file) ? 1 : 10)
  const left = tests.toSorted((a, b) => costOf(a) - costOf(b))
  for (let count = 8; left.length > 0; count = Math.min(4 * count, 256)) {
    const witness = await tryTests(mistake, left.splice(0, count))
    if (witness !== null) return witness
  }
  return null
}

/** Unless a named test fails soon, the same tests must then pass unbroken, and much faster than a run that hung. */
async function tryTests(mistake: Mistake, tests: readonly Result[]): Promise<string | null> {
  const selection = select(tests)
  const usualMs = tests.reduce((sum, { durationMs }) => sum + durationMs, 0)
  let limitMs = 3 * usualMs + Number(values.minutes) * 60_000
  for (let attempt = 0; attempt < 3; attempt++) {
    const options = { bail: true, limitMs }
    const broken = await whileBroken(mistake, () => runTests(selection, options))
    if (broken.outcome === 'passed') {
      const lostCount = tests.length - broken.results.length
      if (lostCount > 0) console.log(`   Left out, because their names change: ${lostCount} tests`)
      return null
    }
    const failed = failureOf(broken)
    const witness = failed === undefined ? null : `noticed by ${nameOf(failed)}`
    if (failed?.name && failed.durationMs < SLOW_FAILURE_MS) return witness

    const unbroken = await runTests(selection, { bail: true })
    if (unbroken.outcome !== 'passed') continue
    const where = selection.files.join(', ')
    if (broken.outcome === 'failed') return witness ?? `noticed by an uncaught error in ${where}`
    if (3 * unbroken.durationMs < limitMs) return `noticed by a test that hangs, in ${where}`
    limitMs = 5 * unbroken.durationMs
  }
  console.log(`   Left out, because they are not reliable unbroken: ${selection.files.join(', ')}`)
  return null
}

function select(tests: readonly Result[]): Selection {
  const names = tests.map(({ name }) => RegExp.escape(name ?? ''))
  return { files: [...new Set(tests.map(({ file }) => file))], pattern: `^(${names.join('|')})$` }
}

function failureOf({ results }: Run): Result | undefined {
  return results.find(({ error }) => error !== null)
}

function nameOf({ file, name, error }: Result): string {
  return `${file}${name === null ? '' : ` > ${name}`} (${error})`
}
