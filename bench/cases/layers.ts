/** What each layer of a node costs a Produce request: CPU time, system calls and allocated bytes. */
import { readFileSync } from 'node:fs'
import {
  Child,
  freePorts,
  hasProgram,
  projectRoot,
  runOk,
  temporaryFolder,
} from '../../test/harness/processes.ts'
import { Inspector } from '../layers/inspector.ts'
import { LAYERS, sumByLayer, SYSTEM_CALLS } from '../layers/layers.ts'
import type { Layer } from '../layers/layers.ts'
import { cpuSecondsOf, median } from '../lib/figures.ts'
import { chosen } from '../lib/options.ts'
import type { BenchOptions } from '../lib/options.ts'
import { inTurns } from '../lib/rounds.ts'
import { highwaterArgs } from '../lib/servers.ts'
import type { Table } from '../lib/table.ts'
import { DEFAULT_LOADS } from '../limit/loads.ts'
import type { Drive, Load } from '../limit/loads.ts'
import { stageAt } from '../limit/stage.ts'
import { commandSourceIn } from '../../test/harness/checkouts.ts'

/** The length of the warm-up, in turns. */
const WARM_UP_TURNS = 16

/** For one request. */
type Costs = Map<Layer, number>

export async function layersCase(table: Table, options: BenchOptions): Promise<void> {
  if (!(await hasProgram('perf'))) throw new Error('Cannot count system calls: install perf')
  for (const load of chosen(DEFAULT_LOADS, options.loads)) {
    const nodes: ProfiledNode[] = []
    for (const checkout of [undefined, ...options.against])
      nodes.push(await ProfiledNode.start(checkout, load, options.durationMs))
    // All that depends on warm code happens in turns, because an idle node drops it.
    await inTurns(nodes, WARM_UP_TURNS, (node) => node.run())
    await inTurns(nodes, options.rounds, (node) => node.measureCpu())
    const profiles = await inTurns(nodes, 1, (node) => node.cpuMicros())
    for (const [node, [micros = new Map<Layer, number>()]] of profiles) {
      const calls = await node.systemCalls()
      const bytes = await node.allocatedBytes()
      await node.stop()
      for (const layer of [...LAYERS, 'all'] as const) {
        const of = (costs: Costs): number =>
          layer === 'all' ? sum(costs) : (costs.get(layer) ?? 0)
        table.row({
          load: load.name,
          server: node.name,
          layer,
          'CPU µs': of(micros).toFixed(1),
          'system calls': of(calls).toFixed(2),
          bytes: Math.round(of(bytes)),
        })
      }
    }
  }
}

/** A node that runs from its sources, because the layers are told by their files. */
class ProfiledNode {
  readonly name: string
  readonly #child: Child
  readonly #drive: Drive
  readonly #turnMs: number
  /** The CPU time for a request in each turn that ran without a profiler. */
  readonly #micros = { loop: [] as number[], others: [] as number[] }

  static async start(checkout: string | undefined, load: Load, turnMs: number) {
    const [port] = (await freePorts(1)) as [number]
    const child = new Child(process.execPath, [
      '--inspect=127.0.0.1:0',
      commandSourceIn(checkout ?? projectRoot),
      ...highwaterArgs(port, temporaryFolder('layers'), {
        'log.retention.check.interval.ms': '1000',
      }),
    ])
    await child.waitForOutput(/is ready/, 60_000)
    const drive = await load.prepare(stageAt(port, 1), 0)
    return new ProfiledNode(checkout ?? 'Highwater', child, drive, turnMs)
  }

  private constructor(name: string, child: Child, drive: Drive, turnMs: number) {
    this.name = name
    this.#child = child
    this.#drive = drive
    this.#turnMs = turnMs
  }

  /** Resolves with the number of requests. */
  async run(turns = 1): Promise<number> {
    let requests = 0
    await this.#drive(turns * this.#turnMs, () => (requests += 1))
    return requests
  }

  async measureCpu(): Promise<void> {
    const { pid } = this.#child
    const before = { loop: loopSecondsOf(pid), all: cpuSecondsOf([pid]) }
    const requests = await this.run()
    const loop = loopSecondsOf(pid) - before.loop
    this.#micros.loop.push((loop * 1e6) / requests)
    this.#micros.others.push(((cpuSecondsOf([pid]) - before.all - loop) * 1e6) / requests)
  }

  /** A profiler slows the node down, so it only tells how to divide the measured time. */
  async cpuMicros(): Promise<Costs> {
    const samples = sumByLayer(await this.#inspect((it) => it.timeOf(() => this.run(2))))
    const costs = scaled(samples, median(this.#micros.loop) / sum(samples))
    return costs.set('other threads', median(this.#micros.others))
  }

  async allocatedBytes(): Promise<Costs> {
    let requests = 0
    const run = async () => (requests = await this.run())
    return scaled(sumByLayer(await this.#inspect((it) => it.allocationsOf(run))), 1 / requests)
  }

  async systemCalls(): Promise<Costs> {
    const pid = String(this.#child.pid)
    const named = Object.keys(SYSTEM_CALLS).map((name) => `syscalls:sys_enter_${name}`)
    // perf counts for a little longer than the load runs.
    const wait = ['--', 'sleep', String(this.#turnMs / 1000 + 1)]
    const count = async (target: string[], events: string[]): Promise<number[]> => {
      const args = ['stat', '-x,', ...target, '-e', events.join(','), ...wait]
      const { stderr } = await runOk('perf', args)
      const lines = stderr.split('\n')
      return events.map((event) => parseFloat(lines.find((it) => it.includes(`,${event},`)) ?? ''))
    }
    const counting = Promise.all([
      count(['-p', pid], ['raw_syscalls:sys_enter']),
      count(['-t', pid], ['raw_syscalls:sys_enter', ...named]),
    ])
    await runOk('sleep', ['0.5'])
    const requests = await this.run()
    const [[all = NaN], [ofLoop = NaN, ...counts]] = await counting
    const costs: Costs = new Map()
    for (const [index, layer] of Object.values(SYSTEM_CALLS).entries())
      costs.set(layer, (costs.get(layer) ?? 0) + (counts[index] ?? NaN))
    costs.set('the rest', ofLoop - sum(costs)).set('other threads', all - ofLoop)
    return scaled(costs, 1 / requests)
  }

  async stop(): Promise<void> {
    await this.#child.stop()
  }

  async #inspect<T>(use: (inspector: Inspector) => Promise<T>): Promise<T> {
    const inspector = await Inspector.connect(/ws:\S+/.exec(this.#child.stderr)?.[0] ?? '')
    return use(inspector).finally(() => inspector.close())
  }
}

/** The CPU time of the process's first thread. */
function loopSecondsOf(pid: number): number {
  return parseFloat(readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'utf8')) / 1e9
}

function sum(costs: Costs): number {
  return [...costs.values()].reduce((total, cost) => total + cost, 0)
}

function scaled(costs: Costs, factor: number): Costs {
  return new Map([...costs].map(([layer, cost]) => [layer, cost * factor]))
}
