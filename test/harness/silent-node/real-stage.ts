/** Three processes with default settings, each in a network namespace and on a small disk of its own. */
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { HighwaterCluster } from '../cluster.ts'
import { HostNetwork } from '../network.ts'
import { Child } from '../processes.ts'
import { fillDisk, mountSmallDisks } from '../small-disks.ts'
import type { Probe, ProbeOptions } from './probe.ts'
import { NODE_IDS } from './stage.ts'
import type { AwaitedProbe, Drop, Stage, Undo } from './stage.ts'

const PROBE_PAUSE_MS = 40
const CALL_MS_MAX = 300_000
const SPINNERS_PER_CPU = 3
/** It ends by itself if nobody ends it. */
const SPINNER = 'for (const end = Date.now() + 30_000; Date.now() < end; );'

export class RealStage implements Stage {
  readonly probe: AwaitedProbe
  readonly sleep = sleep
  readonly #network: HostNetwork
  readonly #cluster: HighwaterCluster
  readonly #prober: Child
  #calls = 0
  #notes: string[] = []

  private constructor(network: HostNetwork, cluster: HighwaterCluster) {
    this.#network = network
    this.#cluster = cluster
    const nodes = cluster.nodes.map(({ id, host, port }) => ({ id, host, port }))
    const options: ProbeOptions = { nodes, pauseMs: PROBE_PAUSE_MS }
    const program = join(import.meta.dirname, 'probe-program.ts')
    const [file, ...args] = [...network.clients, process.execPath, program]
    this.#prober = new Child(file, [...args, JSON.stringify(options)])
    this.probe = {
      controller: () => this.#call('controller'),
      begin: (replicas) => this.#call('begin', replicas),
      mark: () => this.#call('mark'),
      look: () => this.#call('look'),
      finish: () => this.#call('finish'),
    }
  }

  /** @param program the entry of the command line */
  static async start(program: string): Promise<RealStage> {
    const network = await HostNetwork.create(NODE_IDS.length)
    const cluster = await HighwaterCluster.create({
      dataDir: await mountSmallDisks(NODE_IDS),
      placeOf: (id) => network.placeOf(id),
      program,
    })
    await cluster.start()
    return new RealStage(network, cluster)
  }

  get bootstrap(): string {
    return this.#cluster.bootstrap
  }

  /** Starts a program where clients are. */
  startClient(command: readonly string[]): Child {
    const [file = '', ...args] = [...this.#network.clients, ...command]
    return new Child(file, args)
  }

  /** Neither nodes nor clients reach the node. */
  async unplug(id: number): Promise<Undo> {
    await this.#network.isolate(id)
    return () => this.#network.heal()
  }

  pause(id: number): Undo {
    const { child } = this.#cluster.node(id)
    child.kill('SIGSTOP')
    const startMs = performance.now()
    return () => {
      child.kill('SIGCONT')
      // On a busy machine a pause can last longer than it should.
      this.#notes.push(`node ${id} was stopped for ${Math.round(performance.now() - startMs)} ms`)
    }
  }

  drop(drops: readonly Drop[]): Promise<Undo> {
    const { nodes } = this.#cluster
    const ports = {
      broker: nodes.map(({ port }) => port),
      controller: nodes.map(({ controllerPort }) => controllerPort),
    }
    return this.#network.drop(
      drops.map(({ from, to, listener }) => ({ from, to, ports: listener && ports[listener] })),
    )
  }

  losePackets(percent: number): Promise<Undo> {
    const all = NODE_IDS.flatMap((from) => NODE_IDS.map((to) => ({ from, to, percent })))
    return this.#network.drop(all.filter(({ from, to }) => from !== to))
  }

  fillDisk(id: number): Undo {
    return fillDisk(this.#cluster.node(id).logDir)
  }

  loadMachine(): Undo {
    const length = SPINNERS_PER_CPU * availableParallelism()
    const spinners = Array.from({ length }, () => new Child(process.execPath, ['-e', SPINNER]))
    return async () => {
      await Promise.all(spinners.map((spinner) => spinner.stop()))
    }
  }

  async killAll(): Promise<Undo> {
    await Promise.all(this.#cluster.nodes.map((node) => node.kill()))
    return () => this.#cluster.start()
  }

  async restart(id: number): Promise<void> {
    const node = this.#cluster.node(id)
    await node.stop()
    node.launch()
    await node.ready()
  }

  recordEvents(): () => string[] {
    const startMs = Date.now()
    this.#notes = []
    return () => [...this.#notes, ...this.#cluster.eventsBetween(startMs, Date.now())]
  }

  lastWords(): string {
    return this.#cluster.lastWords()
  }

  async close(): Promise<void> {
    await Promise.all([this.#prober.stop(), this.killAll()])
    await this.#network.close()
  }

  async #call<T>(method: keyof Probe, ...args: readonly unknown[]): Promise<T> {
    const number = ++this.#calls
    this.#prober.write(`${JSON.stringify([number, method, ...args])}\n`)
    const answer = new RegExp(`^${number} (.*)\n`, 'm')
    await this.#prober.waitForOutput(answer, CALL_MS_MAX)
    return JSON.parse(answer.exec(this.#prober.stdout)?.[1] ?? '') as T
  }
}
