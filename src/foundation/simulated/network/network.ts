/**
 * Simulated TCP between processes.
 *
 * Bytes arrive intact and in order, in pieces of any size and after any delay, or the connection
 * ends. These faults exist:
 * - A cut resets both ends.
 * - A lost packet is retransmitted later.
 * - A blocked direction holds its bytes until it opens. It can be limited to one port.
 * - A machine without power is silent. When it is back, it resets its old connections.
 * - A half-open connection drops everything in both directions.
 * - A port refuses connections.
 *
 * When a process dies, the bytes that its kernel has taken still arrive. So the peer may see half a
 * message and then a FIN. A blocked or half-open connection times out after `deadPeerMs`.
 */
import type { Prng } from '#foundation/base'
import { isLoopback, NetworkError } from '#foundation/io'
import type { Network } from '#foundation/io'
import type { Actor, Host, Timeline } from '../core/timeline.ts'
import { Dial } from './dial.ts'
import type { Endpoint } from './endpoint.ts'
import { Link } from './link.ts'
import { SimListener } from './listener.ts'
import type { Medium, SimNetworkOptions } from './medium.ts'

const ANY = new Set(['0.0.0.0', '::'])
const FIRST_EPHEMERAL_PORT = 32_768
/** Linux's shortest retransmission timeout (TCP_RTO_MIN). */
const RETRANSMIT_MS = 200

export class SimNetwork implements Medium {
  readonly world: Timeline
  readonly options: Required<SimNetworkOptions>
  readonly prng: Prng
  readonly links = new Set<Link>()
  /** Starts with the option's value. Tests may change it. */
  lossChance: number
  readonly #machines: readonly Host[]
  readonly #listeners = new Map<string, SimListener>()
  readonly #refused = new Set<string>()
  readonly #blocked = new Map<string, readonly [from: Host, to: Host, port: number | undefined]>()
  readonly #stalledUntilMs = new Map<string, number>()
  #nextPort = FIRST_EPHEMERAL_PORT

  constructor(world: Timeline, machines: readonly Host[], options: SimNetworkOptions) {
    this.world = world
    this.#machines = machines
    this.prng = world.prng('network')
    this.options = {
      delayMs: [0.05, 1],
      splitChance: 0.2,
      stallChance: 0,
      stallMs: [10, 2_000],
      lossChance: 0,
      cutChance: 0,
      windowBytes: 256 * 1024,
      deadPeerMs: 70_000,
      resendMsMax: 1_000,
      ...options,
    }
    this.lossChance = this.options.lossChance
  }

  /** The Network seam of one process. */
  of(process: Actor): Network {
    return {
      listen: (options, accept) => SimListener.open(this, process, options, accept),
      connect: (options) => new Dial(this, process, options).result,
      ownName: () => Promise.resolve(process.machine.name),
    }
  }

  /** Blocks what `from` sends to `to`, and nothing else. With `port`, only on connections to that port of either. */
  block(from: Host, to: Host, port?: number): void {
    const key = direction(from, to, port)
    if (this.#blocked.has(key)) return
    this.world.note(`block ${key}`)
    this.#blocked.set(key, [from, to, port])
    for (const link of this.#linksOf(from, to, port)) link.watchPeer()
  }

  /** Opens that direction again, and resends the held bytes. */
  unblock(from: Host, to: Host, port?: number): void {
    const key = direction(from, to, port)
    if (!this.#blocked.delete(key)) return
    this.world.note(`unblock ${key}`)
    for (const link of this.#linksOf(from, to, port)) link.resend()
  }

  #linksOf(from: Host, to: Host, port: number | undefined): Link[] {
    return [...this.links].filter(
      (link) => link.joins(from, to) && (port === undefined || link.server.localPort === port),
    )
  }

  /** Blocks both directions between each machine of one side and each of the other. */
  partition(side: readonly Host[], other: readonly Host[]): void {
    for (const a of side) {
      for (const b of other) {
        this.block(a, b)
        this.block(b, a)
      }
    }
  }

  /** Opens all directions. */
  heal(): void {
    for (const blocked of this.#blocked.values()) this.unblock(...blocked)
  }

  isBlocked(from: Host, to: Host, port?: number): boolean {
    if (this.#blocked.size === 0) return false
    return this.#blocked.has(direction(from, to)) || this.#blocked.has(direction(from, to, port))
  }

  /** Delays everything from `from` to `to` until `forMs` from now. */
  stall(from: Host, to: Host, forMs: number): void {
    this.#stalledUntilMs.set(direction(from, to), this.world.nowMs + forMs)
  }

  stalledForMs(from: Host, to: Host): number {
    if (this.#stalledUntilMs.size === 0) return 0
    return Math.max(0, (this.#stalledUntilMs.get(direction(from, to)) ?? 0) - this.world.nowMs)
  }

  /** Resets the connections that `which` selects. */
  cut(which: (link: Link) => boolean): void {
    for (const link of this.links) if (which(link)) link.cut()
  }

  /** Makes connections half-open: both ends stay open, but nothing arrives any more. */
  vanish(which: (link: Link) => boolean): void {
    for (const link of this.links) if (which(link)) link.vanish()
  }

  /** Makes a port refuse new connections although a process listens, or ends that fault. */
  refuse(machine: Host, port: number, isRefusing: boolean): void {
    if (isRefusing) this.#refused.add(portKey(machine, port))
    else this.#refused.delete(portKey(machine, port))
  }

  /** Called when a machine loses or regains power. */
  powerChanged(machine: Host): void {
    for (const link of this.links) {
      if (!link.touches(machine)) continue
      if (machine.isOn) link.resend()
      else link.watchPeer()
    }
  }

  /** The machine that `host` means on the machine `from`. Null for an unknown name. */
  resolve(from: Host, host: string): Host | null {
    if (isLoopback(host) || ANY.has(host)) return from
    return this.#machines.find((machine) => machine.hosts.has(host)) ?? null
  }

  /** The listener that accepts connections from `from` at that port of `machine`. */
  listenerAt(machine: Host, port: number, from: Host): SimListener | null {
    const key = portKey(machine, port)
    const listener = this.#listeners.get(key)
    if (listener === undefined || this.#refused.has(key)) return null
    return from !== machine && listener.isLocal ? null : listener
  }

  addListener(listener: SimListener): void {
    const key = portKey(listener.process.machine, listener.port)
    if (this.#listeners.has(key)) {
      const text = `Cannot listen on ${listener.host}:${listener.port}: the address is in use`
      throw new NetworkError('ADDRESS_IN_USE', text)
    }
    this.#listeners.set(key, listener)
  }

  removeListener(listener: SimListener): void {
    const key = portKey(listener.process.machine, listener.port)
    if (this.#listeners.get(key) === listener) this.#listeners.delete(key)
  }

  addLink(client: Endpoint, server: Endpoint): Link {
    const link: Link = new Link(this, client, server, () => this.links.delete(link))
    this.links.add(link)
    return link
  }

  ephemeralPort(): number {
    return this.#nextPort++
  }

  /** How long a piece travels. */
  delayMs(from: Host, to: Host): number {
    const [least, most] = this.options.delayMs
    const ms = least + this.prng.float() * (most - least)
    return from === to ? ms / 10 : ms
  }

  losesPacket(from: Host, to: Host): boolean {
    return this.lossChance > 0 && from !== to && this.prng.chance(this.lossChance)
  }

  /**
   * How much later a piece arrives because it was lost. As measured on Linux: 200 ms after one loss,
   * and twice as much with each further loss of the same piece.
   */
  retransmissionMs(from: Host, to: Host): number {
    let ms = 0
    while (ms < this.options.deadPeerMs && this.losesPacket(from, to)) {
      ms = Math.max(RETRANSMIT_MS, 2 * ms)
    }
    return ms
  }
}

function direction(from: Host, to: Host, port?: number): string {
  return `${from.name}>${port === undefined ? to.name : portKey(to, port)}`
}

function portKey(machine: Host, port: number): string {
  return `${machine.name}:${port}`
}
