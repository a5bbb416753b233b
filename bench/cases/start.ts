/** From exec to the first acknowledged produce, after a clean stop with next to no data, beside a bare Node. */
import { spawnSync } from 'node:child_process'
import { median } from '../lib/figures.ts'
import type { BenchOptions } from '../lib/options.ts'
import { msToFirstProduce } from '../lib/probe.ts'
import { ratioText } from '../lib/ratio.ts'
import { inTurns } from '../lib/rounds.ts'
import { createTopic, startApache, startHighwater } from '../lib/servers.ts'
import type { Node } from '../lib/servers.ts'
import type { Table } from '../lib/table.ts'

const ROUNDS = 7
const APACHE_ROUNDS = 2

export async function startCase(table: Table, { apache, against }: BenchOptions): Promise<void> {
  const bare: number[] = []
  const bareNode = (): void => {
    const startMs = performance.now()
    spawnSync(process.execPath, ['-e', '0'])
    bare.push(performance.now() - startMs)
  }
  const ours = await startsOf(await startHighwater(), ROUNDS, bareNode)
  const theirs = apache ? await startsOf(await startApache(), APACHE_ROUNDS, () => {}) : null
  table.row({
    case: 'exec to first acknowledged produce',
    'Highwater, ms': Math.round(ours),
    'bare node -e 0, ms': Math.round(median(bare)),
    'limit ms (the larger of 350 and 2 x bare + 100)': Math.round(
      Math.max(350, 2 * median(bare) + 100),
    ),
    'Apache Kafka, ms': theirs === null ? '' : Math.round(theirs),
  })
  for (const folder of against) await startsBeside(table, folder)
}

/** This checkout and another one start in turn. */
async function startsBeside(table: Table, folder: string): Promise<void> {
  const nodes = [await startHighwater(), await startHighwater({}, folder, folder)]
  for (const node of nodes) {
    await createTopic(node.port, 'bench', 1)
    await node.end()
  }
  const all = await inTurns(nodes, 3 * ROUNDS, async (node) => {
    const startMs = await msToFirstProduce(node, 'bench', 60_000)
    await node.end()
    return startMs
  })
  const [ours = [], theirs = []] = all.values()
  table.row({
    case: `the same, in turn with ${folder}`,
    'Highwater, ms': Math.round(median(ours)),
    'the other, ms': Math.round(median(theirs)),
    ratio: ratioText(ours, theirs),
  })
}

/** The median of several starts. */
export async function startsOf(
  node: Node,
  rounds: number,
  beforeEach: () => void,
): Promise<number> {
  await createTopic(node.port, 'bench', 1)
  await node.end()
  const all: number[] = []
  for (let round = 0; round < rounds; round++) {
    beforeEach()
    all.push(await msToFirstProduce(node, 'bench', 60_000))
    if (round < rounds - 1) await node.end()
  }
  await node.stop()
  return median(all)
}
