/** What a measurement has found so far, as lines of JSON, so that it can go on after an interruption. */
import { appendFileSync, existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

export const PROGRESS = join(import.meta.dirname, '../../.cache/flushes.jsonl')

export interface Entry {
  /** Empty for the entry that ends the first pass. */
  readonly file: string
  /** Empty for the file as a whole. */
  readonly test: string
  readonly state: 'running' | 'put off' | 'left out' | 'done'
  /** The flush whose deletion makes the test fail. */
  readonly noticed?: string
  readonly error?: string
  /** Of a test that was put off: how long it takes, and which flushes it may notice. */
  readonly durationMs?: number
  readonly reached?: readonly string[]
}

export function record(entry: Entry): void {
  appendFileSync(PROGRESS, `${JSON.stringify(entry)}\n`)
}

export function readProgress(): Entry[] {
  const lines = existsSync(PROGRESS) ? readFileSync(PROGRESS, 'utf8').split('\n').slice(0, -1) : []
  return lines.map((line) => JSON.parse(line) as Entry)
}

/** The last entry of each test of a file. Of an earlier pass, only the tests that it left out count. */
export function testsOf(entries: readonly Entry[], file: string): Map<string, Entry> {
  const start = entries.findIndex((it) => it.file === '')
  const current = entries.filter(({ state }, index) => index > start || state === 'left out')
  return new Map(current.filter((it) => it.file === file).map((it) => [it.test, it]))
}

export function noticedIn(entries: readonly Entry[]): Set<string> {
  return new Set(entries.flatMap(({ noticed }) => noticed ?? []))
}

/** Whether a test has still to run, in a round for tests of up to `limitMs`. */
export function isDue(entry: Entry | undefined, left: Set<string>, limitMs: number): boolean {
  if (entry === undefined || entry.state === 'running') return true
  const { durationMs = 0, reached = [] } = entry
  return durationMs <= limitMs && reached.some((flush) => left.has(flush))
}
