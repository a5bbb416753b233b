/**
 * A broker's real port. While the broker is down, the port must refuse connections: some clients
 * try the next bootstrap server only then. A connection to itself keeps the port in use meanwhile,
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

  async open(accept: (socket: Socket) => void): Promise<Address> {
    await this.setListening(true)
    this.#port = (this.#server.address() as AddressInfo).port
    const own = this.#hold(connect(this.#port, HOST))
    const [[accepted]] = await Promise.all([once(this.#server, 'connection'), once(own, 'connect')])
    this.#hold(accepted as Socket)
    this.#server.on('connection', accept)
    return { host: HOST, port: this.#port }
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
