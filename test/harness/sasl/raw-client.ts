/** A client that sends any frame in any order, on a real or a simulated network. */
import type { Connection, Network } from '#foundation/io'
import type { Message } from '#kafka/codec'
import * as m from '#kafka/protocol'

/** An error code, or `closed` if the server closed the connection instead of answering. */
export type Result = number | 'closed'

export class RawClient {
  readonly connection: Connection
  readonly #frames: Buffer[] = []
  #isClosed = false
  #wake = (): void => {}

  static async connect(network: Network, host: string, port: number): Promise<RawClient> {
    return new RawClient(await network.connect({ host, port, timeoutMs: 30_000 }))
  }

  private constructor(connection: Connection) {
    this.connection = connection
    // Not a FrameReader: after handshake version 0 a frame can be empty.
    let rest = Buffer.alloc(0)
    connection.onData((chunk) => {
      rest = Buffer.concat([rest, chunk])
      while (rest.length >= 4 && rest.length >= 4 + rest.readInt32BE()) {
        const end = 4 + rest.readInt32BE()
        this.#frames.push(rest.subarray(4, end))
        rest = rest.subarray(end)
      }
      this.#wake()
    })
    connection.onClose(() => {
      this.#isClosed = true
      this.#wake()
    })
  }

  /** The next frame, or null once the connection is closed. */
  async next(): Promise<Buffer | null> {
    while (this.#frames.length === 0 && !this.#isClosed)
      await new Promise<void>((resolve) => (this.#wake = resolve))
    return this.#frames.shift() ?? null
  }

  bare(text: string | Buffer, length = Buffer.byteLength(text)): Promise<Buffer | null> {
    const prefix = Buffer.alloc(4)
    prefix.writeInt32BE(length)
    this.connection.write([prefix, Buffer.from(text)])
    return this.next()
  }

  async send<T, D>(
    request: Message<unknown, D>,
    response: Message<T, unknown>,
    version: number,
    draft: D,
  ): Promise<T | null> {
    this.connection.write(
      m.encodeRequest(request, version, { correlationId: 1, clientId: 'raw' }, draft),
    )
    const frame = await this.next()
    return frame && m.decodeResponse(response, version, m.openResponse(frame))
  }

  async versions(): Promise<Result> {
    return codeOf(await this.send(m.ApiVersionsRequest, m.ApiVersionsResponse, 0, {}))
  }

  async handshake(mechanism = 'PLAIN', version = 1): Promise<Result> {
    return codeOf(
      await this.send(m.SaslHandshakeRequest, m.SaslHandshakeResponse, version, { mechanism }),
    )
  }

  authenticate(text: string | Buffer) {
    return this.send(m.SaslAuthenticateRequest, m.SaslAuthenticateResponse, 1, {
      authBytes: Buffer.from(text),
    })
  }

  /** Asks for a topic that does not exist, so an open session gets error 3. */
  async metadata(): Promise<Result> {
    const draft = { topics: [{ name: 'absent' }], allowAutoTopicCreation: false }
    return codeOf((await this.send(m.MetadataRequest, m.MetadataResponse, 6, draft))?.topics[0])
  }
}

export function codeOf(response: { readonly errorCode: number } | null | undefined): Result {
  return response?.errorCode ?? 'closed'
}
