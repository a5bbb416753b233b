/** Carries HTTP requests to the nodes' registries. Every client reaches every node that runs. */
import type { Prng } from '#foundation/base'
import type { Io, PlainHandler } from '#foundation/io'
import type { SimProcess, World } from '#foundation/simulated'
import { plainRequest } from '../../src/foundation/io/plain-http.fixture.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { Violation } from '../violation.ts'

// A node imports these at its first request. Once they are loaded, that takes no real time.
await import('#kafka/schemas/avro')
await import('#broker/registry')
await import('../../src/broker/registry/inspection/inspector.ts')

/** The node is stopping, or has had no leader in time. */
const GAVE_UP = new Set([50_002, 50_004])

export interface Response {
  /** 0 for a success. */
  readonly errorCode: number
  readonly body: unknown
}

export class Ports {
  readonly #world: World
  readonly #cluster: Cluster
  readonly #prng: Prng
  readonly #handlers = new Map<SimProcess, () => Promise<PlainHandler>>()

  constructor(world: World, cluster: Cluster) {
    this.#world = world
    this.#cluster = cluster
    this.#prng = world.prng('ports')
    for (const node of cluster.nodes) node.ioOf = (process) => this.#ioOf(process)
  }

  isOpen(nodeId: number): boolean {
    return this.#listenerOf(nodeId) !== null
  }

  /** Resolves with null if the node is down, dies or gives up. Any other failure is a Violation. */
  async send(nodeId: number, route: string, body?: object): Promise<Response | null> {
    const { process, load } = this.#listenerOf(nodeId) ?? {}
    if (process === undefined || load === undefined) return null
    const { promise, resolve } = Promise.withResolvers<Response | null>()
    const reply = (response: Response | null): void =>
      void this.#world.schedule(this.#delayMs(), 'HTTP response', () => resolve(response))
    const connection = { die: () => reply(null) }
    const serve = async (): Promise<void> => {
      const response = await (await load())(plainRequest(route, body))
      if (process.isDead) return
      process.disown(connection)
      const answer: unknown = JSON.parse(response.body.toString())
      const { error_code: errorCode = 0 } = answer as { error_code?: number }
      if (response.status < 500) return reply({ errorCode, body: answer })
      if (GAVE_UP.has(errorCode)) return reply(null)
      const bug = process.telemetry.lines.find(({ event }) => event === 'registry.request.failed')
      const found = JSON.stringify(bug?.fields ?? answer)
      throw new Violation('failed request', `${route} on node ${nodeId}: ${found}`)
    }
    process.own(connection)
    const arrive = (): void => void serve().catch((error: unknown) => this.#world.fail(error))
    this.#world.schedule(this.#delayMs(), `HTTP ${route}`, arrive, process)
    return promise
  }

  #listenerOf(nodeId: number) {
    const { process = null, isUp = false } = this.#cluster.node(nodeId) ?? {}
    const load = process && isUp && this.#handlers.get(process)
    return load ? { process, load } : null
  }

  #delayMs(): number {
    return 0.02 + 0.2 * this.#prng.float()
  }

  #ioOf(process: SimProcess): Io {
    return {
      ...process.io,
      servePlainHttp: ({ host, port }, load) => {
        this.#handlers.set(process, load)
        const close = (): Promise<void> => Promise.resolve(void this.#handlers.delete(process))
        return Promise.resolve({ host, port, close })
      },
    }
  }
}
