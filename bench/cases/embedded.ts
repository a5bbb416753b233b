/** The embedded log beside the floor and the libraries that a Node program would take, each in a process of its own. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { Child, projectRoot, temporaryFolder } from '../../test/harness/processes.ts'
import type { Appended } from '../lib/embedded-program.ts'
import { median } from '../lib/figures.ts'
import type { BenchOptions } from '../lib/options.ts'
import { installPeers } from '../lib/peers.ts'
import { ratioText } from '../lib/ratio.ts'
import { inTurns } from '../lib/rounds.ts'
import { BLOCKING_STORE, DEFAULT_STORE, ownStores, peerStores } from '../lib/stores.ts'
import type { Table } from '../lib/table.ts'

/** The measured program of this checkout, or of another one that is built. */
export function embeddedProgram(checkout: string | null = null): string {
  return join(checkout ?? projectRoot, 'bench', 'lib', 'embedded-program.ts')
}

interface Load {
  readonly name: string
  readonly inFlight: number
  /** Records of one append. */
  readonly together: number
  readonly recordBytes: number
}

const LOADS: readonly Load[] = [
  { name: 'one durable record at a time', inFlight: 1, together: 1, recordBytes: 200 },
  { name: '64 durable records in flight', inFlight: 64, together: 1, recordBytes: 200 },
  { name: 'durable batches of 100 records', inFlight: 1, together: 100, recordBytes: 1024 },
]

/** Long enough for V8 to optimize the code of a commit, which runs a few thousand times a second. */
const WARM_UP_MS = 1500

/** A store of this checkout, or `highwater/log` of another one. */
interface Entrant {
  readonly name: string
  readonly store: string
  readonly checkout: string
}

export async function embeddedCase(table: Table, options: BenchOptions): Promise<void> {
  const stores = Object.keys(ownStores).filter(
    (name) => !options.brief || !name.startsWith('floor'),
  )
  if (options.peers) {
    const missing = await installPeers()
    if (missing === null) stores.push(...Object.keys(peerStores))
    else table.note(`better-sqlite3, classic-level and lmdb cannot be installed here: ${missing}`)
  } else {
    table.note('better-sqlite3, classic-level and lmdb are installed by --peers')
  }
  const entrants = [
    ...stores.map((store) => ({ name: store, store, checkout: projectRoot })),
    ...options.against.flatMap((checkout) => [
      { name: checkout, store: DEFAULT_STORE, checkout },
      { name: `${checkout}, blockingFlush`, store: BLOCKING_STORE, checkout },
    ]),
  ]
  const loads = options.brief ? LOADS.filter(({ together }) => together === 1) : LOADS
  for (const load of loads) await compareStores(table, entrants, load, options)
}

/**
 * A disk's speed changes from one second to the next. So all stores stay open, and take many short
 * turns. Reports the medians of the rounds, and the ratios within a round.
 */
async function compareStores(
  table: Table,
  entrants: readonly Entrant[],
  load: Load,
  { rounds, durationMs }: BenchOptions,
): Promise<void> {
  const running: RunningStore[] = []
  for (const entrant of entrants) {
    const store = new RunningStore(entrant)
    try {
      await store.measure(load, WARM_UP_MS)
      running.push(store)
    } catch (error) {
      if (!(entrant.store in peerStores)) throw error
      table.note(`${entrant.name} cannot run here: ${(error as Error).message}`)
    }
  }
  const all = await inTurns(running, rounds, (store) => store.measure(load, durationMs))
  for (const store of running) await store.close()
  const [ours = [], blocking = []] = all.values()
  for (const [{ name }, runs] of all) {
    const cpuSeconds = median(runs.map((run) => (run.cpuSeconds / run.records) * 1e6))
    table.row({
      case: load.name,
      store: name,
      'records/s': Math.round(median(runs.map(rateOf))),
      'CPU-s per million': cpuSeconds.toFixed(1),
      'highwater/log to it': ratioText(ours.map(rateOf), runs.map(rateOf)),
      'with blockingFlush': ratioText(blocking.map(rateOf), runs.map(rateOf)),
    })
  }
}

function rateOf({ records, seconds }: Appended): number {
  return records / seconds
}

/** A process that has one store open. */
class RunningStore {
  readonly name: string
  readonly #folder = temporaryFolder('bench')
  readonly #child: Child
  #onLine = (_line: string): void => {}

  constructor({ name, store, checkout }: Entrant) {
    this.name = name
    const args = [embeddedProgram(), 'append', store, this.#folder, checkout]
    this.#child = new Child(process.execPath, args)
    this.#child.onLine((line) => this.#onLine(line))
  }

  measure({ inFlight, together, recordBytes }: Load, forMs: number): Promise<Appended> {
    return new Promise((resolve, reject) => {
      this.#onLine = (line) => resolve(JSON.parse(line) as Appended)
      void this.#child.ended.then(() => reject(new Error(this.#child.lastWords())))
      this.#child.write(`${inFlight} ${together} ${recordBytes} ${forMs}\n`)
    })
  }

  async close(): Promise<void> {
    this.#child.endStdin()
    await this.#child.ended
    rmSync(this.#folder, { recursive: true })
  }
}
