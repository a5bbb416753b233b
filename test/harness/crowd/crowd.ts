/** A crowd of clients that ask a node at once. It works on real and on simulated nodes. */
import { isDeepStrictEqual } from 'node:util'
import type { Connection } from '#foundation/io'
import { decodeResponse, encodeRequest, errorName, openResponse } from '#kafka/protocol'
import type { Api } from '#kafka/protocol'
import { handlers } from '#broker/server/handlers'
import { apiNamed, errorsIn, valuesIn } from '../permissions/requests.ts'
import type { Fields } from '../permissions/requests.ts'
import { draftOf, questionsOf } from './requests.ts'
import type { Population, Question } from './requests.ts'
import { connect, namesOf, Setup, TIMEOUT_MS } from './setup.ts'
import type { Sizes, Target } from './setup.ts'

/**
 * Every API of a broker. Fetch comes first, because its time would otherwise go into reading what the
 * crowd has produced. Quotas come last, because they keep equal requests from sharing an answer.
 */
export const crowdApis: readonly Api[] = handlers
  .map(({ api }) => api)
  .toSorted((a, b) => rankOf(a) - rankOf(b))

function rankOf({ name }: Api): number {
  return name === 'Fetch' ? -1 : Number(name.endsWith('ClientQuotas'))
}

export interface Answers {
  /** The first client's. */
  readonly first: unknown
  readonly sizeBytesMax: number
}

export class Crowd {
  readonly #target: Target
  readonly #sizes: Sizes
  readonly #node: Population

  private constructor(target: Target, sizes: Sizes, node: Population) {
    this.#target = target
    this.#sizes = sizes
    this.#node = node
  }

  static async populate(target: Target, sizes: Sizes): Promise<Crowd> {
    const setup = await Setup.open(target, sizes)
    const node = await setup.run()
    return new Crowd(target, sizes, node)
  }

  /**
   * Each client sends one request on a connection of its own. Throws if one gets no answer, or if
   * the answer of the first or the last has an unexpected error.
   *
   * @param variants so many different requests are sent, although they may ask for the same
   */
  async ask(api: Api, clients: number, variants: number): Promise<Answers> {
    if (api.name === 'DescribeClientQuotas') await this.#addQuotas()
    const { io, host, port } = this.#target
    const sockets: Connection[] = []
    for (let client = 0; client < clients; client++) {
      sockets.push(await io.network.connect({ host, port, timeoutMs: TIMEOUT_MS }))
    }
    try {
      const frames = this.#framesOf(api, clients, variants)
      const responses = await Promise.all(
        sockets.map((socket, client) =>
          exchange(socket, frames[client] ?? [], client, client === 0 || client === clients - 1),
        ),
      )
      const [first] = responses.flatMap(({ frame }) => (frame ? [this.#checked(api, frame)] : []))
      return { first, sizeBytesMax: Math.max(...responses.map(({ sizeBytes }) => sizeBytes)) }
    } finally {
      for (const socket of sockets) socket.destroy()
    }
  }

  #framesOf(api: Api, clients: number, variants: number): Buffer[][] {
    const version = api.versions[1]
    const header = (correlationId: number) => ({ correlationId, clientId: 'crowd' })
    let last = { question: {}, frame: Buffer.alloc(0) }
    return Array.from({ length: clients }, (_, client) => {
      const question = this.#questionOf(api, client)
      if (client === 0 || !isDeepStrictEqual(question, last.question)) {
        const draft = draftOf(api, this.#node, question)
        last = {
          question,
          frame: Buffer.concat(encodeRequest(api.request, version, header(0), draft)),
        }
      }
      // A node ignores the bytes after the body, but they make two requests differ.
      const variant = Buffer.alloc(4)
      variant.writeInt32BE(Math.floor((client * variants) / clients))
      const head = Buffer.from(last.frame.subarray(0, 12))
      head.writeInt32BE(last.frame.length, 0)
      head.writeInt32BE(client, 8)
      return [head, last.frame.subarray(12), variant]
    })
  }

  #questionOf({ name }: Api, client: number): Question {
    return questionsOf(this.#node, client)[name] ?? {}
  }

  /** An answer without a list has the same size with and without an error. */
  #checked(api: Api, frame: Buffer): unknown {
    const response = decodeResponse(api.response, api.versions[1], openResponse(frame))
    const hasList = Object.values(response as Fields).some((value) => Array.isArray(value))
    const allowed: readonly string[] = this.#questionOf(api, 0).errors ?? []
    const errors = [...new Set(errorsIn(response))].map((code) => errorName(code))
    const unexpected = errors.filter((name) => !allowed.includes(name))
    if (!hasList || unexpected.length === 0) return response
    const [message] = valuesIn(response, /errorMessage$/i).filter(Boolean)
    throw new Error(`${api.name} was refused with ${unexpected.join(', ')}: ${String(message)}`)
  }

  async #addQuotas(): Promise<void> {
    const admin = await connect(this.#target)
    const ops = [{ key: 'producer_byte_rate', value: 1e9, remove: false }]
    const entries = namesOf('user', this.#sizes.groups / 10).map((entityName) => ({
      entity: [{ entityType: 'user', entityName }],
      ops,
    }))
    const { request, response } = apiNamed('AlterClientQuotas')
    await admin.send(request, response, { entries, validateOnly: false })
    admin.close()
  }
}

/** Resolves with the size of the response, and if `keeps` with its frame. */
function exchange(socket: Connection, request: Buffer[], correlationId: number, keeps: boolean) {
  return new Promise<{ sizeBytes: number; frame: Buffer | null }>((resolve, reject) => {
    let kept = Buffer.alloc(0)
    let sizeBytes = 0
    socket.onClose(() => reject(new Error(`Client ${correlationId} got no answer`)))
    socket.onData((chunk) => {
      sizeBytes += chunk.length
      if (keeps) kept = Buffer.concat([kept, chunk])
      else if (kept.length < 8) kept = Buffer.concat([kept, chunk.subarray(0, 8)])
      if (kept.length < 8 || sizeBytes < 4 + kept.readInt32BE(0)) return
      if (kept.readInt32BE(4) !== correlationId || sizeBytes > 4 + kept.readInt32BE(0)) {
        reject(new Error(`Client ${correlationId} got the answer of another`))
      } else resolve({ sizeBytes, frame: keeps ? kept.subarray(4) : null })
    })
    socket.write(request)
  })
}
