/**
 * The single real port of a test cluster's schema registry. Like a load balancer, the port passes
 * each request to a running broker, and to another broker if the test takes the first broker down
 * meanwhile.
 */
import { servePlainHttp, within } from '#foundation/io'
import type {
  HttpServer,
  Io,
  PlainHandler,
  PlainRequest,
  PlainResponse,
  TlsServerOptions,
} from '#foundation/io'
import { SCHEMAS_TOPIC } from '#kafka/metadata'
import { formatAddress } from '#client'
import type { Login } from '../client-settings.ts'
import type { Stage } from '../stage/stage.ts'
import type { Nodes } from './nodes.ts'

/** How often an open request checks that its broker is still the one to ask. */
const CHECK_MS = 50

type Load = () => Promise<PlainHandler>

export class RegistryPort {
  readonly #stage: Stage
  readonly #nodes: Nodes
  /** By broker id, for its latest process. */
  readonly #registries = new Map<number, Load>()
  #server: HttpServer | null = null
  #url = ''

  constructor(stage: Stage, nodes: Nodes) {
    this.#stage = stage
    this.#nodes = nodes
  }

  get url(): string {
    return this.#url
  }

  /** For `schema.registry.listener`, where commands look. It cannot say HTTPS: the brokers have no certificate. */
  get listener(): string {
    return this.#url.startsWith('http:') ? this.#url : '127.0.0.1:0'
  }

  /** The seam through which a broker offers its registry. It binds nothing. */
  serverFor(id: number): NonNullable<Io['servePlainHttp']> {
    return ({ host, port }, load) => {
      let loading: Promise<PlainHandler> | undefined
      this.#registries.set(id, () => (loading ??= load()))
      return Promise.resolve({ host, port, close: () => Promise.resolve() })
    }
  }

  /** Call it before the brokers start, because their setting names the port. */
  async bind(tls: TlsServerOptions | null): Promise<void> {
    const address = { host: '127.0.0.1', port: 0, tls: tls && { options: tls } }
    this.#server = await servePlainHttp(address, () => Promise.resolve(this.#serve))
    this.#url = `${tls === null ? 'http' : 'https'}://${formatAddress(this.#server)}`
  }

  /** Call it when the brokers run. It creates the topic, so that no test waits for that or sees it appear. */
  async open(admin: Login | null): Promise<void> {
    // Loading takes real time, which a fast-forward would not wait for.
    await Promise.all(Array.from(this.#registries.values(), (load) => load()))
    const first = await this.#stage.pacer.fastForward(() => this.#forward(listSubjects(admin)))
    if (first.status !== 200)
      throw this.#nodes.failure(`Cannot start the schema registry: ${String(first.body)}`)
    await this.#nodes.waitForMetadata(({ topics }) => topics.byName(SCHEMAS_TOPIC) !== undefined)
  }

  async close(): Promise<void> {
    await this.#server?.close()
  }

  readonly #serve: PlainHandler = async (request) => {
    const response = await this.#stage.lifetime
      .guard(() => this.#forward(repeatable(request)))
      .catch(() => unavailable('The test cluster has ended'))
    // An idle connection has a time limit, and a test that advances fake timers would reach it.
    return { ...response, headers: { ...response.headers, Connection: 'close' } }
  }

  async #forward(request: PlainRequest): Promise<PlainResponse> {
    for (let load = this.#choose(); load !== undefined; load = this.#choose()) {
      const answer = load().then(
        (handle) => handle(request),
        (error: unknown) => unavailable(`Cannot load the schema registry: ${String(error)}`),
      )
      while (this.#choose() === load) {
        const response = await within(this.#stage.io.clock, CHECK_MS, answer)
        if (response === null) continue
        if (response.status < 500 || this.#choose() === load) return response
      }
    }
    return unavailable('The test has stopped or paused all brokers')
  }

  /** The topic's leader comes first: any other broker would wait long for one that is paused or cut off. */
  #choose(): Load | undefined {
    const { image, brokers } = this.#nodes
    const leader = image?.topics.byName(SCHEMAS_TOPIC)?.partitions[0]?.leader
    const running = brokers.filter(({ state }) => state === 'running')
    const broker = running.find(({ id }) => id === leader) ?? running[0]
    return broker && this.#registries.get(broker.id)
  }
}

/** Reads the body once, however many brokers ask for it. */
function repeatable(request: PlainRequest): PlainRequest {
  let body: Promise<Buffer | null> | undefined
  return { ...request, readBody: (mayTake) => (body ??= request.readBody(mayTake)) }
}

function listSubjects(login: Login | null): PlainRequest {
  const pair = login && Buffer.from(`${login.username}:${login.password}`).toString('base64')
  return {
    method: 'GET',
    target: '/subjects',
    peer: { host: '127.0.0.1', isTls: false, certificate: null },
    header: (name) => (name === 'authorization' && pair !== null ? `Basic ${pair}` : null),
    readBody: () => Promise.resolve(null),
  }
}

function unavailable(message: string): PlainResponse {
  const body = JSON.stringify({ error_code: 503, message })
  return { status: 503, headers: { 'Content-Type': 'application/json' }, body }
}
