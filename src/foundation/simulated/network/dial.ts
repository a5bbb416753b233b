import { NetworkError } from '#foundation/io'
import type { Connection, ConnectOptions, NetworkErrorCode } from '#foundation/io'
import type { Actor, Host, Phase, ScheduledEvent } from '../core/timeline.ts'
import { Endpoint } from './endpoint.ts'
import type { Link } from './link.ts'
import type { SimListener } from './listener.ts'
import type { Medium } from './medium.ts'

/** The time until a lost SYN is sent again. */
const RETRY_MS = 1_000

/** What a dial needs of the network. */
interface Exchange extends Medium {
  resolve(from: Host, host: string): Host | null
  listenerAt(machine: Host, port: number, from: Host): SimListener | null
  ephemeralPort(): number
  addLink(client: Endpoint, server: Endpoint): Link
}

/** One attempt to connect. It succeeds, is refused, or times out. */
export class Dial {
  readonly result: Promise<Connection>
  readonly #network: Exchange
  readonly #process: Actor
  readonly #options: ConnectOptions
  #resolve: (connection: Connection) => void = () => {}
  #reject: (error: NetworkError) => void = () => {}
  #isOver = false
  #timeout: ScheduledEvent | null = null
  /** The client's end, once the server has accepted. */
  #client: Endpoint | null = null

  constructor(network: Exchange, process: Actor, options: ConnectOptions) {
    this.#network = network
    this.#process = process
    this.#options = options
    this.result = new Promise((resolve, reject) => {
      this.#resolve = resolve
      this.#reject = reject
    })
    if (process.isDead) return
    this.#timeout = this.#soon(options.timeoutMs, 'timers', () =>
      this.#refuse('TIMED_OUT', `no answer within ${options.timeoutMs} ms`),
    )
    const target = network.resolve(process.machine, options.host)
    if (target === null) this.#soon(1, 'io', () => this.#refuse('UNREACHABLE', 'no such host'))
    else this.#knock(target, 0)
  }

  /** Sends the SYN, and repeats it until it gets through. */
  #knock(target: Host, waitMs: number): void {
    const { machine } = this.#process
    const delayMs =
      this.#network.delayMs(machine, target) + this.#network.stalledForMs(machine, target)
    this.#soon(waitMs + delayMs, 'kernel', () => {
      if (this.#isLost(machine, target) || this.#isLost(target, machine) || !target.isOn)
        this.#knock(target, RETRY_MS)
      else this.#arrive(target)
    })
  }

  #isLost(from: Host, to: Host): boolean {
    const network = this.#network
    return network.isBlocked(from, to, this.#options.port) || network.losesPacket(from, to)
  }

  #arrive(target: Host): void {
    const { machine } = this.#process
    const backMs = this.#network.delayMs(target, machine)
    const listener = this.#network.listenerAt(target, this.#options.port, machine)
    if (listener === null) {
      this.#soon(backMs, 'io', () => this.#refuse('REFUSED', 'nobody listens there'))
      return
    }
    const port = this.#network.ephemeralPort()
    const isLocal = machine === target
    const remoteHost = isLocal ? '127.0.0.1' : machine.address
    const server = new Endpoint(this.#network, listener.process, {
      localPort: listener.port,
      remoteHost,
      remotePort: port,
    })
    const client = new Endpoint(this.#network, this.#process, {
      localPort: port,
      remoteHost: isLocal ? '127.0.0.1' : target.address,
      remotePort: listener.port,
    })
    // The server's first bytes must not arrive before the client's connect has resolved.
    this.#network.addLink(client, server).holdUntil(this.#network.world.nowMs + backMs)
    listener.accept(server)
    this.#client = client
    this.#soon(backMs, 'io', () => {
      this.#over()
      this.#resolve(client)
    })
  }

  #refuse(code: NetworkErrorCode, reason: string): void {
    const { host, port } = this.#options
    this.#over()
    this.#client?.destroy()
    this.#reject(new NetworkError(code, `Cannot connect to ${host}:${port}: ${reason}`))
  }

  #over(): void {
    this.#isOver = true
    if (this.#timeout !== null) this.#timeout.isCancelled = true
  }

  /**
   * Schedules an event of the connecting process. It does nothing if the attempt is over by then.
   */
  #soon(delayMs: number, phase: Phase, run: () => void): ScheduledEvent {
    const { world } = this.#network
    const label = `dial ${this.#process.name} ${this.#options.host}:${this.#options.port}`
    const runIfOpen = (): void => {
      if (!this.#isOver) run()
    }
    return world.schedule(delayMs, label, runIfOpen, this.#process, phase)
  }
}
