/** `openStore` beside node:sqlite, with four instances, with an outbox, with timers, and with many rows. bench/README.md has the method. */
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { singleNodeSettings } from '../../test/harness/broker.ts'
import { projectRoot, runOk, temporaryFolder } from '../../test/harness/processes.ts'
import { CLOUD_LIMITS, Volume } from '../../test/harness/volume.ts'
import { median } from '../lib/figures.ts'
import { chosen } from '../lib/options.ts'
import type { BenchOptions } from '../lib/options.ts'
import { ratioText } from '../lib/ratio.ts'
import { Remote } from '../lib/remote.ts'
import { inTurns } from '../lib/rounds.ts'
import { startHighwater } from '../lib/servers.ts'
import type { Table } from '../lib/table.ts'
import { startOurs } from '../replicated/systems.ts'
import type { Commands as OutboxCommands } from '../store/outbox-program.ts'
import type { Commands } from '../store/program.ts'
import { keysAndIds, largeStore, SIZE_LOADS } from '../store/sizes.ts'
import type { Commands as TimersCommands } from '../store/timers-program.ts'

const PROGRAM = join(import.meta.dirname, '..', 'store', 'program.ts')
const OUTBOX_PROGRAM = join(import.meta.dirname, '..', 'store', 'outbox-program.ts')
const TIMERS_PROGRAM = join(import.meta.dirname, '..', 'store', 'timers-program.ts')
const LOADS = [
  ...['local', 'volume', 'instances', 'outbox', 'timers', 'rows', 'releases', 'keys'].map(
    (name) => ({
      name,
    }),
  ),
  ...SIZE_LOADS,
]
const WALLETS = ['store', 'node:sqlite, random ids', 'node:sqlite, ascending ids'] as const
const CALLERS = 64
/** An outbox keeps up if no more than this share of the messages waits in the end. */
const BACKLOG_SHARE_MAX = 0.05
/** Of the CPU time that another checkout takes for the same call. */
const CPU_RATIO_MAX = 1.1
/** A turn makes so many of each for each of `--seconds`, so that a busy machine does not shorten it. */
const CALLS = [
  ['transfer', 40_000],
  ['get', 500_000],
  ['list', 30_000],
  ['machine commit', 150_000],
] as const
const DAY_MS = 86_400_000

type Program = Remote<Commands>
type Turn = Awaited<ReturnType<Commands['transferFor']>>

/** Of ids, and of rows. */
const countOf = ({ brief }: BenchOptions): number => (brief ? 20_000 : 1_000_000)
const newProgram = (checkout = projectRoot): Program =>
  new Remote(['--expose-gc', PROGRAM, checkout])
const nameOf = (checkout: string): string => (checkout === projectRoot ? 'this' : checkout)
const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0)
/** Not a median, which could leave out the snapshots. */
const rateOf = (turns: readonly Turn[]): number =>
  (1000 * sum(turns.map((it) => it.count))) / sum(turns.map((it) => it.ms))
const longestOf = (turns: readonly Turn[]): number =>
  Math.round(Math.max(...turns.map((it) => it.longestMs)))

export async function storeCase(table: Table, options: BenchOptions): Promise<void> {
  const loads = new Set(chosen(LOADS, options.loads).map(({ name }) => name))
  const folder = temporaryFolder('store')
  if (loads.has('local') || loads.has('volume')) {
    const fill = async (name: string): Promise<void> => {
      const program = await openWallet(name, folder, DAY_MS, options)
      await program.call('fillIds', countOf(options), name === 'store' ? 1000 : 50_000)
      await end(program)
    }
    await Promise.all(WALLETS.map(fill))
  }
  if (loads.has('local')) await transfers(table, 'local', folder, options)
  if (loads.has('volume')) {
    const volume = await Volume.mount(temporaryFolder('mounted'))
    cpSync(folder, volume.path, { recursive: true })
    await transfers(table, 'volume of 1 ms', volume.path, options, () => volume.limit(CLOUD_LIMITS))
    await volume.close()
  }
  if (loads.has('instances')) await instances(table, options)
  if (loads.has('outbox')) await outbox(table, join(folder, 'outbox'), options)
  if (loads.has('timers')) await timers(table, options)
  if (loads.has('rows')) await rows(table, join(folder, 'rows'), options)
  if (loads.has('releases') && options.against.length > 0)
    await releases(table, join(folder, 'releases'), options)
  if (loads.has('keys')) await keysAndIds(table)
  for (const load of SIZE_LOADS) if (loads.has(load.name)) await largeStore(table, load, options)
  rmSync(folder, { recursive: true })
}

async function openWallet(name: string, folder: string, keepIdsMs: number, options: BenchOptions) {
  const program = newProgram()
  const path = join(folder, name.replaceAll(/\W+/g, '-'))
  await (name === 'store'
    ? program.call('openStore', path, keepIdsMs)
    : program.call('openSqlite', path, countOf(options), name.includes('ascending')))
  return program
}

async function transfers(
  table: Table,
  disk: string,
  folder: string,
  options: BenchOptions,
  onReady = () => {},
) {
  const programs = await Promise.all(WALLETS.map((name) => openWallet(name, folder, 1000, options)))
  await inTurns(programs, 1, (it) => it.call('transferFor', CALLERS, options.durationMs / 3))
  await runOk('sync', ['--file-system', folder])
  onReady()
  const all = await inTurns(programs, options.rounds, (it) =>
    it.call('transferFor', CALLERS, options.durationMs),
  )
  const [ours = []] = all.values()
  for (const [index, turns] of [...all.values()].entries()) {
    table.row({
      disk,
      wallet: WALLETS[index] ?? '',
      'transfers/s': Math.round(rateOf(turns)),
      'longest, ms': longestOf(turns),
      'the store has': (rateOf(ours) / rateOf(turns)).toFixed(2),
    })
  }
  for (const program of programs) await end(program)
}

async function instances(table: Table, { durationMs }: BenchOptions): Promise<void> {
  const cluster = await startOurs()
  const programs: Program[] = []
  for (const count of [1, 4]) {
    while (programs.length < count) {
      const program = newProgram()
      await program.call('openReplicated', cluster.place.addresses)
      programs.push(program)
    }
    const run = (ms: number) =>
      Promise.all(programs.map((it) => it.call('transferFor', CALLERS / count, ms)))
    await run(durationMs)
    const turns = await run(2 * durationMs)
    const counts = turns.map((it) => it.count)
    const leastShare = Math.min(...counts) / sum(counts)
    table.row({
      instances: count,
      'transfers/s': Math.round(count * rateOf(turns)),
      'least share': leastShare.toFixed(3),
      'longest, ms': longestOf(turns),
    })
    if (leastShare < 0.2) table.miss('A busy instance of a store got less than a fifth of the rate')
  }
  for (const program of programs) await end(program)
  await cluster.discard()
}

async function outbox(table: Table, folder: string, { brief }: BenchOptions): Promise<void> {
  const durationMs = brief ? 2000 : 10_000
  for (const store of ['embedded', 'replicated']) {
    const node = await startHighwater()
    const program = new Remote<OutboxCommands>([OUTBOX_PROGRAM])
    await program.call('open', [`127.0.0.1:${node.port}`], store === 'embedded' ? folder : null)
    await program.call('orderFor', CALLERS, durationMs / 5)
    const { sent, queued, backlogMax, drainMs } = await program.call(
      'orderFor',
      CALLERS,
      durationMs,
    )
    table.row({
      'outbox of': store,
      seconds: durationMs / 1000,
      sent,
      queued,
      backlog: sent - queued,
      'largest backlog': backlogMax,
      'empty after, ms': Math.round(drainMs),
    })
    if (sent - queued > BACKLOG_SHARE_MAX * sent)
      table.miss(`The outbox of the ${store} store has not kept up with its callers`)
    await program.call('close')
    await program.end()
    await node.stop()
  }
}

async function timers(table: Table, options: BenchOptions): Promise<void> {
  const node = await startHighwater(singleNodeSettings)
  const open = async (count: number): Promise<Remote<TimersCommands>> => {
    const program = new Remote<TimersCommands>([TIMERS_PROGRAM])
    await program.call('open', [`127.0.0.1:${node.port}`], `timers-${count}`)
    return program
  }
  const measure = async (count: number): Promise<void> => {
    const program = await open(count)
    // V8 compiles and collects for some seconds after the opening.
    await program.call('wait', 4 * options.durationMs)
    const found = await program.call('wait', 4 * options.durationMs)
    table.row({
      'waiting timers': count,
      'counted MB': (found.sizeBytes / 1e6).toFixed(1),
      'resident MB': Math.round(found.residentBytes / 1e6),
      '% of a core': (100 * found.cpuShare).toFixed(2),
    })
    await program.call('close')
    await program.end()
  }
  const filler = await open(countOf(options))
  await filler.call('fill', countOf(options))
  await filler.call('close')
  await filler.end()
  await Promise.all([0, countOf(options)].map(measure))
  await node.stop()
}

/** The same calls on each checkout, from copies of one store. */
async function releases(table: Table, folder: string, options: BenchOptions): Promise<void> {
  const checkouts = [projectRoot, ...options.against]
  const filler = await openWallet('store', folder, DAY_MS, options)
  await filler.call('fillIds', countOf(options), 1000)
  await end(filler)
  const programs: Program[] = []
  for (const [index, checkout] of checkouts.entries()) {
    const [program, path] = [newProgram(checkout), join(folder, String(index))]
    cpSync(join(folder, 'store'), path, { recursive: true })
    await program.call('openStore', path, 1000)
    await program.call('openMachine', `${path}-machine`)
    programs.push(program)
  }
  for (const [call, rate] of CALLS) {
    const count = (rate * options.durationMs) / 1000
    const run = (it: Program) => it.call('cpuMicrosOf', call, CALLERS, count)
    await inTurns(programs, 3, run)
    await runOk('sync', ['--file-system', folder])
    const all = [...(await inTurns(programs, options.rounds, run)).values()]
    const [ours = []] = all
    for (const [index, micros] of all.entries()) {
      const [checkout, ratio] = [nameOf(checkouts[index] ?? ''), ratioText(ours, micros)]
      table.row({ call, checkout, 'CPU, µs': median(micros).toFixed(2), 'this takes': ratio })
      // With enough rounds, the lower end of the confidence interval counts.
      if (parseFloat(ratio.split('[').at(-1) ?? '') > CPU_RATIO_MAX)
        table.miss(`A ${call} takes ${ratio} times the CPU that it takes in ${checkout}`)
    }
  }
  for (const program of programs) await end(program)
}

async function rows(table: Table, folder: string, options: BenchOptions): Promise<void> {
  const rowCount = countOf(options)
  const filler = newProgram()
  await filler.call('fillRows', join(folder, 'filled'), rowCount)
  await filler.end()
  for (const [index, checkout] of [projectRoot, ...options.against].entries()) {
    const path = join(folder, String(index))
    cpSync(join(folder, 'filled'), path, { recursive: true })
    for (const source of ['the log alone', 'a snapshot']) {
      const program = newProgram(checkout)
      const found = await program.call('measureRows', path)
      await program.end()
      if (found.rowCount !== rowCount)
        throw new Error(`Found ${found.rowCount} of ${rowCount} rows`)
      table.row({
        checkout: nameOf(checkout),
        rows: rowCount,
        from: source,
        'open, ms': Math.round(found.openMs),
        'its CPU, ms': Math.round(found.openCpuMs),
        'counted MB': Math.round(found.sizeBytes / 1e6),
        'heap MB': Math.round(found.heapBytes / 1e6),
        'peak resident MB': Math.round(found.peakBytes / 1e6),
        'snapshot: pause, ms': Math.round(found.pauseMs),
        'longest turn, ms': Math.round(found.turnMs),
      })
    }
  }
}

async function end(program: Program): Promise<void> {
  await program.call('close')
  await program.end()
}
