import type { Socket } from 'node:net'
import type { Connection, NetworkError } from '../../network.ts'
import { networkError } from '../errors.ts'
import type { ByteSink } from './receive.ts'

/** With this many bytes queued, {@link NodeConnection.write} returns false. */
const HIGH_WATER_BYTES = 256 * 1024
/** Up to this size, one turn's writes are copied into one buffer, which is cheaper than writev. */
const COPY_BYTES_MAX = 16 * 1024
/** A closing connection that completes no write for this long is dropped. */
const LINGER_MS = 5_000

export type RemoteAddress = Pick<Connection, 'remoteHost' | 'remotePort'>

export function remoteHostOf(socket: Socket): string {
  return (socket.remoteAddress ?? '').replace(/^::ffff:(?=\d+\.)/, '')
}

/** One TCP connection on a `net.Socket` that was made with `allowHalfOpen`. */
export class NodeConnection implements Connection {
  readonly remoteHost: string
  readonly remotePort: number
  readonly localPort: number
  readonly #socket: Socket
  /** Written in this turn of the loop and not yet given to the socket. */
  #gathered: Buffer[] = []
  #gatheredBytes = 0
  /** The callbacks to run when the gathered buffers have been sent. */
  #onSent: Array<() => void> = []
  #wantsDrain = false
  /** While 'ending', writes are ignored and the owner gets only the close event. */
  #state: 'open' | 'ending' | 'closed' = 'open'
  #error: NetworkError | null = null
  #linger: NodeJS.Timeout | null = null
  #onData: (chunk: Buffer) => void = () => {}
  #onClose: (error: NetworkError | null) => void = () => {}
  #onDrain: () => void = () => {}

  /** @param remote the address as read earlier; a socket that was reset since no longer knows it */
  constructor(socket: Socket, sink: ByteSink, remote?: RemoteAddress) {
    this.#socket = socket
    this.remoteHost = remote?.remoteHost ?? remoteHostOf(socket)
    this.remotePort = remote?.remotePort ?? socket.remotePort ?? 0
    this.localPort = socket.localPort ?? 0
    sink.deliver = (chunk) => {
      if (this.#state === 'open') this.#onData(chunk)
    }
    socket.on('end', () => this.#ended())
    socket.on('error', (error) => {
      this.#error ??= networkError(`talk to ${this.remoteHost}:${this.remotePort}`, error)
    })
    socket.on('close', () => this.#closed())
  }

  onData(handler: (chunk: Buffer) => void): void {
    this.#onData = handler
  }

  onClose(handler: (error: NetworkError | null) => void): void {
    this.#onClose = handler
  }

  onDrain(handler: () => void): void {
    this.#onDrain = handler
  }

  get bufferedBytes(): number {
    return this.#gatheredBytes + this.#socket.writableLength
  }

  write(buffers: readonly Buffer[], onSent?: () => void): boolean {
    if (this.#state !== 'open') return false
    if (onSent !== undefined) this.#onSent.push(onSent)
    // After the promise callbacks of this turn, so that answers that became ready together leave
    // together.
    if (this.#gathered.length === 0) process.nextTick(() => this.#flush())
    for (const buffer of buffers) {
      this.#gathered.push(buffer)
      this.#gatheredBytes += buffer.length
    }
    if (this.bufferedBytes < HIGH_WATER_BYTES) return true
    this.#wantsDrain = true
    return false
  }

  pause(): void {
    if (this.#state === 'open') this.#socket.pause()
  }

  resume(): void {
    if (this.#state === 'open') this.#socket.resume()
  }

  end(): void {
    if (this.#state !== 'open') return
    this.#flush()
    this.#state = 'ending'
    this.#socket.end()
    // What the peer still sends is thrown away; only its end matters now.
    this.#socket.resume()
    this.#lingerFrom(this.#sentBytes)
  }

  destroy(): void {
    if (this.#state === 'closed') return
    this.#state = 'ending'
    this.#gathered = []
    this.#gatheredBytes = 0
    this.#socket.destroy()
  }

  /** The writes that carry these buffers. A TLS connection joins small ones and splits large ones. */
  protected piecesOf(buffers: Buffer[]): Buffer[] {
    return buffers
  }

  #flush(): void {
    const gathered = this.piecesOf(this.#gathered)
    if (gathered.length === 0 || this.#state !== 'open') return
    const sizeBytes = this.#gatheredBytes
    const onSent = this.#onSent
    const written = (error?: Error | null): void => this.#written(error ? [] : onSent)
    this.#gathered = []
    this.#gatheredBytes = 0
    this.#onSent = []
    if (gathered.length === 1 || sizeBytes <= COPY_BYTES_MAX) {
      const [first] = gathered
      const whole = gathered.length === 1 && first ? first : Buffer.concat(gathered, sizeBytes)
      this.#socket.write(whole, written)
      return
    }
    this.#socket.cork()
    const last = gathered.length - 1
    for (const [index, buffer] of gathered.entries()) {
      if (index < last) this.#socket.write(buffer)
      else this.#socket.write(buffer, written)
    }
    this.#socket.uncork()
  }

  #written(onSent: ReadonlyArray<() => void>): void {
    for (const sent of onSent) sent()
    if (!this.#wantsDrain || this.#state !== 'open' || this.bufferedBytes > 0) return
    this.#wantsDrain = false
    this.#onDrain()
  }

  /** Gives up a closing connection once a whole period has passed without a completed write. */
  #lingerFrom(sentBytes: number): void {
    this.#linger = setTimeout(() => {
      if (this.#sentBytes === sentBytes) this.#socket.destroy()
      else this.#lingerFrom(this.#sentBytes)
    }, LINGER_MS).unref()
  }

  get #sentBytes(): number {
    return this.#socket.bytesWritten - this.#socket.writableLength
  }

  /**
   * Handles the peer's end of stream. If nothing is left to send, reports the close at once. The
   * handle's own close event comes after the other input of this turn, whose handling may depend on
   * it.
   */
  #ended(): void {
    if (this.#state !== 'open' || this.bufferedBytes > 0) return this.end()
    this.destroy()
    this.#closed()
  }

  #closed(): void {
    if (this.#state === 'closed') return
    if (this.#linger !== null) clearTimeout(this.#linger)
    this.#state = 'closed'
    this.#onClose(this.#error)
  }
}
