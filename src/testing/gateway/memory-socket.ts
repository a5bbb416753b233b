import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'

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
export function memorySocket(): [Socket, Duplex] {
  const [client, server] = [new MemorySocket(), new MemorySocket()]
  client.peer = server
  server.peer = client
  return [client as unknown as Socket, server]
}
