/** What it costs to copy a small result, and to restart a reader with results. */
import { openStateMachine } from '#libraries/embedded-log'
import { temporaryFolder } from '../../test/harness/processes.ts'
import { median } from '../lib/figures.ts'
import type { BenchOptions } from '../lib/options.ts'
import { ratioText } from '../lib/ratio.ts'
import { inTurns } from '../lib/rounds.ts'
import type { Table } from '../lib/table.ts'

/** With so many, the CPU limits the rate, and not the disk. */
const CALLERS = 1_000
const COMMITS_PER_RUN = 20_000
/** Many short runs in turns, because the difference is small. */
const RUNS_PER_ROUND = 10
/** Both logs end so far after a snapshot, which is about half of the usual interval. */
const CHANGES_AFTER_SNAPSHOT = 20_000

function open(
  path: string,
  options: { copyResults?: boolean | undefined; keepChangesMs?: number },
) {
  return openStateMachine(path, {
    initial: () => ({ cents: Array.from({ length: CALLERS }, () => 1e9) }),
    apply(state, { id, cents }: { id: number; cents: number }) {
      const left = (state.cents[id] = (state.cents[id] ?? 0) - cents)
      return { isPaid: true, isRepeat: false, account: { id, cents: left, currency: 'EUR' } }
    },
    ...options,
  })
}

type Machine = Awaited<ReturnType<typeof open>>

export async function resultsCase(table: Table, { rounds }: BenchOptions): Promise<void> {
  const machines = await Promise.all(
    [false, undefined, true].map((copyResults) => open(temporaryFolder('bench'), { copyResults })),
  )
  const run = (machine: Machine) => commitRate(machine, COMMITS_PER_RUN)
  await inTurns(machines, 2, run)
  const [plain = [], byDefault = [], copied = []] = (
    await inTurns(machines, rounds * RUNS_PER_ROUND, run)
  ).values()
  for (const [way, rates] of Object.entries({ 'by default': byDefault, copied })) {
    table.row({
      case: `results ${way}`,
      'commits/s': median(rates).toFixed(0),
      'ratio to copyResults: false': ratioText(rates, plain),
    })
  }
  for (const machine of machines) await machine.close()
}

export async function resultsRestartCase(table: Table, { rounds }: BenchOptions): Promise<void> {
  const paths = [await logOf(100_000), await logOf(1_000_000)]
  await inTurns(paths, 1, restartMs)
  const [short = [], long = []] = (await inTurns(paths, rounds * 3, restartMs)).values()
  table.row({
    case: 'restart of a reader with results',
    'after 100,000 changes, ms': median(short).toFixed(0),
    'after 1,000,000, ms': median(long).toFixed(0),
    ratio: ratioText(long, short),
  })
}

async function commitRate(machine: Machine, count: number): Promise<number> {
  const startMs = performance.now()
  const caller = async (_: unknown, id: number): Promise<void> => {
    for (let done = 0; done < count; done += CALLERS) await machine.commit({ id, cents: 250 })
  }
  await Promise.all(Array.from({ length: CALLERS }, caller))
  return (1000 * count) / (performance.now() - startMs)
}

/** It keeps all changes, and its reader has acknowledged all but the last. */
async function logOf(count: number): Promise<string> {
  const path = temporaryFolder('bench')
  const machine = await open(path, { keepChangesMs: Infinity })
  await commitRate(machine, count - CHANGES_AFTER_SNAPSHOT)
  await machine.snapshot()
  await commitRate(machine, CHANGES_AFTER_SNAPSHOT)
  await machine.openReader('ledger', { results: true, from: count - 1 })
  await machine.close()
  return path
}

/** From the opening of the machine to the reader's first result. */
async function restartMs(path: string): Promise<number> {
  const startMs = performance.now()
  const machine = await open(path, {})
  const { value } = await (await machine.openReader('ledger', { results: true })).changes().next()
  const spentMs = performance.now() - startMs
  await machine.close()
  if (!value?.result.isPaid) throw new Error('The reader has got no result')
  return spentMs
}
