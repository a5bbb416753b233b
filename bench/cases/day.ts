/** What an ordinary day costs one node in CPU time. The client is real, and far from the server's limit. */
import { runOk } from '../../test/harness/processes.ts'
import { median } from '../lib/figures.ts'
import { chosen } from '../lib/options.ts'
import type { BenchOptions } from '../lib/options.ts'
import { ratioText } from '../lib/ratio.ts'
import { inTurns } from '../lib/rounds.ts'
import type { Table } from '../lib/table.ts'
import { DAY_RECORDS_PER_SECOND, dayLoads } from '../limit/day.ts'
import { startEntrants, warmUpGroups } from '../limit/entrants.ts'
import type { Entrant } from '../limit/entrants.ts'
import type { Load } from '../limit/loads.ts'
import { takeTurn } from '../limit/turn.ts'
import { warmUp } from '../limit/warm-up.ts'

/** A compiler counts calls, so the warm-up sends records this many times as fast. */
const WARM_UP_SPEED = 5
const WARM_UP_TURN_MS = 4000
/** Of the least warm-up of the case `limit`, which has six times as many loads. */
const WARM_UP_SHARE = 0.5
const LEAD_IN_MS = 200

export async function dayCase(table: Table, options: BenchOptions): Promise<void> {
  const entrants = await startEntrants(1, { ...options, brief: true })
  try {
    for (const group of warmUpGroups(entrants, options)) await warm(group, table, options)
    for (const load of chosen(dayLoads(), options.loads))
      await compare(load, entrants, table, options)
  } finally {
    for (const entrant of entrants) await entrant.discard()
  }
}

async function warm(group: readonly Entrant[], table: Table, options: BenchOptions): Promise<void> {
  const loads = chosen(dayLoads(WARM_UP_SPEED * DAY_RECORDS_PER_SECOND), options.loads)
  const pass = async () => {
    const turns = []
    for (const load of loads)
      for (const entrant of group) turns.push(await turnOf(load, entrant, WARM_UP_TURN_MS))
    return turns
  }
  const msMin = WARM_UP_SHARE * group.reduce((sum, { warmUpMsMin }) => sum + warmUpMsMin, 0)
  const { seconds, isSteady } = await warmUp(pass, msMin, group.length * options.warmUpMsMax)
  for (const { name } of group) {
    table.row({
      load: 'all',
      server: name,
      'warm-up s': Math.round(seconds / group.length),
      'stopped rising': isSteady ? 'yes' : 'no',
    })
  }
}

async function compare(
  load: Load,
  entrants: readonly Entrant[],
  table: Table,
  { rounds, durationMs }: BenchOptions,
): Promise<void> {
  const all = await inTurns(entrants, rounds, (entrant) => turnOf(load, entrant, durationMs))
  const [ours = []] = all.values()
  for (const [{ name }, turns] of all) {
    const cpuMicros = turns.map((turn) => turn.cpuMicros)
    table.row({
      load: load.name,
      server: name,
      'records/s': Math.round(median(turns.map((turn) => turn.recordsPerSecond))),
      'CPU µs': median(cpuMicros).toFixed(0),
      'server cores': median(turns.map((turn) => turn.serverCores)).toFixed(2),
      'ratio of CPU': ratioText(
        ours.map((turn) => turn.cpuMicros),
        cpuMicros,
      ),
    })
  }
}

async function turnOf(load: Load, { stage, pids }: Entrant, durationMs: number) {
  const drive = await load.prepare(stage, 0)
  // What the last turn left in the page cache is not to be written to the device during this one.
  await runOk('sync', [])
  return takeTurn(drive, pids, LEAD_IN_MS, durationMs)
}
