/** The loads of the case `store` that measure its memory and its pauses. bench/README.md has the method. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { runOk, temporaryFolder } from '../../test/harness/processes.ts'
import type { BenchOptions } from '../lib/options.ts'
import { Remote } from '../lib/remote.ts'
import type { Table } from '../lib/table.ts'
import { startOurs } from '../replicated/systems.ts'
import type { Commands } from './size-program.ts'

const MIB = 1024 * 1024
const ARGS = [
  '--expose-gc',
  '--max-old-space-size=128',
  join(import.meta.dirname, 'size-program.ts'),
]
const PAUSE_MS_MAX = 50
const ID_RATE_MIN = 25

export const SIZE_LOADS = ['embedded', 'cluster'].flatMap((log) =>
  [256, 1024].map((sizeMib) => ({ name: `${log}-${sizeMib}`, log, sizeMib })),
)

const mibOf = (bytes: number): number => Math.round(bytes / MIB)

async function inNewProcess<Result>(work: (program: Remote<Commands>) => Promise<Result>) {
  const program = new Remote<Commands>(ARGS)
  const result = await work(program)
  await program.end()
  return result
}

export async function largeStore(
  table: Table,
  { name, log, sizeMib }: (typeof SIZE_LOADS)[number],
  { brief, durationMs }: BenchOptions,
): Promise<void> {
  const folder = temporaryFolder('large-store')
  const cluster = log === 'cluster' ? await startOurs() : null
  const place = cluster?.place.addresses ?? folder
  const filled = await inNewProcess((it) =>
    it.call('fill', place, (sizeMib * MIB) / (brief ? 16 : 1)),
  )
  // What the filling has left in the page cache is not to be written during the measurement.
  await runOk('sync', ['--file-system', folder])
  // An embedded store's second snapshot removes the one of the filling. Brokers remove files later.
  const snapshotCount = cluster === null ? 2 : 1
  const found = await inNewProcess((it) => it.call('measure', place, durationMs / 3, snapshotCount))
  await cluster?.discard()
  rmSync(folder, { recursive: true })
  const { sizeBytes, alone, beside } = found
  const peakBytes = Math.max(filled.peakBytes, found.peakBytes)
  const allowedBytes = 3 * sizeBytes + 100 * MIB
  table.row({
    log,
    MiB: mibOf(sizeBytes),
    'open, ms': Math.round(found.openMs),
    'heap MiB': mibOf(found.heapBytes),
    'peak resident MiB': mibOf(peakBytes),
    'allowed MiB': mibOf(allowedBytes),
    'snapshot, ms': Math.round(beside.ms / snapshotCount),
    'rows updated meanwhile': beside.updateCount,
    'longest wait, ms': Math.round(beside.longestMs),
    'without a snapshot': Math.round(alone.longestMs),
    'longest turn, ms': Math.round(beside.turnMs),
    'in CPU time': Math.round(beside.turnCpuMs),
  })
  if (brief) return
  if (peakBytes > allowedBytes)
    table.miss(`${name} took more than three times its size and 100 MiB`)
  if (Math.max(beside.turnMs, beside.longestMs - alone.longestMs) > PAUSE_MS_MAX)
    table.miss(`${name} waited more than ${PAUSE_MS_MAX} ms for a snapshot`)
}

export async function keysAndIds(table: Table): Promise<void> {
  const folder = temporaryFolder('keys')
  const keys = await inNewProcess((it) => it.call('storeCutKeys', join(folder, 'keys')))
  const idRate = await inNewProcess((it) => it.call('lastingIdRate', join(folder, 'ids')))
  rmSync(folder, { recursive: true })
  table.row({
    'rows with cut keys, MB': (keys.sizeBytes / 1e6).toFixed(1),
    'they hold, MB': (keys.heldBytes / 1e6).toFixed(1),
    'ids a second, for a day': Math.floor(idRate),
  })
  if (keys.heldBytes > 10 * MIB) table.miss('The keys of a store keep their requests in memory')
  if (idRate < ID_RATE_MIN) table.miss(`A store remembers fewer than ${ID_RATE_MIN} ids a second`)
}
