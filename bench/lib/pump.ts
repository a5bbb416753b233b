/**
 * The load generator: keeps a fixed number of requests in flight on a few connections and counts answers. It looks at the first bytes of a
 * response only and copies nothing else, so that the server, not the client, is measured.
 */
import { connect } from 'node:net'
import type { Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import type { ConnectionOptions } from 'node:tls'
import { ResponseSampler } from './responses.ts'

/** All connections read into it: each read is dealt with before the next, and one buffer stays in the processor's cache. */
const RECEIVED = Buffer.allocUnsafeSlow(512 * 1024)

export interface PumpOptions {
  /** Or the port of each connection. */
  readonly port: number | readonly number[]
  readonly tls?: ConnectionOptions | undefined
  readonly connections: number
  readonly inFlight: number
  readonly durationMs: number
  /** The next request for a connection; the same buffer may be given again. Null ends its requests early. */
  next(connection: number): Buffer | null
  /**
   * Sees the beginning of each response, without the length prefix, and the size of all of it; throws when it is an error. The bytes are overwritten
   * after the call.
   */
  check(sample: Buffer, sizeBytes: number, connection: number): void
}

export interface PumpResult {
  readonly requests: number
  /** Answered requests of each connection. */
  readonly requestsOf: readonly number[]
  readonly bytesSent: number
  readonly bytesReceived: number
  readonly seconds: number
}

export async function pump(options: PumpOptions): Promise<PumpResult> {
  const lanes = Array.from({ length: options.connections }, (_, index) => new Lane(options, index))
  try {
    await Promise.all(lanes.map((lane) => lane.opened))
    return await runLanes(lanes, options.durationMs)
  } finally {
    for (const lane of lanes) lane.close()
  }
}

async function runLanes(lanes: readonly Lane[], durationMs: number): Promise<PumpResult> {
  const startedMs = performance.now()
  const endMs = startedMs + durationMs
  await Promise.all(lanes.map((lane) => lane.run(endMs)))
  const seconds = (performance.now() - startedMs) / 1000
  const sum = (of: (lane: Lane) => number): number =>
    lanes.reduce((total, lane) => total + of(lane), 0)
  return {
    requests: sum((lane) => lane.requests),
    requestsOf: lanes.map((lane) => lane.requests),
    bytesSent: sum((lane) => lane.bytesSent),
    bytesReceived: sum((lane) => lane.bytesReceived),
    seconds,
  }
}

class Lane {
  requests = 0
  bytesSent = 0
  bytesReceived = 0
  readonly opened: Promise<void>
  readonly #socket: Socket
  readonly #options: PumpOptions
  readonly #index: number
  readonly #responses = new ResponseSampler((sample, sizeBytes) => {
    this.#options.check(sample, sizeBytes, this.#index)
    this.requests += 1
    this.#inFlight -= 1
  })
  #inFlight = 0
  #endMs = 0
  #done: () => void = () => {}
  #failed: (error: unknown) => void = () => {}

  constructor(options: PumpOptions, index: number) {
    this.#options = options
    this.#index = index
    const callback = (sizeBytes: number): boolean => this.#onBytes(sizeBytes)
    const { tls } = options
    const port = typeof options.port === 'number' ? options.port : (options.port[index] as number)
    const to = { host: '127.0.0.1', port, onread: { buffer: RECEIVED, callback } }
    this.#socket = (tls ? connectTls({ ...to, ...tls }) : connect(to)).setNoDelay(true)
    this.opened = new Promise((resolve, reject) => {
      this.#failed = reject
      this.#socket.once(tls ? 'secureConnect' : 'connect', resolve)
    })
    this.#socket.on('error', (error) => this.#failed(error))
    this.#socket.on('close', () => this.#failed(new Error('The server closed the connection')))
  }

  run(endMs: number): Promise<void> {
    this.#endMs = endMs
    return new Promise((resolve, reject) => {
      this.#done = resolve
      this.#failed = reject
      this.#fill()
    })
  }

  close(): void {
    this.#failed = () => {}
    this.#socket.destroy()
  }

  #fill(): void {
    const room = performance.now() < this.#endMs ? this.#options.inFlight - this.#inFlight : 0
    if (room > 1) this.#socket.cork()
    for (let sent = 0; sent < room; sent++) {
      const frame = this.#options.next(this.#index)
      if (frame === null) break
      this.#socket.write(frame)
      this.#inFlight += 1
      this.bytesSent += frame.length
    }
    if (room > 1) this.#socket.uncork()
    if (this.#inFlight === 0) this.#done()
  }

  #onBytes(sizeBytes: number): boolean {
    this.bytesReceived += sizeBytes
    const before = this.requests
    try {
      this.#responses.push(RECEIVED, sizeBytes)
    } catch (error) {
      this.#failed(error)
      return false
    }
    if (this.requests > before) this.#fill()
    return true
  }
}
