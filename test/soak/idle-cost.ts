/**
 * Prints what a node of an idle cluster costs. Each checkout runs three nodes from its sources, with
 * six partitions, and all run side by side.
 *
 *     node test/soak/idle-cost.ts [--seconds 60] . ../other-checkout
 */
import { globSync, readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { CLOUD_LIMITS } from '../harness/volume.ts'
import { countOf, numberFlag } from './flags.ts'
import { withVolumeCluster } from './volume-cluster.ts'
import type { VolumeCluster } from './volume-cluster.ts'
import { commandSourceIn } from '../harness/checkouts.ts'

/** By then the kernel has written the dirty pages, and V8 has collected the garbage of the start. */
const REST_MS = 60_000

/** The averages of the nodes. */
function usageOf({ cluster: { nodes }, volumes }: VolumeCluster) {
  const mean = (files: string, figure: RegExp): number =>
    globSync(nodes.map(({ child }) => `/proc/${child.pid}/${files}`))
      .map((path) => Number(figure.exec(readFileSync(path, 'utf8'))?.[1]))
      .reduce((sum, it) => sum + it) / nodes.length
  return {
    cpuMs: mean('task/*/schedstat', /^(\d+)/) / 1e6,
    wakeUps: mean('task/*/status', /^voluntary_ctxt_switches:\s+(\d+)/m),
    operations: volumes.reduce((sum, it) => sum + it.counts().operations, 0) / nodes.length,
    residentMib: mean('status', /^VmRSS:\s+(\d+)/m) / 1024,
  }
}

function measure(checkout: string, seconds: number): Promise<string> {
  const program = commandSourceIn(checkout)
  return withVolumeCluster({ limits: CLOUD_LIMITS, program }, async (scene) => {
    await scene.client.createTopic('idle', { partitions: 6, replicationFactor: 3 })
    await scene.client.mustWrite('idle', 'one')
    await sleep(REST_MS)
    const before = usageOf(scene)
    await sleep(1000 * seconds)
    const after = usageOf(scene)
    const rates = (['cpuMs', 'wakeUps', 'operations'] as const).map((name) =>
      ((after[name] - before[name]) / seconds).toFixed(2),
    )
    return `| ${[checkout, ...rates, after.residentMib.toFixed(1)].join(' | ')} |`
  })
}

const { values, positionals } = parseArgs({
  options: { seconds: numberFlag(60) },
  allowPositionals: true,
})
const checkouts = positionals.length > 0 ? positionals : ['.']
const rows = await Promise.all(checkouts.map((it) => measure(it, countOf(values, 'seconds'))))
const head = '| checkout | CPU ms/s | wake-ups/s | disk operations/s | resident MiB |'
console.log([head, '|---|---|---|---|---|', ...rows].join('\n'))
