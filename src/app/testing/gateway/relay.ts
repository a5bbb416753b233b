/** Carries one client connection to its broker frame by frame, and keeps the responses in request order. */
import type { Duplex } from 'node:stream'
import type { Connection } from '#foundation/io'
import { FrameReader } from '#kafka/rpc'
import type { OpenConnection } from '../api/cluster.ts'
import { Exchange, framed } from './exchange.ts'
import type { ExchangeContext } from './exchange.ts'
import type { Members } from './members.ts'

/** The broker applies its own, lower limit. */
const FRAME_BYTES_MAX = 2 ** 28

interface RelayContext extends ExchangeContext {
  readonly members: Members
  holds(pass: () => void): boolean
}

/** A response that the client waits for. */
interface Slot {
  /** Null for a request that cannot be decoded. The broker decides what happens to that. */
  readonly exchange: Exchange | null
  /** Null until it may be sent. */
  response: Buffer | null
}

export class Relay {
  summary: OpenConnection
  readonly #context: RelayContext
  readonly #socket: Duplex
  readonly #slots: Slot[] = []
  /** The slots that wait for the broker. */
  readonly #forwarded: Slot[] = []
  #connection: Connection | null = null
  /** Requests that came before the connection to the broker was open. */
  readonly #unsent: Buffer[] = []
  #isDropped = false

  constructor(
    context: RelayContext,
    socket: Duplex,
    broker: number,
    connecting: Promise<Connection>,
  ) {
    this.summary = { clientId: null, broker, lastRequest: null }
    this.#context = context
    this.#socket = socket
    socket.on(
      'data',
      this.#splitter((frame) => this.#onRequest(frame)),
    )
    // A close follows every error.
    socket.on('error', () => {})
    socket.once('close', () => {
      this.#connection?.end()
      if (!this.#isDropped) context.members.clientClosed(this)
    })
    connecting.then(
      (connection) => this.#attach(connection),
      () => this.drop(),
    )
  }

  /** Closes the connection from the cluster's side. */
  drop(): void {
    this.#isDropped = true
    this.#socket.destroy()
  }

  #attach(connection: Connection): void {
    this.#connection = connection
    connection.onData(this.#splitter((frame) => this.#onResponse(frame)))
    connection.onClose(() => this.drop())
    connection.write(this.#unsent.splice(0))
    if (this.#socket.destroyed) connection.end()
  }

  #splitter(onFrame: (frame: Buffer) => void): (chunk: Buffer) => void {
    const reader = new FrameReader(FRAME_BYTES_MAX)
    return (chunk) => {
      const problem = reader.push(chunk, onFrame)
      if (problem === null) return
      this.#context.stage.story.add(
        `Broker ${this.summary.broker} closed a connection: ${problem.message}`,
      )
      this.drop()
    }
  }

  #onRequest(frame: Buffer): void {
    const pass = (): void => {
      if (!this.#socket.destroyed) this.#pass(frame)
    }
    if (!this.#context.holds(pass)) this.#pass(frame)
  }

  #pass(frame: Buffer): void {
    const { broker } = this.summary
    const exchange = Exchange.begin(this.#context, this, broker, frame)
    if (exchange !== null) {
      const { request } = exchange
      this.summary = { clientId: request.clientId, broker, lastRequest: request.api }
      if (!exchange.isOutdated) this.#context.members.observe(request, this)
    }
    if (exchange?.expectsResponse === false) {
      this.#forward(frame)
      if (exchange.rule?.disconnect === true) this.drop()
      return
    }
    const slot = { exchange, response: null }
    this.#slots.push(slot)
    const refusal = exchange?.refusal() ?? null
    if (refusal !== null) return this.#fill(slot, refusal)
    this.#forwarded.push(slot)
    this.#forward(frame)
  }

  #forward(frame: Buffer): void {
    if (this.#connection === null) this.#unsent.push(framed(frame))
    else this.#connection.write([framed(frame)])
  }

  #onResponse(frame: Buffer): void {
    const slot = this.#forwarded.shift()
    if (slot !== undefined) this.#fill(slot, slot.exchange?.respond(frame) ?? framed(frame))
  }

  #fill(slot: Slot, response: Buffer): void {
    const release = (): void => {
      slot.response = response
      this.#sendReady()
    }
    const rule = slot.exchange?.rule ?? null
    if (rule === null) release()
    else rule.delay(release)
  }

  #sendReady(): void {
    for (
      let slot = this.#slots[0];
      slot?.response && this.#socket.writable;
      slot = this.#slots[0]
    ) {
      this.#slots.shift()
      if (slot.exchange?.rule?.disconnect === true) return this.drop()
      slot.exchange?.delivered()
      this.#socket.write(slot.response)
    }
  }
}
