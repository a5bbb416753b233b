/**
 * Whole nodes on the simulated world, for tests that follow a script. Node N runs on the machine
 * `mN`. Simulated time passes only within {@link TestWorld.run}.
 */
import { present } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { Disk, HttpHandler, Io, PlainHandler, Telemetry } from '#foundation/io'
import { World } from '#foundation/simulated'
import type { Machine, SimProcess, Trace, VolumeOptions } from '#foundation/simulated'
import { NodeConnection } from '#kafka/rpc'
import type { NodeConnectionOptions } from '#kafka/rpc'
import { fromCommandLine } from '../../src/app/node/config/server-properties.ts'
import type { PropertySource } from '../../src/app/node/config/server-properties.ts'
import type { RunningNode } from '../../src/app/node/node-core.ts'
import { startNode } from '../../src/app/node/start-node.ts'

export const CLUSTER_ID = 'MkU3OEVBNTcwNTJENDM2Qk'

export type Settings = Readonly<Record<string, string>>

/** These settings, for a node without an HTTP port that keeps its logs in `/data` by default. */
export function sourceOf(settings: Settings): PropertySource {
  const all = { 'log.dirs': '/data', 'http.listener': '', ...settings }
  return fromCommandLine(Object.entries(all).map((pair) => pair.join('=')))
}

export class TestWorld {
  readonly world: World
  readonly clientMachine: Machine
  /** The seams of a client. */
  readonly io: Io
  /** The lines of all nodes, as `level event: message`. */
  readonly log: string[] = []
  readonly #nodes = new Map<number, SimulatedNode>()

  constructor(options: { readonly trace?: Trace } = {}) {
    this.world = new World({ seed: 1, ...options })
    this.clientMachine = this.world.machine('client')
    this.io = this.clientMachine.process('client').io
  }

  /** The node with this id. The first call adds its machine. */
  node(id: number): SimulatedNode {
    const node = this.#nodes.get(id) ?? new SimulatedNode(this, id)
    this.#nodes.set(id, node)
    return node
  }

  /** Lets simulated time pass until `work` is done. Fails if that takes more than `forMs`. */
  run<T>(work: () => Promise<T>, forMs = 600_000): Promise<T> {
    return this.world.settle(work(), { forMs })
  }

  sleep(delayMs: number): Promise<void> {
    return sleep(this.io.clock, delayMs)
  }

  async until(isSo: () => boolean): Promise<void> {
    while (!isSo()) await this.sleep(100)
  }

  connectTo(id: number, options: Partial<NodeConnectionOptions> = {}): Promise<NodeConnection> {
    const to = { host: `m${id}`, port: 9092, clientId: 'test', timeoutMs: 60_000 }
    return NodeConnection.connect({ ...this.io, ...to, ...options })
  }
}

/** A machine, and the node that was last started on it. */
export class SimulatedNode {
  readonly id: number
  readonly machine: Machine
  /** The seams of another process on the machine, which outlives the node. */
  readonly io: Io
  readonly disk: Disk
  /** The lines since the last start, as `level event: message`. */
  log: string[] = []
  /** Gives the next start a store for its backup. */
  openObjectStore: Io['openObjectStore']
  /** Gives the next start a pool for work on bytes. */
  openJobPool: Io['openJobPool']
  /** Gives the handler of a node that has `schema.registry.listener`. */
  openRegistry: (() => Promise<PlainHandler>) | undefined
  readonly #worldLog: string[]
  #starts = 0
  #process: SimProcess | undefined
  #running: RunningNode | undefined
  #http: (() => Promise<HttpHandler>) | undefined

  constructor({ world, log }: TestWorld, id: number, disk: VolumeOptions = {}) {
    this.id = id
    this.machine = world.machine(`m${id}`, { disk })
    this.io = this.machine.process('operator').io
    this.disk = this.io.disk
    this.#worldLog = log
  }

  get running(): RunningNode {
    return present(this.#running, `Node ${this.id} runs`)
  }

  get metrics(): Telemetry['metrics'] {
    return this.process.telemetry.metrics
  }

  /** The last lines since the last start, with their fields. */
  get lines(): SimProcess['telemetry']['lines'] {
    return present(this.#process, `Node ${this.id} was started`).telemetry.lines
  }

  /** Starts the node in a new process, as `startNode` does. */
  async launch(source: PropertySource, givenUp?: Promise<unknown>): Promise<RunningNode> {
    const { io } = (this.#process = this.machine.process(`node ${this.#starts++}`))
    const log: string[] = (this.log = [])
    const telemetry: Telemetry = {
      metrics: io.telemetry.metrics,
      log: (level, event, message, fields) => {
        for (const lines of [log, this.#worldLog]) lines.push(`${level} ${event}: ${message}`)
        io.telemetry.log(level, event, message, fields)
      },
    }
    // A node with an `http.listener` has all its metrics. No real port is bound.
    const serveHttp: Io['serveHttp'] = ({ host, port }, load) => {
      let handler: Promise<HttpHandler> | undefined
      this.#http = () => (handler ??= load())
      return Promise.resolve({ host, port, close: () => Promise.resolve() })
    }
    const servePlainHttp: Io['servePlainHttp'] = ({ host, port }, load) => {
      this.openRegistry = load
      return Promise.resolve({ host, port, close: () => Promise.resolve() })
    }
    const { openObjectStore, openJobPool } = this
    const seams = {
      ...io,
      telemetry,
      serveHttp,
      servePlainHttp,
      ...(openObjectStore && { openObjectStore }),
      ...(openJobPool && { openJobPool }),
    }
    return (this.#running = await startNode(seams, [source], givenUp))
  }

  /** Asks a node that has `http.listener`. No simulated time passes. Null while the port is closed. */
  async get(path: string): Promise<Response | null> {
    const handle = await this.#http?.()
    return handle?.(new Request(`http://localhost${path}`)) ?? null
  }

  /** The process that was last started. */
  get process(): SimProcess {
    return present(this.#process, `Node ${this.id} was started`)
  }

  kill(): void {
    this.#process?.kill()
    this.#running = undefined
    this.#http = undefined
    this.openRegistry = undefined
  }

  /** Every file below `path` with its content, by its path from there. */
  files(path: string): Map<string, Buffer> {
    const entries = this.disk.exists(path) ? this.disk.list(path) : []
    return new Map(
      entries.flatMap(({ name, kind }) =>
        kind === 'directory'
          ? Array.from(this.files(`${path}/${name}`), ([it, bytes]) => [`${name}/${it}`, bytes])
          : [[name, this.disk.readFile(`${path}/${name}`)] as const],
      ),
    )
  }
}
