/**
 * Handles one registry request: authenticates it (`door.ts`), calls its route, and builds the
 * response.
 */
import { TimeSlice, LogLimiter } from '#foundation/io'
import type { Io, PlainHandler, PlainRequest, PlainResponse } from '#foundation/io'
import type { HttpCaller } from '#broker/http'
import { RegistryRefusal } from '../errors.ts'
import { Examiner } from '../inspection/examiner.ts'
import { Inspections } from '../inspection/inspector-driver.ts'
import {
  BODY_BYTES_MAX,
  LIST_BYTES_MAX,
  OPEN_BODY_BYTES_MAX,
  OPEN_REQUESTS_MAX,
  REQUEST_MS,
} from '../limits.ts'
import { Store } from '../store/store-driver.ts'
import type { Cluster } from '../store/topic.ts'
import { BareText } from './call.ts'
import { Door } from './door.ts'
import type { DoorOptions } from './door.ts'
import { readJson } from './input.ts'
import { Permissions } from './permissions.ts'
import { findRoute } from './router.ts'

/** What the registry needs of the broker that serves it. */
export interface RegistryHost {
  readonly io: Io
  readonly cluster: Cluster
  readonly door: DoorOptions
  readonly stopping: AbortSignal
}

const MEDIA_TYPE = 'application/vnd.schemaregistry.v1+json'
const BODY_TYPES = /^application\/(json|octet-stream|vnd\.schemaregistry(\.v1)?\+json)\s*(;|$)/i

export class Registry {
  readonly #host: RegistryHost
  readonly #door: Door
  readonly #store: Store
  readonly #inspections: Inspections
  readonly #log: LogLimiter
  readonly #open = { requestCount: 0, bodyBytes: 0 }
  /** By status. */
  readonly #responseCounts = new Map<number, number>()

  constructor(host: RegistryHost) {
    const { io, cluster, stopping } = host
    this.#host = host
    this.#door = new Door(io, host.door)
    this.#store = new Store(io, cluster, stopping)
    this.#inspections = new Inspections(io, stopping)
    this.#log = new LogLimiter(io.telemetry, io.clock)
    io.telemetry.metrics.register({
      name: 'highwater_registry_responses_total',
      help: 'Responses of the schema registry',
      kind: 'counter',
      labels: ['status'],
      collect: () =>
        Array.from(this.#responseCounts, ([status, value]) => ({
          labels: { status: String(status) },
          value,
        })),
    })
  }

  /** Serves the registry's port. */
  readonly serve: PlainHandler = (request) =>
    this.#respond(request, () => this.#door.admit(request))

  /** Answers a GET for the console, whose user has logged in at the HTTP port. Never rejects. */
  readFor(visitor: HttpCaller | null, target: string): Promise<PlainResponse> {
    const request: PlainRequest = {
      method: 'GET',
      target,
      peer: { host: '', isTls: false, certificate: null },
      header: () => null,
      readBody: () => Promise.resolve(null),
    }
    return this.#respond(request, () => Promise.resolve(visitor))
  }

  async #respond(
    request: PlainRequest,
    admit: () => Promise<HttpCaller | null>,
  ): Promise<PlainResponse> {
    const held = { bodyBytes: 0 }
    this.#open.requestCount += 1
    try {
      if (this.#open.requestCount > OPEN_REQUESTS_MAX) throw tooBusy()
      const answer = await this.#answer(request, await admit(), held)
      return this.#response(request, 200, await this.#bodyOf(answer))
    } catch (error) {
      const { status, code, message, detail } =
        error instanceof RegistryRefusal ? error : this.#bug(error)
      return this.#response(request, status, JSON.stringify({ error_code: code, message, detail }))
    } finally {
      this.#open.requestCount -= 1
      this.#open.bodyBytes -= held.bodyBytes
    }
  }

  #answer(request: PlainRequest, visitor: HttpCaller | null, held: { bodyBytes: number }): unknown {
    const { io, cluster } = this.#host
    const [path = '', ...query] = request.target.split('?')
    const { answer, param } = findRoute(request.method, path)
    const deadlineMs = io.clock.monotonicMs() + REQUEST_MS
    const visit = this.#store.visit(deadlineMs)
    const permissions = new Permissions(visitor)
    return answer({
      clusterId: cluster.id,
      permissions,
      examiner: new Examiner(this.#inspections, deadlineMs, (it) =>
        permissions.need('DESCRIBE', it),
      ),
      query: new URLSearchParams(query.join('?')),
      param,
      body: () => this.#readBody(request, held),
      current: () => this.#store.current(visit),
      recent: () => this.#store.recent(),
      change: (decide) => this.#store.change(visit, decide),
    })
  }

  async #readBody(request: PlainRequest, held: { bodyBytes: number }): Promise<unknown> {
    const type = request.header('content-type') ?? MEDIA_TYPE
    if (!BODY_TYPES.test(type)) {
      const message = `Cannot read a body of type ${type}: send the header Content-Type: application/json`
      throw new RegistryRefusal('wrongMediaType', message)
    }
    const body = await request.readBody((sizeBytes) => {
      held.bodyBytes += sizeBytes
      this.#open.bodyBytes += sizeBytes
      return held.bodyBytes <= BODY_BYTES_MAX && this.#open.bodyBytes <= OPEN_BODY_BYTES_MAX
    })
    if (body !== null) return readJson(body)
    if (held.bodyBytes <= BODY_BYTES_MAX) throw tooBusy()
    throw new RegistryRefusal(
      'tooLarge',
      `The request is too large: allowed are ${BODY_BYTES_MAX} bytes`,
    )
  }

  /** A list can hold every schema, so it is written over several turns of the event loop. */
  async #bodyOf(answer: unknown): Promise<string | Buffer> {
    if (answer instanceof BareText) return answer.text
    if (!Array.isArray(answer) || typeof answer[0] !== 'object') return JSON.stringify(answer)
    const budget = new TimeSlice(this.#host.io.clock, 'background')
    const pieces: Buffer[] = []
    let sizeBytes = 0
    for (const item of answer) {
      const piece = Buffer.from(`${pieces.length === 0 ? '[' : ','}${JSON.stringify(item)}`)
      pieces.push(piece)
      sizeBytes += piece.length
      if (sizeBytes > LIST_BYTES_MAX) {
        const message = `The list has over ${LIST_BYTES_MAX} bytes: ask for parts, with offset and limit`
        throw new RegistryRefusal('badRequest', message)
      }
      if (budget.isSpent()) await budget.yield()
    }
    return Buffer.concat([...pieces, Buffer.from(']')])
  }

  #response(request: PlainRequest, status: number, body: string | Buffer): PlainResponse {
    this.#responseCounts.set(status, 1 + (this.#responseCounts.get(status) ?? 0))
    const accepted = request.header('accept') ?? ''
    const isPlain = accepted.includes('application/json') && !accepted.includes(MEDIA_TYPE)
    const headers = {
      'Content-Type': isPlain ? 'application/json' : MEDIA_TYPE,
      'X-Content-Type-Options': 'nosniff',
      ...(status === 401 && { 'WWW-Authenticate': 'Basic realm="Highwater", charset="UTF-8"' }),
    }
    return { status, headers, body }
  }

  #bug(error: unknown): RegistryRefusal {
    const { message, stack = '' } = error instanceof Error ? error : new Error(String(error))
    const line = `A bug has stopped a request to the schema registry: ${message}`
    this.#log.log('error', 'registry.request.failed', line, { stack })
    return new RegistryRefusal('bug', "The request has failed: see the node's log")
  }
}

function tooBusy(): RegistryRefusal {
  return new RegistryRefusal('busy', 'The registry has too many open requests: try again')
}
