/**
 * A broker's real port. While the broker is down, the port must refuse connections: some clients
 * try the next bootstrap server only then. A connection to itself keeps a free port in use meanwhile,
 * so that the kernel does not offer it to another test as a free one.
 */
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import type { AddressInfo, Socket } from 'node:net'
import type { Address } from '../../client/index.ts'

const HOST = '127.0.0.1'

export class ClientPort {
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
