/** Three Highwater nodes as child processes, each broker and controller, formatted and configured as for production. */
import { join } from 'node:path'

import { planLocalCluster } from '../../src/app/cli/local-cluster/plan.ts'
import { prepareLocalCluster } from '../../src/app/cli/local-cluster/prepare.ts'
import type { LocalNode } from '../../src/app/cli/local-cluster/plan.ts'
import { MAIN } from './command.ts'
import type { Settings } from './broker.ts'
import { Child, freePorts, temporaryFolder } from './processes.ts'

/** It only ends a start or a stop that hangs. */
const TIMEOUT_MS = 120_000

/** One node of the cluster; it keeps its ports and its data over restarts. */
export class ClusterNode {
  readonly id: number
  readonly port: number
  readonly logDir: string
  readonly host: string
  /** What it is started with. */
  readonly properties: ReadonlyMap<string, string>
  readonly #command: readonly string[]
  readonly #program: string
  readonly #args: readonly string[]
  #child: Child | null = null

  constructor(
    { id, kafkaPort, logDir, properties }: LocalNode,
    settings: Settings,
    place: Place,
    program: string,
  ) {
    this.id = id
    this.port = kafkaPort
    this.logDir = logDir
    this.host = place.host
    this.#command = [...place.within, process.execPath]
    const all = { ...Object.fromEntries(properties), 'http.listener': '', ...settings }
    this.properties = new Map(Object.entries(all))
    this.#program = program
    this.#args = [...this.properties].flatMap(([key, value]) => ['--set', `${key}=${value}`])
  }

  /** The newest process; throws when there was none. */
  get child(): Child {
    if (this.#child === null) throw new Error(`node ${this.id}: it was never started`)
    return this.#child
  }

  get controllerPort(): number {
    return Number(/CONTROLLER:[^,]*:(\d+)/.exec(this.properties.get('listeners') ?? '')?.[1])
  }

  get isRunning(): boolean {
    return this.#child?.running === true
  }

  /** Starts the process without waiting for anything. `program` may be another version's. */
  launch(program = this.#program): void {
    const [file = '', ...args] = [...this.#command, program, 'start', ...this.#args]
    this.#child = new Child(file, args, {
      env: { NODE_OPTIONS: undefined },
    })
  }

  /** Waits until it serves clients. */
  async ready(): Promise<void> {
    await this.child.waitForOutput(/^Highwater is ready/m, TIMEOUT_MS)
  }

  /** kill -9, and waits until the process is gone. */
  async kill(): Promise<void> {
    this.child.kill('SIGKILL')
    await this.child.ended
  }

  /** Stops it by SIGTERM; it must end by itself with exit code 0. */
  async stop(): Promise<void> {
    const ended = await this.child.stop(TIMEOUT_MS)
    if (ended.code === 0) return
    throw new Error(
      `stop node ${this.id}: wanted exit code 0, found ${ended.code} (${ended.signal}); ${this.child.lastWords()}`,
    )
  }
}

export class HighwaterCluster {
  readonly nodes: readonly ClusterNode[]

  private constructor(nodes: readonly ClusterNode[]) {
    this.nodes = nodes
  }

  /** Prepares a cluster on free ports without starting it. */
  static async create(options: ClusterOptions = {}): Promise<HighwaterCluster> {
    const { nodes = 3, settings = {}, placeOf = () => HERE, program = MAIN } = options
    const ports = await freePorts(2 * nodes)
    const dataDir = options.dataDir ?? join(temporaryFolder('cluster'), 'data')
    const settingsOf = ({ id, properties }: LocalNode): Settings => ({
      ...(options.hasDefaults !== true && { 'broker.rack': `rack-${id}` }),
      ...settings,
      ...options.settingsOf?.(id, properties),
    })
    const first = { nodes, dataDir, kafkaPort: 9092, httpPort: 9644, controllerPort: 9192 }
    const hosts = Array.from({ length: nodes }, (_, index) => placeOf(index + 1).host)
    const plan = planLocalCluster(first)
      .map((node) => withAddresses(node, hosts, ports))
      .map((node) => (options.hasDefaults === true ? withoutReplicaCounts(node) : node))
    await prepareLocalCluster(dataDir, plan)
    return new HighwaterCluster(
      plan.map((node) => new ClusterNode(node, settingsOf(node), placeOf(node.id), program)),
    )
  }

  get bootstrap(): string {
    return this.nodes.map(({ host, port }) => `${host}:${port}`).join(',')
  }

  node(id: number): ClusterNode {
    const node = this.nodes[id - 1]
    if (node === undefined) throw new Error(`node ${id}: the cluster has ${this.nodes.length}`)
    return node
  }

  async start(): Promise<void> {
    for (const node of this.nodes) node.launch()
    await Promise.all(this.nodes.map((node) => node.ready()))
  }

  async stop(): Promise<void> {
    await Promise.all(this.nodes.filter(({ isRunning }) => isRunning).map((node) => node.stop()))
  }

  /** What the nodes logged in a span of time (milliseconds since 1970), in order, each line with how long after its beginning. */
  eventsBetween(startMs: number, endMs: number): string[] {
    const events = this.nodes.flatMap(({ id, child }) =>
      child.stderr.split('\n').flatMap((line) => {
        if (!line.startsWith('{')) return []
        const { time, event, msg } = JSON.parse(line) as Record<'time' | 'event' | 'msg', string>
        return [{ id, atMs: Date.parse(time), text: `${event}: ${msg}` }]
      }),
    )
    return events
      .filter(({ atMs }) => atMs >= startMs && atMs <= endMs)
      .toSorted((a, b) => a.atMs - b.atMs)
      .map(({ id, atMs, text }) => `+${atMs - startMs} ms node ${id} ${text}`)
  }

  /** The ends of what the nodes printed, for error messages. */
  lastWords(): string {
    return this.nodes.map(({ id, child }) => `node ${id}: ${child.lastWords()}`).join('\n')
  }
}

export interface ClusterOptions {
  readonly nodes?: number
  /**
   * The nodes set neither racks nor numbers of replicas. Otherwise each names a rack of its own, so
   * three acknowledge from the page cache.
   */
  readonly hasDefaults?: boolean
  /** Kafka's and our keys for every node, over the ones of a cluster on one machine. */
  readonly settings?: Settings
  /** And for one of them. `planned` is what it would have without any. */
  readonly settingsOf?: (id: number, planned: ReadonlyMap<string, string>) => Settings
  /** Holds a folder `node-1` and so on for each node's data; a new temporary folder when not given. */
  readonly dataDir?: string
  readonly placeOf?: (id: number) => Place
  /** The entry of the command line; default: `MAIN`. */
  readonly program?: string
}

/** Where a node runs. */
export interface Place {
  /** Its address for clients and for other nodes. */
  readonly host: string
  /** A command that runs another command there; empty: here. */
  readonly within: readonly string[]
}

const HERE: Place = { host: '127.0.0.1', within: [] }

function withoutReplicaCounts(node: LocalNode): LocalNode {
  const kept = [...node.properties].filter(
    ([key]) => !/replication\.factor|min\.(insync|isr)/.test(key),
  )
  return { ...node, properties: new Map(kept) }
}

/** The plan's addresses, which are of this host and follow one another, replaced by others. */
function withAddresses(
  node: LocalNode,
  hosts: readonly string[],
  ports: readonly number[],
): LocalNode {
  const nodes = hosts.length
  const properties = new Map(node.properties)
  for (const key of ['listeners', 'controller.quorum.voters']) {
    const text = (properties.get(key) ?? '').replaceAll(
      /127\.0\.0\.1:(9[01]\d\d)/g,
      (_, old: string) => {
        const isClients = old.startsWith('90')
        const index = Number(old) - (isClients ? 9092 : 9192)
        return `${hosts[index]}:${ports[isClients ? index : nodes + index]}`
      },
    )
    properties.set(key, text)
  }
  return { ...node, kafkaPort: ports[node.id - 1] as number, properties }
}
