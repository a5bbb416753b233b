/** What the cases have measured. It lies in bench/results, which git ignores. */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { availableParallelism, cpus, machine, release, tmpdir, totalmem, type } from 'node:os'
import { join } from 'node:path'
import { inspect } from 'node:util'
import { kafkaVersion } from '../../test/harness/apache.ts'
import { projectRoot, runOk } from '../../test/harness/processes.ts'
import type { Row } from '../lib/table.ts'

const FOLDER = join(projectRoot, 'bench', 'results')
const rowsFileOf = (name: string): string => join(FOLDER, `${name}.rows.json`)
/** Exists only if the case has succeeded, and so has passed its own checks. */
const runFileOf = (name: string): string => join(FOLDER, `${name}.run.json`)

/** `day` for the run `day.2`. */
export const caseOf = (run: string): string => run.replace(/\.\d$/, '')

/** How a case was run. */
export interface CaseRun {
  readonly name: string
  readonly args: readonly string[]
  readonly trial: boolean
  readonly day: string
  readonly commit: string
  readonly hardware: string
  /** The share of the cores' time that the host gave to other virtual machines. */
  readonly steal: number
}

/** Forgets the case's last result. The case then writes to `rowsFile`, and counts after `succeed`. */
export async function beginCase(
  name: string,
  args: readonly string[],
  trial: boolean,
): Promise<{ rowsFile: string; succeed: (steal: number) => void }> {
  mkdirSync(FOLDER, { recursive: true })
  for (const file of [rowsFileOf(name), runFileOf(name)]) rmSync(file, { force: true })
  const day = new Date().toISOString().slice(0, 10)
  const commit = (await runOk('git', ['rev-parse', '--short', 'HEAD'])).stdout.trim()
  const run: Omit<CaseRun, 'steal'> = { name, args, trial, day, commit, hardware: await hardware() }
  return {
    rowsFile: rowsFileOf(name),
    succeed: (steal) => writeFileSync(runFileOf(name), JSON.stringify({ ...run, steal }, null, 2)),
  }
}

export function forgetResults(): void {
  rmSync(FOLDER, { recursive: true, force: true })
}

async function hardware(): Promise<string> {
  const df = await runOk('df', ['--output=fstype', tmpdir()])
  const java = await runOk('java', ['--version'])
  return [
    `${availableParallelism()} cores (${cpus()[0]?.model ?? 'unknown'}, ${machine()})`,
    `${Math.round(totalmem() / 1024 ** 3)} GiB of memory`,
    df.stdout.trim().split('\n').at(-1),
    `${type()} ${/^[\d.]+/.exec(release())?.[0]}`,
    `Node ${process.versions.node}`,
    `Java ${java.stdout.split(' ')[1]}`,
    `Apache Kafka ${kafkaVersion}`,
  ].join(', ')
}

/** A whole text, or a pattern in it. */
export type Pattern = string | RegExp
/** Picks rows by the text in some of their columns. */
export type Where = Readonly<Record<string, Pattern>>

export class Results {
  readonly runs: readonly CaseRun[]
  /** The cases that have no result. */
  readonly unmeasured: readonly string[]
  readonly #rows: ReadonlyMap<string, readonly Row[]>
  readonly #missing = new Set<string>()

  constructor(
    runs: readonly CaseRun[],
    rows: ReadonlyMap<string, readonly Row[]>,
    unmeasured: readonly string[] = [],
  ) {
    this.runs = runs
    this.unmeasured = unmeasured
    this.#rows = rows
  }

  /** Of those cases that have succeeded. */
  static load(planned: readonly string[]): Results {
    const names = planned.filter((name) => existsSync(runFileOf(name)))
    const read = (file: string): unknown => JSON.parse(readFileSync(file, 'utf8'))
    return new Results(
      names.map((name) => read(runFileOf(name)) as CaseRun),
      new Map(names.map((name) => [name, read(rowsFileOf(name)) as Row[]])),
      planned.filter((name) => !names.includes(name)),
    )
  }

  /** Without the runs of each case of which one is missing. */
  complete(runsOf: (name: string) => string[]): Results {
    const counts = (run: string): boolean => runsOf(caseOf(run)).every((it) => this.has(it))
    return new Results(
      this.runs.filter(({ name }) => counts(name)),
      new Map([...this.#rows].filter(([name]) => counts(name))),
    )
  }

  has(name: string): boolean {
    return this.#rows.has(name)
  }

  rows(name: string, where: Where): Row[] {
    const fits = (row: Row): boolean =>
      Object.entries(where).every(([column, pattern]) => matches(row[column], pattern))
    return (this.#rows.get(name) ?? []).filter(fits)
  }

  /** The number in one cell. Unless exactly one fits, returns NaN, and {@link check} will throw. */
  figure(name: string, where: Where, column: Pattern): number {
    const cells = this.rows(name, where).flatMap((row) =>
      Object.entries(row).filter(([key]) => matches(key, column)),
    )
    const figure = cells.length === 1 ? parseFloat(String(cells[0]?.[1])) : NaN
    if (!Number.isFinite(figure)) {
      const [row, found] = [where, cells].map((it) => inspect(it, { breakLength: Infinity }))
      this.#missing.add(`case ${name}, row ${row}, column ${inspect(column)}: found ${found}`)
    }
    return figure
  }

  /** Throws if a figure was asked for that no case gave. */
  check(): void {
    if (this.#missing.size === 0) return
    throw new Error(
      `The page needs one number for each of these:\n${[...this.#missing].join('\n')}`,
    )
  }
}

function matches(value: string | number | undefined, pattern: Pattern): boolean {
  if (value === undefined) return false
  return typeof pattern === 'string' ? value === pattern : pattern.test(String(value))
}
