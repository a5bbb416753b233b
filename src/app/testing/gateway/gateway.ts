/** Connects clients to the simulated network, through real ports or through sockets in memory. */
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import type { AddressInfo, Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { sleep } from '#foundation/io'
import type { Network } from '#foundation/io'
import type { Machine } from '#foundation/simulated'
import type { TopicImage } from '#kafka/metadata'
import { formatAddress } from '#client'
import type { Address } from '#client'
import type { OpenConnection } from '../api/cluster.ts'
import { invalid } from '../arguments.ts'
import { messageOf, TestClusterError } from '../errors.ts'
import { realClock } from '../real-time.ts'
import type { Stage } from '../stage/stage.ts'
import { Answers } from './answers.ts'
import { Members } from './members.ts'
import type { MembersView } from './members.ts'
import { Relay } from './relay.ts'
import { RequestLog } from './request-log.ts'
import { Survivors } from './survivors.ts'
import type { SurvivorsView } from './survivors.ts'
import type { GatewayTls } from './tls.ts'

/** Linux gives up a connection attempt after about two minutes. */
const CONNECT_MS_MAX = 120_000
/** A client's `disconnect()` may return before its sockets have closed. */
const CLOSE_ROUNDS = 20
const CLOSE_PAUSE_MS = 5

export interface ClusterView extends MembersView, SurvivorsView {
  readonly isStopped: (brokerId: number) => boolean
}

export class Gateway {
  /** In the simulated network, all clients are on this machine. */
  readonly machine: Machine
  readonly stage: Stage
  readonly requests: RequestLog
  readonly answers: Answers
  readonly members: Members
  readonly survivors: Survivors
  readonly #view: ClusterView
  readonly #network: Network
  readonly #addresses = new Map<number, Address>()
  readonly #ports = new Map<number, ClientPort>()
  readonly #relays = new Set<Relay>()
  #tls: GatewayTls | null = null
  #holdCount = 0
  /** Each of these passes on a request that waits. */
  readonly #held: (() => void)[] = []

  constructor(stage: Stage, view: ClusterView) {
    this.machine = stage.machine('clients')
    this.stage = stage
    this.requests = new RequestLog(view.topicName)
    this.answers = new Answers(stage)
    this.members = new Members(stage, view)
    this.survivors = new Survivors(view)
    this.#view = view
    this.#network = stage.ioOf(this.machine.process('gateway')).network
  }

  /** Null without the option `tls`. */
  get tls(): GatewayTls | null {
    return this.#tls
  }

  async requireTls(): Promise<void> {
    const { gatewayTls } = await import('./tls.ts')
    this.#tls = await gatewayTls()
  }

  /**
   * Returns a broker's address.
   *
   * @param port 0 for a free one; null for none
   */
  async open(brokerId: number, port: number | null): Promise<Address> {
    // No host has a name in `.invalid` (RFC 2606), so a real socket cannot reach a stranger.
    let address = { host: `broker-${brokerId}.invalid`, port: 9092 }
    if (port !== null) {
      const real = new ClientPort()
      this.#ports.set(brokerId, real)
      address = await real
        .open(port, (socket) => this.#accept(this.#secured(socket, brokerId), brokerId, address))
        .catch((cause: unknown) => {
          throw portError(brokerId, port, cause)
        })
    }
    this.#addresses.set(brokerId, address)
    return address
  }

  #secured(socket: Socket, brokerId: number): Duplex {
    const text = `A client did not finish the TLS handshake with broker ${brokerId}: it must use TLS, and trust kafka.ca`
    return this.#tls?.secure(socket, () => this.stage.story.add(text)) ?? socket
  }

  /** Frees the address of a broker that is gone for good. */
  async remove(brokerId: number): Promise<void> {
    const port = this.#ports.get(brokerId)
    this.#ports.delete(brokerId)
    this.#addresses.delete(brokerId)
    await port?.close()
  }

  /** New requests of clients wait until `work` is done. */
  async holdingRequests<T>(work: () => Promise<T>): Promise<T> {
    this.#holdCount += 1
    try {
      return await work()
    } finally {
      if (--this.#holdCount === 0) for (const pass of this.#held.splice(0)) pass()
    }
  }

  /** Returns false if requests need not wait. Otherwise it calls `pass` later. */
  holds(pass: () => void): boolean {
    if (this.#holdCount > 0) this.#held.push(pass)
    return this.#holdCount > 0
  }

  /** Call it before a reset deletes these topics. Returns the groups whose consumers are connected. */
  beginReset(topics: readonly TopicImage[]): Set<string> {
    const relays = [...this.#relays]
    const clientIds = new Set(relays.map(({ summary }) => summary.clientId))
    const members = this.members.consuming().filter(({ clientId }) => clientIds.has(clientId))
    this.survivors.begin({ topics, connections: relays, members })
    return new Set(members.map(({ groupId }) => groupId))
  }

  isConnected(clientId: string): boolean {
    return [...this.#relays].some(({ summary }) => summary.clientId === clientId)
  }

  /** A broker's process has begun or ended. */
  setListening(brokerId: number, isAlive: boolean): void {
    this.#ports
      .get(brokerId)
      ?.setListening(isAlive)
      .catch((cause: unknown) => {
        const message = `Cannot open the port of broker ${brokerId} again: ${messageOf(cause)}`
        this.stage.lifetime.end(new TestClusterError('FAILED', message, { cause }))
      })
  }

  connect(to?: Address): Socket {
    const found = [...this.#addresses].find(
      ([, { host, port }]) => to === undefined || (to.host === host && to.port === port),
    )
    if (found === undefined) {
      const known = [...this.#addresses.values()].map(formatAddress).join(', ')
      throw invalid('the address', to, `{ host, port } of one of ${known}`)
    }
    if (this.#tls !== null)
      throw invalid('connect()', 'tls: true', 'a cluster without TLS, or a connection to its port')
    const [socket, peer] = memorySocket()
    this.stage.io.clock.soon(() => {
      if (socket.destroyed) return
      socket.emit('connect')
      this.#accept(peer, ...found)
    })
    return socket
  }

  #accept(socket: Duplex, brokerId: number, address: Address): void {
    if (this.#view.isStopped(brokerId) || this.stage.lifetime.reason !== null) {
      socket.destroy()
      return
    }
    const connecting = this.#network.connect({ ...address, timeoutMs: CONNECT_MS_MAX })
    const relay = new Relay(this, socket, brokerId, connecting)
    this.#relays.add(relay)
    socket.once('close', () => this.#relays.delete(relay))
  }

  /** Closes the clients' connections to one broker. */
  disconnect(brokerId: number): void {
    for (const relay of this.#relays) if (relay.summary.broker === brokerId) relay.drop()
  }

  /** Gives the event loop time to report the real sockets that clients have just closed. */
  async noticeClosedSockets(): Promise<void> {
    if (this.stage.isSimulation) return
    for (let turn = 0; turn < 3; turn++) await new Promise<void>((done) => realClock.soon(done))
  }

  /** Returns the connections that clients had left open. */
  async close(): Promise<OpenConnection[]> {
    await Promise.all([...this.#ports.values()].map((port) => port.close()))
    for (let round = 0; round < CLOSE_ROUNDS && this.#relays.size > 0; round++) {
      await sleep(realClock, CLOSE_PAUSE_MS)
    }
    const open = [...this.#relays]
    for (const relay of open) relay.drop()
    return open.map(({ summary }) => summary)
  }
}

function portError(brokerId: number, port: number, cause: unknown): TestClusterError {
  const reason =
    (cause as NodeJS.ErrnoException).code === 'EADDRINUSE'
      ? 'it is taken. Stop the program that has it, choose another port, or run the test files that share it one after the other'
      : messageOf(cause)
  const message = `Cannot open port ${port} for broker ${brokerId}: ${reason}`
  return new TestClusterError('FAILED', message, { cause })
}

const HOST = '127.0.0.1'

/**
 * A broker's real port. While the broker is down, the port must refuse connections: some clients
 * try the next bootstrap server only then. A connection to itself keeps a free port in use meanwhile,
 * so that the kernel does not offer it to another test as a free one.
 */
class ClientPort {
  readonly #server = createServer({ noDelay: true })
  readonly #placeholders: Socket[] = []
  #port = 0
  /** Changes run one after the other. */
  #changing = Promise.resolve()

  /** @param port 0 for a free one */
  async open(port: number, accept: (socket: Socket) => void): Promise<Address> {
    this.#port = port
    await this.setListening(true)
    // Clients may be trying a fixed port already, so its first connection need not be our own.
    if (port === 0) await this.#keepInUse()
    this.#server.on('connection', accept)
    return { host: HOST, port: this.#port }
  }

  async #keepInUse(): Promise<void> {
    this.#port = (this.#server.address() as AddressInfo).port
    const own = this.#hold(connect(this.#port, HOST))
    const [[accepted]] = await Promise.all([once(this.#server, 'connection'), once(own, 'connect')])
    this.#hold(accepted as Socket)
  }

  setListening(isWanted: boolean): Promise<void> {
    const server = this.#server
    const change = async (): Promise<void> => {
      if (isWanted === server.listening) return
      if (!isWanted) server.close()
      else await once(server.listen({ host: HOST, port: this.#port, exclusive: true }), 'listening')
    }
    return (this.#changing = this.#changing.then(change, change))
  }

  async close(): Promise<void> {
    await this.setListening(false)
    for (const socket of this.#placeholders) socket.destroy()
  }

  #hold(socket: Socket): Socket {
    this.#placeholders.push(socket)
    return socket.on('error', () => {})
  }
}

/** One end of a connection in memory. It accepts the options of a TCP socket, which mean nothing here. */
class MemorySocket extends Duplex {
  peer: MemorySocket = this
  readonly setKeepAlive = (): this => this
  readonly setNoDelay = (): this => this
  readonly ref = (): this => this
  readonly unref = (): this => this

  constructor() {
    super({ allowHalfOpen: false })
  }

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    if (!this.peer.destroyed) this.peer.push(Buffer.from(chunk))
    done()
  }

  override _final(done: () => void): void {
    this.peer.push(null)
    done()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.peer.push(null)
    done(error)
  }
}

/** Returns the client's end, typed as clients expect it, and the gateway's end. */
function memorySocket(): [Socket, Duplex] {
  const [client, server] = [new MemorySocket(), new MemorySocket()]
  client.peer = server
  server.peer = client
  return [client as unknown as Socket, server]
}
