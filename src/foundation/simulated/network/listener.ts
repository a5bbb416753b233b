import { isLoopback } from '#foundation/io'
import type { Connection, Listener, ListenOptions } from '#foundation/io'
import type { Actor, Owned } from '../core/timeline.ts'
import type { Endpoint } from './endpoint.ts'
import type { Medium } from './medium.ts'

/** What a listener needs of the network. */
interface Ports extends Medium {
  ephemeralPort(): number
  addListener(listener: SimListener): void
  removeListener(listener: SimListener): void
}

/** A port that a process listens on. */
export class SimListener implements Listener, Owned {
  readonly process: Actor
  readonly host: string
  readonly port: number
  readonly isLocal: boolean
  readonly #network: Ports
  readonly #accept: (connection: Connection) => void
  #isClosed = false

  private constructor(
    network: Ports,
    process: Actor,
    options: ListenOptions,
    accept: (connection: Connection) => void,
  ) {
    this.process = process
    this.host = options.host === 'localhost' ? '127.0.0.1' : options.host
    this.isLocal = isLoopback(this.host)
    this.port = options.port === 0 ? network.ephemeralPort() : options.port
    this.#network = network
    this.#accept = accept
  }

  static open(
    network: Ports,
    process: Actor,
    options: ListenOptions,
    accept: (connection: Connection) => void,
  ): Promise<Listener> {
    return new Promise((resolve, reject) => {
      const bind = (): void => {
        const listener = new SimListener(network, process, options, accept)
        try {
          network.addListener(listener)
        } catch (error) {
          reject(error)
          return
        }
        process.own(listener)
        resolve(listener)
      }
      network.world.schedule(0, `listen ${process.name} ${options.port}`, bind, process)
    })
  }

  /** Queues a new connection. The process accepts it when it next runs. */
  accept(endpoint: Endpoint): void {
    const label = `accept ${this.process.name} ${this.port}`
    const accept = (): void => {
      // Closing the port drops the connections that were not accepted yet.
      if (this.#isClosed) endpoint.destroy()
      else this.#accept(endpoint)
    }
    this.#network.world.schedule(0, label, accept, this.process)
  }

  close(): Promise<void> {
    this.die()
    this.process.disown(this)
    return new Promise((resolve) => {
      this.#network.world.schedule(0, `closed ${this.process.name}`, resolve, this.process)
    })
  }

  die(): void {
    this.#isClosed = true
    this.#network.removeListener(this)
  }
}
