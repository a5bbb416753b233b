/** `highwater/log/replicated` on three nodes, beside etcd. bench/README.md has the method. */
import { join } from 'node:path'
import { median, residentBytesOf } from '../lib/figures.ts'
import type { BenchOptions } from '../lib/options.ts'
import { Remote } from '../lib/remote.ts'
import { inTurns } from '../lib/rounds.ts'
import type { Table } from '../lib/table.ts'
import type { Commands } from '../replicated/program.ts'
import { startEtcd, startOurs } from '../replicated/systems.ts'
import type { System } from '../replicated/systems.ts'

const PROGRAM = join(import.meta.dirname, '..', 'replicated', 'program.ts')
const CALLERS_MAX = 64
/** Memory is measured at these lengths of the log, for turns of a second. */
const LENGTHS = [20_000, 100_000]

/** Takes one value for each system, in their order. */
type Report = (figure: string, values: readonly number[]) => void

interface Entrant {
  readonly system: System
  readonly client: Remote<Commands>
}

export async function replicatedCase(table: Table, options: BenchOptions): Promise<void> {
  const systems = [await startOurs()]
  for (const checkout of options.against) systems.push(await startOurs(checkout))
  if (options.peers) systems.push(await startEtcd())
  else table.note('etcd and its client are installed by --peers')
  const report: Report = (figure, values) => {
    const cells = systems.map(({ name }, at) => [name, Number(values[at]?.toPrecision(3))] as const)
    const ratio = (values[0] ?? NaN) / (values.at(-1) ?? NaN)
    table.row({
      figure,
      ...Object.fromEntries(cells),
      ...(options.peers && { 'to etcd': ratio.toFixed(2) }),
    })
  }
  const entrants = systems.map((system) => ({ system, client: newClient() }))
  for (const { system, client } of entrants) {
    await client.call('open', { ...system.place, name: 'small' })
  }
  // First, because it also warms up clients and servers.
  await memory(entrants, options, report)
  await commits(entrants, options, report)
  for (const { client } of entrants) await end(client)
  await opening(systems, options, report)
  for (const system of systems) await system.discard()
}

async function memory(entrants: readonly Entrant[], options: BenchOptions, report: Report) {
  for (const length of LENGTHS) {
    const count = Math.round((length * options.durationMs) / 1000)
    const heaps: number[] = []
    for (const { client } of entrants)
      heaps.push(await client.call('commitUpTo', CALLERS_MAX, count))
    const after = `after ${count.toLocaleString('en-US')} commits`
    report(
      `client's heap, MB, ${after}`,
      heaps.map((bytes) => bytes / 1e6),
    )
    report(
      `servers' MB, ${after}`,
      entrants.map(({ system }) => residentBytesOf(system.pids) / 1e6),
    )
  }
}

async function commits(entrants: readonly Entrant[], options: BenchOptions, report: Report) {
  for (const callers of [1, CALLERS_MAX]) {
    const all = await inTurns(entrants, 1 + options.rounds, ({ client }) =>
      client.call('commitFor', callers, options.durationMs),
    )
    const medians = (key: 'perSecond' | 'p99Ms'): number[] =>
      Array.from(all.values(), (turns) => median(turns.slice(1).map((turn) => turn[key])))
    report(`commits/s, ${callers} in flight`, medians('perSecond'))
    report(`p99, ms, ${callers} in flight`, medians('p99Ms'))
  }
}

async function opening(systems: readonly System[], options: BenchOptions, report: Report) {
  const { stateBytes, rounds } = options
  let entryCount = 0
  for (const { place } of systems) {
    const client = newClient()
    await client.call('open', { ...place, name: 'large' })
    entryCount = await client.call('fill', stateBytes)
    await end(client)
  }
  const all = await inTurns(systems, rounds, async ({ name, place }) => {
    const client = newClient()
    const { size, ms } = await client.call('open', { ...place, name: 'large' })
    await end(client)
    if (size !== entryCount) throw new Error(`${name} has loaded ${size} of ${entryCount} entries`)
    return ms
  })
  report(`open a state of ${stateBytes / 1e6} MB, ms`, Array.from(all.values(), median))
}

function newClient(): Remote<Commands> {
  return new Remote(['--expose-gc', PROGRAM])
}

async function end(client: Remote<Commands>): Promise<void> {
  await client.call('close')
  await client.end()
}
