/** Counts the flushes whose deletion a test notices. */
import { globSync, mkdirSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { Child, projectRoot, temporaryFolder } from '../../test/harness/processes.ts'
import { textOf } from '../conditions/mistakes.ts'
import { whileSwitched } from './flushes.ts'
import type { Flush } from './flushes.ts'
import { isDue, noticedIn, PROGRESS, readProgress, record, testsOf } from './progress.ts'
import { SLOW_FAILURE_MS } from './search.ts'

/** Only a test that cuts the power, or that watches or fails a flush, can miss one. */
const MAY_NOTICE =
  /power[ -]?cut|cutPower|crash.?point|f(data)?sync|O_DSYNC|syncDirectory|'sync'|durableEnd|flush/i
/** The nearest first. The mutation tests are not among them: they fail for any change under a patch. */
const STAGES = [
  'src/*/{log/flush,embedded-log}/{power-cut,undone-*}.test.ts',
  '{src,test}/**/flushes.test.ts',
  '{src/*,test}/{io,log,state-machine,store,embedded-log}/**/*.test.ts',
  '{src/*,test}/{archive,log-backup,quorum,replication,backup,node,http,cli}/**/*.test.ts',
  'test/cli/power-cut.test.ts',
  '{sim/{storage,embedded,compaction},test/storage}/*.test.ts',
]
const ROUND_LIMITS_MS = [200, 1500, Infinity]

/** Returns false if a flush has neither a test nor a comment. */
export async function measureFlushes(flushes: Flush[], testFiles: string[]): Promise<boolean> {
  mkdirSync(dirname(PROGRESS), { recursive: true })
  const tried = flushes.filter(({ isExplained }) => !isExplained)
  const names = tried.map(({ name }) => name)
  const stages = testFiles.length > 0 ? [testFiles] : STAGES.map(testFilesOf)
  const runPass = async (): Promise<void> => {
    for (const files of stages)
      for (const limitMs of ROUND_LIMITS_MS) await runRound(names, files, limitMs)
  }
  await whileSwitched(tried, async () => {
    if (!readProgress().some(({ file }) => file === '')) {
      await runPass()
      record({ file: '', test: '', state: 'done' })
    }
    // One deletion can hide another: the removal of a file that was never flushed needs no flush.
    // So the flushes that are left get a second pass, in which all others work.
    await runPass()
  })
  return report(flushes)
}

function testFilesOf(pattern: string): string[] {
  return globSync(pattern, { cwd: projectRoot }).filter((file) => MAY_NOTICE.test(textOf(file)))
}

async function runRound(names: string[], files: string[], limitMs: number): Promise<void> {
  for (;;) {
    const entries = readProgress()
    const noticed = noticedIn(entries)
    const left = new Set(names.filter((name) => !noticed.has(name)))
    const due = files.filter((file) => {
      const tests = testsOf(entries, file)
      return [tests.get(''), ...tests.values()].some((test) => isDue(test, left, limitMs))
    })
    if (due.length === 0 || left.size === 0) return
    console.log(`${left.size} flushes are left. Running ${due.length} test files`)
    await runVitest(names, due, limitMs)
    const added = readProgress().slice(entries.length)
    if (added.length === 0) throw new Error(`Cannot measure: vitest ran none of ${due.join(', ')}`)
    const tests = due.flatMap((file) => [...testsOf(added, file).values()])
    const unfinished = tests.filter(({ state }) => state === 'running')
    if (unfinished.length === 0) return
    for (const { file, test } of unfinished) {
      record({ file, test, state: 'left out', error: 'It hangs, or ends its process' })
      record({ file, test: '', state: 'running' })
    }
  }
}

async function runVitest(names: string[], files: string[], limitMs: number): Promise<void> {
  const notes = join(temporaryFolder('flushes'), 'reached')
  writeFileSync(notes, '')
  const env = {
    FLUSHES: JSON.stringify(names),
    FLUSHES_REACHED: notes,
    FLUSHES_LIMIT_MS: String(limitMs),
    NODE_COMPILE_CACHE: join(dirname(PROGRESS), 'flushes-compiled'),
    TEST_FROM_SOURCES: '1',
  }
  const config = join(import.meta.dirname, 'vitest.config.ts')
  const args = ['node_modules/vitest/vitest.mjs', 'run', '--root=.', `--config=${config}`, ...files]
  const child = new Child(process.execPath, args, { stdin: '', env })
  // Each trial writes the notes. A worker in an endless loop never reaches its own timeout.
  const watchdog = setInterval(() => {
    if (Date.now() - statSync(notes).mtimeMs > 5 * SLOW_FAILURE_MS) void child.stop(5000)
  }, 10_000)
  await child.ended
  clearInterval(watchdog)
  child.kill('SIGKILL')
}

function report(flushes: readonly Flush[]): boolean {
  const entries = readProgress()
  for (const { file, test, state, error } of entries)
    if (state === 'left out') console.log(`Left out: ${file} > ${test} (${error})`)
  const unnoticed: Flush[] = []
  for (const flush of flushes) {
    const by = entries.find(({ noticed }) => noticed === flush.name)
    if (by === undefined) unnoticed.push(flush)
    else console.log(`${describeFlush(flush)}\n   noticed by ${by.file} > ${by.test} (${by.error})`)
  }
  for (const flush of unnoticed)
    console.log(`${flush.isExplained ? 'Explained' : 'NOT NOTICED'}: ${describeFlush(flush)}`)
  const explained = unnoticed.filter(({ isExplained }) => isExplained)
  console.log(
    `${flushes.length - unnoticed.length} of ${flushes.length} flushes were noticed, and a comment explains ${explained.length} more`,
  )
  return explained.length === unnoticed.length
}

export function describeFlush({ name, line }: Flush): string {
  return name.replace(':', `:${line}:`).replace(/ #\d+$/, '')
}
