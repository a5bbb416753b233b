/** How long three nodes with slow event loops take to elect a controller: at their start, and after it is killed. */
import { once } from 'node:events'
import { connect } from 'node:net'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { HighwaterCluster } from '../../test/harness/cluster.ts'
import type { ClusterNode } from '../../test/harness/cluster.ts'
import { eventually } from '../../test/harness/eventually.ts'
import type { BenchOptions } from '../lib/options.ts'
import type { Table } from '../lib/table.ts'

const SLOW_NODE = join(import.meta.dirname, '..', 'lib', 'slow-node.ts')
const LIMIT_MS = 15_000
/** For an election, and for the brokers to become ready after the first. */
const PATIENCE_MS = 45_000
const POLL_MS = 100

interface Controller {
  readonly node: ClusterNode
  /** When it became active, in milliseconds since 1970. */
  readonly sinceMs: number
}

export async function slowElectionCase(table: Table, { rounds }: BenchOptions): Promise<void> {
  for (let round = 1; round <= rounds; round++) {
    const cluster = await HighwaterCluster.create({ program: SLOW_NODE })
    try {
      await elect(table, cluster, `slow election, round ${round}`)
    } finally {
      await Promise.all(cluster.nodes.filter((it) => it.isRunning).map((node) => node.kill()))
    }
  }
}

async function elect(table: Table, { nodes }: HighwaterCluster, name: string): Promise<void> {
  /** Adds a row, and returns whether there is a controller. */
  const timeElection = async (when: string, startMs: number): Promise<boolean> => {
    const controller = await within(PATIENCE_MS, () => controllerAmong(nodes))
    const tookMs = Math.max((controller?.sinceMs ?? Infinity) - startMs, 0)
    const took = controller === undefined ? `over ${secondsOf(PATIENCE_MS)}` : secondsOf(tookMs)
    table.row({ case: `${name}, ${when}`, 'seconds until a controller is active': took })
    if (tookMs > LIMIT_MS)
      table.miss(`${name}, ${when}: it took ${took} s, allowed are ${secondsOf(LIMIT_MS)}`)
    return controller !== undefined
  }

  const launchMs = Date.now()
  for (const node of nodes) node.launch()
  await whenMajorityListens(nodes)
  table.note(`${name}: two voters listened ${secondsOf(Date.now() - launchMs)} s after the launch`)
  if (!(await timeElection('at the start', Date.now()))) return

  const areReady = () => nodes.every(({ child }) => child.stdout.includes('is ready')) || undefined
  if ((await within(PATIENCE_MS, areReady)) === undefined)
    table.note(`${name}: not all brokers were ready ${secondsOf(PATIENCE_MS)} s after the election`)
  const controller = await within(LIMIT_MS, () => controllerAmong(nodes))
  if (controller === undefined) {
    table.miss(`${name}: the controller resigned, and none followed in ${secondsOf(LIMIT_MS)} s`)
    return
  }
  const killMs = Date.now()
  await controller.node.kill()
  await timeElection('after kill -9', killMs)
}

/** No election can succeed before. Until then, the nodes load their code and open their logs. */
async function whenMajorityListens(nodes: readonly ClusterNode[]): Promise<void> {
  const listening = new Set<ClusterNode>()
  await eventually('the controller listeners of two nodes', async () => {
    for (const node of nodes)
      if (!listening.has(node) && (await listens(node.controllerPort))) listening.add(node)
    if (listening.size > nodes.length / 2) return true
    throw new Error(nodes.map(({ id, child }) => `node ${id}: ${child.lastWords()}`).join('\n'))
  })
}

async function listens(port: number): Promise<boolean> {
  const socket = connect({ host: '127.0.0.1', port })
  try {
    await once(socket, 'connect')
    return true
  } catch {
    return false
  } finally {
    socket.destroy()
  }
}

/** By the logs of the running nodes: the newest controller that has not resigned. */
function controllerAmong(nodes: readonly ClusterNode[]): Controller | undefined {
  const event = /"time":"([^"]+)","event":"controller\.(active|resigned)"/g
  const controllers = nodes.flatMap((node) => {
    const [, time = '', what] = [...node.child.stderr.matchAll(event)].at(-1) ?? []
    return node.isRunning && what === 'active' ? [{ node, sinceMs: Date.parse(time) }] : []
  })
  return controllers.toSorted((a, b) => a.sinceMs - b.sinceMs).at(-1)
}

/** The first thing that `look` finds, or undefined when the time is over. */
async function within<T>(timeoutMs: number, look: () => T | undefined): Promise<T | undefined> {
  const endMs = performance.now() + timeoutMs
  while (look() === undefined && performance.now() < endMs) await sleep(POLL_MS)
  return look()
}

function secondsOf(ms: number): string {
  return (ms / 1000).toFixed(1)
}
