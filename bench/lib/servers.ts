/** The servers under test, each a process of its own. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { nodeIo } from '#foundation/io'
import { MetadataRequest, MetadataResponse } from '#kafka/protocol'
import { NodeConnection } from '#kafka/rpc'
import { createTopic as create } from '#client/admin'
import { ApacheNode } from '../../test/harness/apache.ts'
import { Child, freePorts, projectRoot, temporaryFolder } from '../../test/harness/processes.ts'
import type { Contender } from './rounds.ts'

export interface Server extends Contender {
  readonly port: number
  /** Of the process that runs now. */
  readonly pid: number
  /** Where its data lies. */
  readonly folder: string
  /** Ends it in order and forgets its data. */
  stop(): Promise<void>
}

/** A server that keeps its data over restarts. */
export interface Node extends Server {
  /** Starts it again after {@link Node.end} or {@link Node.kill}; resolves when it says that it is ready. */
  start(): Promise<void>
  /** The same, without waiting for anything. */
  launch(): void
  end(): Promise<void>
  kill(): Promise<void>
}

export type Settings = Readonly<Record<string, string>>

class HighwaterNode implements Node {
  readonly name: string
  readonly port: number
  readonly folder: string
  readonly #checkout: string
  readonly #settings: Settings
  #child: Child | undefined

  constructor(name: string, checkout: string, port: number, settings: Settings) {
    this.name = name
    this.#checkout = checkout
    this.port = port
    this.folder = join(temporaryFolder('bench'), 'data')
    this.#settings = settings
  }

  get pid(): number {
    return this.#running.pid
  }

  get pids(): readonly number[] {
    return [this.pid]
  }

  launch(): void {
    this.#child = new Child(process.execPath, [
      join(this.#checkout, 'bin', 'highwater.cjs'),
      ...highwaterArgs(this.port, this.folder, this.#settings),
    ])
  }

  async start(): Promise<void> {
    this.launch()
    await this.#running.waitForOutput(/is ready/, 60_000)
  }

  async end(): Promise<void> {
    await this.#running.stop()
  }

  async kill(): Promise<void> {
    this.#running.kill('SIGKILL')
    await this.#running.ended
  }

  async stop(): Promise<void> {
    await this.end()
    rmSync(this.folder, { recursive: true, force: true })
  }

  get #running(): Child {
    if (this.#child === undefined) throw new Error('The node was never started')
    return this.#child
  }
}

/** The built package, as `highwater start` runs it; `checkout`: of another copy of the sources. */
export async function startHighwater(
  settings: Settings = {},
  name = 'Highwater',
  checkout = projectRoot,
): Promise<Node> {
  const node = await prepareHighwater(settings, name, checkout)
  await node.start()
  return node
}

/** Like {@link startHighwater}, but the node is not started, and its folder does not exist yet. */
export async function prepareHighwater(
  settings: Settings,
  name = 'Highwater',
  checkout = projectRoot,
): Promise<Node> {
  const [port] = await freePorts(1)
  return new HighwaterNode(name, checkout, port as number, settings)
}

export function highwaterArgs(port: number, logDir: string, settings: Settings): string[] {
  const all = {
    listeners: `PLAINTEXT://127.0.0.1:${port}`,
    'log.dirs': logDir,
    'http.listener': '',
    'group.initial.rebalance.delay.ms': '0',
    ...settings,
  }
  return ['start', ...Object.entries(all).flatMap(([key, value]) => ['--set', `${key}=${value}`])]
}

/** One of the floors of `floor-server.ts`. */
export function startFloor(mode: 'write' | 'sync' | 'echo' | 'send'): Promise<Server> {
  return startFloorProgram('lib/floor-server.ts', mode, FLOOR_NAMES[mode])
}

/** One of the floors of `kafka-floor.ts`, which Apache Kafka's producer takes for a broker. */
export function startKafkaFloor(mode: 'answer' | 'write'): Promise<Server> {
  return startFloorProgram('lib/kafka-floor.ts', mode, KAFKA_FLOOR_NAMES[mode])
}

/** @param file within bench/ */
export async function startFloorProgram(file: string, mode: string, name: string): Promise<Server> {
  const folder = temporaryFolder('floor')
  const program = join(projectRoot, 'bench', file)
  const child = new Child(process.execPath, [program, mode, folder])
  await child.waitForOutput(/port \d+/, 30_000)
  return {
    name: `floor: ${name}`,
    port: Number(/port (\d+)/.exec(child.stdout)?.[1]),
    pid: child.pid,
    pids: [child.pid],
    folder,
    async stop() {
      await child.stop()
      rmSync(folder, { recursive: true, force: true })
    },
  }
}

const FLOOR_NAMES = {
  write: 'receive, CRC, write',
  sync: 'receive, CRC, write, fdatasync',
  echo: 'echo',
  send: 'read, send',
}

const KAFKA_FLOOR_NAMES = {
  answer: 'read requests, answer',
  write: 'read requests, CRC, write, answer',
}

export async function startApache(settings: Settings = {}): Promise<Node> {
  const node = await ApacheNode.create(settings)
  node.runsLong = true
  await node.start()
  return {
    name: 'Apache Kafka',
    port: Number(node.bootstrap.split(':')[1]),
    folder: node.logDir,
    get pid() {
      return node.child.pid
    },
    get pids() {
      return [node.child.pid]
    },
    launch: () => node.launch(),
    start: () => node.start(),
    end: () => node.stop(),
    kill: () => node.kill(),
    async stop() {
      await node.stop()
      rmSync(node.logDir, { recursive: true, force: true })
    },
  }
}

/** A connection for administration and checks. */
export function connectTo(port: number): Promise<NodeConnection> {
  const host = '127.0.0.1'
  return NodeConnection.connect({ ...nodeIo(), host, port, clientId: 'bench', timeoutMs: 120_000 })
}

/** Makes a topic and waits until its partitions are led. */
export async function createTopic(
  port: number,
  name: string,
  partitions: number,
  configs: Readonly<Record<string, string>> = {},
  replicationFactor = 1,
): Promise<void> {
  const node = await connectTo(port)
  try {
    await create(node, { name, partitions, replicationFactor, configs })
    for (let attempt = 0; attempt < 100; attempt++) {
      const metadata = await node.send(MetadataRequest, MetadataResponse, { topics: [{ name }] })
      if (
        metadata.topics[0]?.partitions.every(
          ({ leaderId, errorCode }) => leaderId >= 0 && errorCode === 0,
        ) === true
      )
        return
      await new Promise((resolve) => setTimeout(resolve, 50))
    }
  } finally {
    node.close()
  }
}
