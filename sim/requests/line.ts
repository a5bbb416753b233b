/** A connection that sends frames as they are. `NodeConnection` would write only UTF-8. */
import { NetworkError, within } from '#foundation/io'
import type { Connection, Io } from '#foundation/io'
import { FrameReader } from '#kafka/rpc'

const CONNECT_MS = 1_000
const RESPONSE_BYTES_MAX = 2 ** 28

export class Line {
  isOpen = true
  readonly #io: Io
  readonly #connection: Connection
  #onEnd: (response: Buffer | null) => void = () => {}

  /** Resolves with null if the node does not accept the connection. */
  static async open(io: Io, host: string, port: number): Promise<Line | null> {
    try {
      return new Line(io, await io.network.connect({ host, port, timeoutMs: CONNECT_MS }))
    } catch (error) {
      if (error instanceof NetworkError) return null
      throw error
    }
  }

  private constructor(io: Io, connection: Connection) {
    this.#io = io
    this.#connection = connection
    const reader = new FrameReader(RESPONSE_BYTES_MAX, null)
    connection.onData((chunk) => void reader.push(chunk, (frame) => this.#onEnd(frame)))
    connection.onClose(() => {
      this.isOpen = false
      this.#onEnd(null)
    })
  }

  /** Resolves with the response. If none comes in time, it hangs up and resolves with null. */
  async exchange(request: Buffer, waitMs: number): Promise<Buffer | null> {
    const ended = new Promise<Buffer | null>((resolve) => (this.#onEnd = resolve))
    this.#connection.write([request])
    const response = await within(this.#io.clock, waitMs, ended)
    if (response === null) this.close()
    return response
  }

  close(): void {
    this.isOpen = false
    this.#connection.destroy()
  }
}
