/** `kill -9` under load with gigabytes of log, then exec to the first acknowledged produce. */
import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { median } from '../lib/figures.ts'
import { LOADS, makeTopic, produceLoad } from '../lib/loads.ts'
import type { Load } from '../lib/frames.ts'
import type { BenchOptions } from '../lib/options.ts'
import { msToFirstProduce } from '../lib/probe.ts'
import { ratioText } from '../lib/ratio.ts'
import { inTurns } from '../lib/rounds.ts'
import { startApache, startHighwater } from '../lib/servers.ts'
import type { Node } from '../lib/servers.ts'
import type { Table } from '../lib/table.ts'

const LOAD = LOADS[1] as Load
const MODES = [
  ['page cache', { 'log.flush.before.ack': 'false' }],
  ['flush before ack (default)', {}],
] as const

export async function recoveryCase(table: Table, options: BenchOptions): Promise<void> {
  const servers = MODES.flatMap(([mode, settings]) =>
    [undefined, ...options.against].map((folder) => {
      const name = `${folder ?? 'Highwater'}, ${mode}`
      return { name, mode, start: () => startHighwater(settings, name, folder) }
    }),
  )
  if (options.apache) {
    servers.push({ name: 'Apache Kafka', mode: 'page cache', start: () => startApache() })
  }
  const all = await inTurns(servers, options.rounds, async ({ start }) =>
    killed(await start(), options),
  )
  for (const [{ name, mode }, runs] of all) {
    const [, ours = []] = [...all].find(([server]) => server.mode === mode) ?? []
    table.row({
      case: 'kill -9 under load',
      server: name,
      'log GB': (median(runs.map(({ logBytes }) => logBytes)) / 1e9).toFixed(2),
      'exec to first acknowledged produce, ms': Math.round(median(timesOf(runs))),
      'ratio of time': ratioText(timesOf(ours), timesOf(runs)),
    })
  }
}

interface Restart {
  readonly logBytes: number
  readonly ms: number
}

function timesOf(restarts: readonly Restart[]): number[] {
  return restarts.map(({ ms }) => ms)
}

async function killed(node: Node, { durationMs }: BenchOptions): Promise<Restart> {
  try {
    await makeTopic(node.port, 'bench')
    const lengthMs = durationMs * 4
    const load = produceLoad(node.port, 'bench', LOAD, lengthMs).catch(() => null)
    await sleep(lengthMs - 500)
    await node.kill()
    await load
    const logBytes = await sizeOf(node.folder)
    return { logBytes, ms: await msToFirstProduce(node, 'bench', 180_000) }
  } finally {
    await node.stop()
  }
}

async function sizeOf(dir: string): Promise<number> {
  let total = 0
  for (const entry of await readdir(dir, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue
    total += (await stat(join(entry.parentPath, entry.name))).blocks * 512
  }
  return total
}
