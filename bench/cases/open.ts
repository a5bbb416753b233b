/** Opening an embedded log: how long a gibibyte takes that nobody had settled, and that the size of the rest does not matter. */
import { readdirSync, rmSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { runOk, temporaryFolder } from '../../test/harness/processes.ts'
import type { Opened } from '../lib/embedded-program.ts'
import { median } from '../lib/figures.ts'
import type { BenchOptions } from '../lib/options.ts'
import type { Table } from '../lib/table.ts'
import { embeddedProgram } from './embedded.ts'

const GIB = 1024 ** 3
const SEGMENT_BYTES = 64 * 1024 * 1024
const OPENS = 5
/** What tells a start that there is nothing to verify. */
const SETTLED = ['.kafka_cleanshutdown', 'recovery-point-offset-checkpoint']

/** The folder of another checkout; null for this one. */
type Checkout = string | null

export async function openCase(table: Table, { against }: BenchOptions): Promise<void> {
  for (const checkout of [null, ...against]) await openAll(table, checkout)
}

async function openAll(table: Table, checkout: Checkout): Promise<void> {
  const folder = join(temporaryFolder('bench'), 'data')
  await program(checkout, 'fill', folder, GIB)
  const verified: Opened[] = []
  for (let round = 0; round < OPENS; round++) {
    for (const name of SETTLED) rmSync(join(folder, name), { force: true })
    verified.push(await open(checkout, folder))
  }
  const verifiedBytes = median(verified.map((opened) => opened.verifiedBytes))
  row(table, checkout, `crash, ${(verifiedBytes / GIB).toFixed(2)} GiB to verify`, verified)

  for (const gib of [1, 64]) await openLarge(table, checkout, gib)
  rmSync(folder, { recursive: true })
}

/** A log of small segments that are made to look as large as segments are: nothing in their holes may be read. */
async function openLarge(table: Table, checkout: Checkout, gib: number): Promise<void> {
  const folder = join(temporaryFolder('bench'), 'data')
  const segments = (gib * GIB) / SEGMENT_BYTES
  await program(checkout, 'segments', folder, segments)
  const partition = join(folder, 'log-0')
  const logs = readdirSync(partition).filter((name) => name.endsWith('.log'))
  // Not the last one: it is written to.
  for (const name of logs.sort().slice(0, -1)) truncateSync(join(partition, name), SEGMENT_BYTES)
  const clean: Opened[] = []
  const crashed: Opened[] = []
  for (let round = 0; round < OPENS; round++) {
    clean.push(await open(checkout, folder))
    await program(checkout, 'crash', folder)
    crashed.push(await open(checkout, folder))
  }
  row(table, checkout, `${gib} GiB (sparse), clean stop`, clean)
  row(table, checkout, `${gib} GiB (sparse), crash with little unsettled`, crashed)
  rmSync(folder, { recursive: true })
}

function row(table: Table, checkout: Checkout, name: string, opened: readonly Opened[]): void {
  table.row({
    case: `open: ${name}`,
    store: checkout ?? 'highwater/log',
    segments: opened[0]?.segments ?? 0,
    'verified, MiB': (median(opened.map((each) => each.verifiedBytes)) / 1024 ** 2).toFixed(1),
    ms: median(opened.map(({ ms }) => ms)).toFixed(1),
  })
}

async function open(checkout: Checkout, folder: string): Promise<Opened> {
  return JSON.parse(await program(checkout, 'open', folder)) as Opened
}

async function program(
  checkout: Checkout,
  ...args: ReadonlyArray<string | number>
): Promise<string> {
  const { stdout } = await runOk(process.execPath, [embeddedProgram(checkout), ...args.map(String)])
  return stdout.trim().split('\n').at(-1) ?? ''
}
