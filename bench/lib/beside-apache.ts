/** Measures named figures on one Highwater node and one Apache Kafka node. */
import { singleNodeSettings } from '../../test/harness/broker.ts'
import { runOk } from '../../test/harness/processes.ts'
import { median } from './figures.ts'
import { startApache, startHighwater } from './servers.ts'
import type { Node, Settings } from './servers.ts'
import type { Table } from './table.ts'

export type Figures = Readonly<Record<string, number>>

interface Comparison {
  readonly settings?: Settings
  readonly rounds: number
  /** Round 0 warms the server up and is not counted. */
  readonly measure: (node: Node, round: number) => Promise<Figures>
}

/** Adds a row with the medians of each figure. Both servers acknowledge from the page cache. */
export async function besideApache(
  table: Table,
  { settings = {}, rounds, measure }: Comparison,
): Promise<void> {
  const nodes = [
    await startHighwater({ ...singleNodeSettings, ...settings, 'log.flush.before.ack': 'false' }),
    await startApache(settings),
  ]
  const results: { node: Node; figures: Figures }[] = []
  try {
    for (let round = 0; round <= rounds; round++) {
      for (const node of round % 2 === 0 ? nodes : nodes.toReversed()) {
        await runOk('sync', [])
        const figures = await measure(node, round).catch((cause: unknown) => {
          throw new Error(`Round ${round} failed on ${node.name}`, { cause })
        })
        if (round > 0) results.push({ node, figures })
      }
    }
  } finally {
    for (const node of nodes) await node.stop()
  }
  for (const name of Object.keys(results[0]?.figures ?? {})) {
    const [ours = NaN, theirs = NaN] = nodes.map((node) =>
      median(results.filter((it) => it.node === node).map(({ figures }) => figures[name] ?? NaN)),
    )
    table.row({
      case: name,
      Highwater: ours.toFixed(1),
      'Apache Kafka': theirs.toFixed(1),
      ratio: (ours / theirs).toFixed(2),
    })
  }
}
