/** On a simulated volume with the limits of a cloud, beside peers. bench/README.md has the method. */
import { projectRoot } from '../../test/harness/processes.ts'
import { chosen } from '../lib/options.ts'
import type { BenchOptions } from '../lib/options.ts'
import type { Table } from '../lib/table.ts'
import { installQueuePeers } from '../queue/systems.ts'
import { embeddedFigures, installNodeWithFdatasync, localFigures } from '../volume/embedded.ts'
import { nodeFigures } from '../volume/node.ts'
import { queueFigures } from '../volume/queue.ts'

const LOADS = [
  { name: 'local', measure: localFigures },
  { name: 'embedded', measure: embeddedFigures },
  { name: 'node', measure: nodeFigures },
  { name: 'queue', measure: queueFigures },
]

export async function volumeCase(table: Table, options: BenchOptions): Promise<void> {
  for (const { name, measure } of chosen(LOADS, options.loads)) {
    const checkouts = [{ name: 'Highwater', folder: projectRoot }]
    for (const folder of options.against) checkouts.push({ name: folder, folder })
    for (const [figure, values] of Object.entries(await measure(checkouts, options))) {
      const cells = Object.entries(values).map(
        ([side, value]) => [side, Number(value.toPrecision(4))] as const,
      )
      table.row({ load: name, figure, ...Object.fromEntries(cells) })
    }
  }
}

/** All that `--peers` needs. The case also does it by itself. */
export async function installVolumePeers(): Promise<void> {
  await installNodeWithFdatasync()
  await installQueuePeers()
}
