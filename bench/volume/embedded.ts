/** The embedded log and its state machine: on the volume beside SQLite, and on the local disk beside other checkouts. */
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { machine } from 'node:os'
import { join } from 'node:path'
import { installFromCondaForge, required } from '../../test/harness/install.ts'
import { projectRoot, temporaryFolder } from '../../test/harness/processes.ts'
import type { Appended } from '../lib/embedded-program.ts'
import { median } from '../lib/figures.ts'
import type { BenchOptions } from '../lib/options.ts'
import { inTurns } from '../lib/rounds.ts'
import { RunningStore } from '../lib/running-store.ts'
import { DEFAULT_STORE, openBuiltLog, SQLITE_STORE } from '../lib/stores.ts'
import { onVolume } from './setting.ts'
import type { Checkout, Figures } from './setting.ts'

const CALLERS = { '64 callers': 64, 'one caller': 1 }
const KINDS = [
  { kind: 'log', command: 'append', sizes: ' 1 200', sqlite: SQLITE_STORE },
  { kind: 'state machine', command: 'machine', sizes: '', sqlite: 'node:sqlite, with balances' },
]
/** The local disk's speed changes from one moment to the next, so its turns are many and short. */
const LOCAL_TURN_MS = 20

/**
 * The command for a Node whose `node:sqlite` calls `fdatasync`. Node's own SQLite calls `fsync`.
 * The Node of conda-forge loads SQLite as a shared library, so Debian's build can take its place.
 */
export async function installNodeWithFdatasync(): Promise<string[]> {
  const node = await required(installFromCondaForge('node', ['nodejs=26.8.2']))
  const library = `/usr/lib/${machine()}-linux-gnu/libsqlite3.so.0`
  if (!existsSync(library) || !readFileSync(library).includes('fdatasync'))
    throw new Error(`Found no ${library} that calls fdatasync: install Debian's libsqlite3-0`)
  return ['env', `LD_PRELOAD=${library}`, ...node]
}

export async function embeddedFigures(
  checkouts: readonly Checkout[],
  { peers, rounds, durationMs }: BenchOptions,
): Promise<Figures> {
  const builds = Object.entries({
    'node:sqlite': [process.execPath],
    ...(peers && { 'SQLite with fdatasync': await installNodeWithFdatasync() }),
  })
  const figures: Figures = {}
  await onVolume(async (limited) => {
    for (const { kind, command, sizes, sqlite } of KINDS) {
      const stores = [
        ...checkouts.map(({ name, folder }) => ({ name, store: DEFAULT_STORE, checkout: folder })),
        ...builds.map(([name, node]) => ({ name, store: sqlite, checkout: projectRoot, node })),
      ].map((entrant) => new RunningStore(command, entrant))
      // SQLite is at its best once it overwrites its WAL, after the first checkpoint.
      for (const store of stores) await store.measure(`64${sizes} ${durationMs}`)
      for (const [callers, count] of Object.entries(CALLERS)) {
        const all = await limited(() =>
          inTurns(stores, rounds, (store) => store.measure(`${count}${sizes} ${0.4 * durationMs}`)),
        )
        figures[`${kind}, ${callers}, commits/s`] = Object.fromEntries(
          Array.from(all, ([{ name }, turns]) => [name, rateOf(turns)]),
        )
      }
      for (const store of stores) await store.close()
    }
  })
  return figures
}

/** Not a median, which could leave out the checkpoints. */
function rateOf(turns: readonly Appended[]): number {
  const sum = (key: keyof Appended): number => turns.reduce((all, turn) => all + turn[key], 0)
  return sum('records') / sum('seconds')
}

/** All logs are in this process, because two processes of one commit can differ by a tenth. */
export async function localFigures(
  checkouts: readonly Checkout[],
  { rounds, durationMs }: BenchOptions,
): Promise<Figures> {
  const home = temporaryFolder('logs')
  const record = Buffer.alloc(200, 'wal ')
  const sides = await Promise.all(
    checkouts.map(async ({ name, folder }, index) => ({
      name,
      log: await openBuiltLog(join(home, String(index)), {}, folder),
    })),
  )
  const turnsPerRound = Math.ceil(durationMs / LOCAL_TURN_MS)
  const figures: Figures = {}
  for (const [callers, length] of Object.entries(CALLERS)) {
    const all = await inTurns(sides, (1 + rounds) * turnsPerRound, async ({ log }) => {
      const startMs = performance.now()
      let count = 0
      const loop = async (): Promise<void> => {
        for (; performance.now() - startMs < LOCAL_TURN_MS; count++) await log.commit(record)
      }
      await Promise.all(Array.from({ length }, loop))
      return (1000 * count) / (performance.now() - startMs)
    })
    figures[`log, ${callers}, commits/s`] = Object.fromEntries(
      Array.from(all, ([{ name }, rates]) => [name, median(rates.slice(turnsPerRound))]),
    )
  }
  for (const { log } of sides) await log.close()
  rmSync(home, { recursive: true })
  return figures
}
