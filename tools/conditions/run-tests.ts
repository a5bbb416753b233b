/** Runs test files one after the other, so that a time tells which test was running. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Child, temporaryFolder } from '../../test/harness/processes.ts'
import type { Result } from './reporter.ts'

export interface Selection {
  readonly files: readonly string[]
  /** A regular expression for the tests' names. */
  readonly pattern: string
}

export interface Run {
  readonly results: readonly Result[]
  readonly outcome: 'passed' | 'failed' | 'killed'
  readonly durationMs: number
  readonly lastWords: string
}

const folder = temporaryFolder('conditions')
const env = {
  TEST_RESULTS: join(folder, 'results'),
  // Each of the many runs would compile all sources, and bundle the command.
  NODE_COMPILE_CACHE: join(folder, 'compiled'),
  TEST_FROM_SOURCES: '1',
}
const VITEST = [
  'node_modules/vitest/vitest.mjs',
  'run',
  '--maxWorkers=1',
  `--reporter=${join(import.meta.dirname, 'reporter.ts')}`,
]

export async function runTests(
  { files, pattern }: Selection,
  { bail = false, limitMs }: { bail?: boolean; limitMs?: number } = {},
): Promise<Run> {
  writeFileSync(env.TEST_RESULTS, '')
  const startMs = performance.now()
  const args = [...VITEST, `--bail=${bail ? 1 : 0}`, '-t', pattern, ...files]
  const child = new Child(process.execPath, args, { stdin: '', env })
  let isKilled = false
  const kill = (): void => {
    isKilled = true
    // On SIGTERM vitest ends what the tests have started.
    void child.stop(5000)
  }
  const timer = limitMs === undefined ? undefined : setTimeout(kill, limitMs)
  const { code } = await child.ended
  clearTimeout(timer)
  // A worker in an endless loop outlives vitest.
  child.kill('SIGKILL')
  const results = linesOf(env.TEST_RESULTS).map((line) => JSON.parse(line) as Result)
  const outcome = isKilled ? 'killed' : code === 0 ? 'passed' : 'failed'
  return { results, outcome, durationMs: performance.now() - startMs, lastWords: child.lastWords() }
}

export function linesOf(path: string): string[] {
  return readFileSync(path, 'utf8').split('\n').slice(0, -1)
}
