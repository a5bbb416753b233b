/** Connects clients to the simulated network, through real ports or through sockets in memory. */
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { formatAddress } from '../../client/index.ts'
import type { Address } from '../../client/index.ts'
import type { Network } from '../../io/index.ts'
import type { TopicImage } from '../../metadata/index.ts'
import type { Machine } from '../../world/index.ts'
import type { OpenConnection } from '../api/cluster.ts'
import { invalid } from '../arguments.ts'
import { messageOf, TestClusterError } from '../errors.ts'
import { realClock, sleep } from '../real-time.ts'
import type { Stage } from '../stage/stage.ts'
import { Answers } from './answers.ts'
import { ClientPort } from './client-port.ts'
import { Members } from './members.ts'
import type { MembersView } from './members.ts'
import { memorySocket } from './memory-socket.ts'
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

  /** The certificate that clients must trust; null without TLS. */
  get ca(): string | null {
    return this.#tls?.ca ?? null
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
