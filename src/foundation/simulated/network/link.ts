import { crc32c } from '#foundation/base'
import type { Host } from '../core/timeline.ts'
import type { Endpoint, Outlet } from './endpoint.ts'
import type { Medium } from './medium.ts'

/** A TCP connection: two endpoints, and a pipe in each direction. */
export class Link {
  readonly network: Medium
  readonly client: Endpoint
  readonly server: Endpoint
  readonly #toServer: Pipe
  readonly #toClient: Pipe
  readonly #onReleased: () => void
  #isVanished = false
  /** Since when the ends cannot reach each other. Null if they can. */
  #brokenSinceMs: number | null = null

  constructor(network: Medium, client: Endpoint, server: Endpoint, onReleased: () => void) {
    this.network = network
    this.#onReleased = onReleased
    this.client = client
    this.server = server
    this.#toServer = new Pipe(this, client, server)
    this.#toClient = new Pipe(this, server, client)
    this.#toServer.reverse = this.#toClient
    this.#toClient.reverse = this.#toServer
    client.out = this.#toServer
    server.out = this.#toClient
  }

  get isVanished(): boolean {
    return this.#isVanished
  }

  touches(machine: Host): boolean {
    return this.client.process.machine === machine || this.server.process.machine === machine
  }

  /** True for a connection between these two machines, whoever opened it. */
  joins(a: Host, b: Host): boolean {
    return this.touches(a) && this.touches(b) && (a !== b || this.isLocal)
  }

  /** Nothing arrives at either end before `atMs`. */
  holdUntil(atMs: number): void {
    this.#toServer.lastArrivalMs = atMs
    this.#toClient.lastArrivalMs = atMs
  }

  /** Resets both ends. */
  cut(): void {
    this.network.world.note(`cut ${this.#toServer.name}`)
    this.client.fail('RESET')
    this.server.fail('RESET')
  }

  /** From now on, drops everything that either end sends. */
  vanish(): void {
    this.network.world.note(`vanish ${this.#toServer.name}`)
    this.#isVanished = true
    this.watchPeer()
  }

  /** Starts TCP keep-alive after a fault. If the link stays broken, both ends time out. */
  watchPeer(): void {
    const { world, options } = this.network
    if (this.#brokenSinceMs !== null) return
    this.#brokenSinceMs = world.nowMs
    const sinceMs = world.nowMs
    world.schedule(options.deadPeerMs, `keep-alive ${this.#toServer.name}`, () => {
      const isBroken = this.#brokenSinceMs === sinceMs
      // A machine that lost power has forgotten the connection, and answers the probe with a reset.
      const isHalfOpen = this.client.isClosed !== this.server.isClosed
      if (!isBroken && !isHalfOpen) return
      this.client.fail(isBroken ? 'TIMED_OUT' : 'RESET')
      this.server.fail(isBroken ? 'TIMED_OUT' : 'RESET')
    })
  }

  /** Resends the held pieces in each direction that is open again. */
  resend(): void {
    if (!this.#isBroken()) this.#brokenSinceMs = null
    this.#toServer.resend()
    this.#toClient.resend()
  }

  /** Called when an end closes. Forgets the link once both have. */
  released(): void {
    if (this.client.isClosed && this.server.isClosed) this.#onReleased()
  }

  private get isLocal(): boolean {
    return this.client.process.machine === this.server.process.machine
  }

  #isBroken(): boolean {
    return this.#isVanished || !this.#toServer.isOpen || !this.#toClient.isOpen
  }
}

/** A TCP segment: data, a FIN or a reset. */
interface Piece {
  readonly content: Buffer | 'end' | 'reset'
  /** Pieces are delivered in this order, whatever their delays. */
  readonly order: number
}

/** One direction of a connection, including both kernels' buffers. */
class Pipe implements Outlet {
  readonly link: Link
  readonly from: Endpoint
  readonly to: Endpoint
  readonly name: string
  reverse: Pipe = this
  lastArrivalMs = 0
  /** When the last byte so far has passed a link whose bandwidth is limited. */
  #passedMs = 0
  /** Sent, and not yet read by the process at the other end. */
  #flightBytes = 0
  /**
   * Bytes that the receiver has read, but cannot acknowledge because the reverse direction is
   * blocked.
   */
  #unheardBytes = 0
  /** Pieces that wait until this direction is open again. */
  #held: Piece[] = []
  #sent = 0
  #arrived = 0
  /** Pieces that arrived out of order. */
  readonly #early = new Map<number, Piece>()

  constructor(link: Link, from: Endpoint, to: Endpoint) {
    this.link = link
    this.from = from
    this.to = to
    this.name = `${from.process.name}:${from.localPort}>${to.process.name}:${to.localPort}`
  }

  get roomBytes(): number {
    return this.link.network.options.windowBytes - this.#flightBytes
  }

  /** True when what is sent now can arrive. */
  get isOpen(): boolean {
    const from = this.from.process.machine
    const to = this.to.process.machine
    const { network, server } = this.link
    return from.isOn && to.isOn && !network.isBlocked(from, to, server.localPort)
  }

  send(bytes: Buffer): void {
    const { prng, options } = this.link.network
    this.#flightBytes += bytes.length
    this.#launch({ content: bytes, order: this.#sent++ }, this.#passingMs(bytes.length))
    if (options.cutChance > 0 && prng.chance(options.cutChance)) this.link.cut()
  }

  sendEnd(): void {
    this.#launch({ content: 'end', order: this.#sent++ }, 0)
  }

  sendReset(): void {
    this.#launch({ content: 'reset', order: this.#sent++ }, 0)
  }

  /** The receiving process has read `sizeBytes`, so the sender's window opens by as much. */
  acknowledge(sizeBytes: number): void {
    if (!this.reverse.isOpen) {
      this.#unheardBytes += sizeBytes
      return
    }
    this.#flightBytes -= sizeBytes
    if (this.from.bufferedBytes > 0) this.from.pumpSoon(this.#delayMs(), 'io')
  }

  resend(): void {
    if (this.reverse.isOpen && this.#unheardBytes > 0) {
      const heard = this.#unheardBytes
      this.#unheardBytes = 0
      this.acknowledge(heard)
    }
    if (!this.isOpen) return
    const held = this.#held
    this.#held = []
    const { prng, options } = this.link.network
    const waitMs = prng.float() * options.resendMsMax
    for (const piece of held) this.#launch(piece, waitMs)
  }

  /** How long until these bytes, behind the earlier ones, have passed the slower machine's link. */
  #passingMs(sizeBytes: number): number {
    const { nowMs } = this.link.network.world
    const bytesPerSecond = Math.min(
      this.from.process.machine.linkBytesPerSecond,
      this.to.process.machine.linkBytesPerSecond,
    )
    this.#passedMs = Math.max(this.#passedMs, nowMs) + (1000 * sizeBytes) / bytesPerSecond
    return this.#passedMs - nowMs
  }

  #delayMs(): number {
    return this.link.network.delayMs(this.from.process.machine, this.to.process.machine)
  }

  #launch(piece: Piece, waitMs: number): void {
    const { world, prng, options } = this.link.network
    let delayMs = waitMs + this.#delayMs()
    delayMs += this.link.network.retransmissionMs(
      this.from.process.machine,
      this.to.process.machine,
    )
    if (options.stallChance > 0 && prng.chance(options.stallChance)) {
      delayMs += options.stallMs[0] + prng.float() * (options.stallMs[1] - options.stallMs[0])
    }
    this.lastArrivalMs = Math.max(this.lastArrivalMs, world.nowMs + delayMs)
    const label = world.trace.isRecording ? `arrive ${this.name} ${textOf(piece)}` : 'arrive'
    world.schedule(this.lastArrivalMs - world.nowMs, label, () => this.#arrive(piece))
  }

  #arrive(piece: Piece): void {
    const { network, isVanished } = this.link
    if (isVanished) return
    if (!this.isOpen) {
      this.#held.push(piece)
      return
    }
    const stalledMs = network.stalledForMs(this.from.process.machine, this.to.process.machine)
    if (stalledMs > 0) {
      network.world.schedule(stalledMs, `stalled ${this.name}`, () => this.#arrive(piece))
      return
    }
    this.#early.set(piece.order, piece)
    for (let next = this.#nextInOrder(); next !== undefined; next = this.#nextInOrder()) {
      this.#handOver(next.content)
    }
  }

  #nextInOrder(): Piece | undefined {
    const piece = this.#early.get(this.#arrived)
    if (piece !== undefined) this.#early.delete(this.#arrived++)
    return piece
  }

  #handOver(content: Piece['content']): void {
    const { to, from } = this
    if (to.isClosed) {
      // The receiver's kernel no longer knows this connection.
      if (!from.isClosed && content !== 'reset') this.reverse.sendReset()
    } else if (content === 'reset') {
      to.fail('RESET')
    } else if (content === 'end') {
      to.receiveEnd()
    } else {
      to.receive(content)
    }
  }
}

function textOf({ content }: Piece): string {
  return typeof content === 'string' ? content : `${content.length} ${crc32c(content)}`
}
