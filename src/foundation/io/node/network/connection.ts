import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import type { Connection, NetworkError } from '../../network.ts'
import { networkError } from '../errors.ts'
import { realTick } from '../timers/index.ts'
import { PieceSize } from './piece-size.ts'
import type { ByteSink } from './receive.ts'
import { ThreadedWrites } from './threaded-writes.ts'

/** With this many bytes queued, {@link SocketConnection.write} returns false. */
const HIGH_WATER_BYTES = 256 * 1024
/** Up to this size, a piece is copied into one buffer, which is cheaper than writev. */
const COPY_BYTES_MAX = 16 * 1024
/**
 * Smaller writes wait for others of the same turn. From this size on the kernel's copy is the main
 * cost of a response, and must count against the time of the caller that causes it.
 */
const AT_ONCE_BYTES_MIN = 64 * 1024
/** A closing connection that completes no write for this long is dropped. */
const LINGER_MS = 5_000
const NO_BYTES = Buffer.alloc(0)

type RemoteAddress = Pick<Connection, 'remoteHost' | 'remotePort' | 'usesReservedFd'>

/** What the socket gets in one write, and the callbacks of the writes that end in it. */
interface Piece {
  readonly buffers: Buffer[]
  readonly sizeBytes: number
  readonly onSent: ReadonlyArray<() => void>
}

export function remoteHostOf(socket: Socket): string {
  return (socket.remoteAddress ?? '').replace(/^::ffff:(?=\d+\.)/, '')
}

/** Free memory in which {@link writeJoined} makes its copies. */
let scratch = NO_BYTES

/**
 * Writes a copy of the buffers. The kernel usually takes it at once, and the next copy then uses the
 * same memory. With new memory for each, V8 would collect its whole heap several times a second.
 */
function writeJoined(
  socket: Socket,
  buffers: readonly Buffer[],
  sizeBytes: number,
  written?: (error?: Error | null) => void,
): void {
  if (buffers.length <= 1) return void socket.write(buffers[0] ?? NO_BYTES, written)
  if (scratch.length < sizeBytes) scratch = Buffer.allocUnsafeSlow(4 * COPY_BYTES_MAX)
  let at = 0
  for (const buffer of buffers) {
    scratch.set(buffer, at)
    at += buffer.length
  }
  socket.write(scratch.subarray(0, sizeBytes), written)
  if (socket.writableLength > 0) scratch = scratch.subarray(sizeBytes)
}

function writeAll(
  socket: Socket,
  buffers: readonly Buffer[],
  written: (error?: Error | null) => void,
): void {
  if (buffers.length <= 1) return void socket.write(buffers[0] ?? NO_BYTES, written)
  socket.cork()
  for (const buffer of buffers.slice(0, -1)) socket.write(buffer)
  socket.write(buffers.at(-1) as Buffer, written)
  socket.uncork()
}

/** One TCP connection on a `net.Socket` that was made with `allowHalfOpen`. */
export class SocketConnection implements Connection {
  readonly remoteHost: string
  readonly remotePort: number
  readonly localPort: number
  readonly usesReservedFd: boolean
  readonly #socket: Socket
  readonly #sink: ByteSink
  /** What the socket has not got yet. A function is called when all before it is sent. */
  readonly #queue: Array<Buffer | (() => void)> = []
  #queuedBytes = 0
  readonly #pieceSize: PieceSize
  /** Null with TLS, which only the loop can encrypt. */
  readonly #threaded: ThreadedWrites | null
  /** The socket has a piece, or will get one at the end of this turn. */
  #isSending = false
  /** The pieces whose end the socket has not reported yet. */
  #openPieces = 0
  #sentBytes = 0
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
    this.#sink = sink
    const isEncrypted = 'encrypted' in socket
    this.#pieceSize = new PieceSize(isEncrypted)
    this.#threaded = isEncrypted ? null : new ThreadedWrites(socket)
    this.usesReservedFd = remote?.usesReservedFd ?? false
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
    return this.#queuedBytes + this.#openBytes
  }

  write(buffers: readonly Buffer[], onSent?: () => void, isLast = false): boolean {
    if (this.#state !== 'open') return false
    if (isLast && this.#sendAlone(buffers, onSent)) return true
    for (const buffer of buffers) {
      this.#queue.push(buffer)
      this.#queuedBytes += buffer.length
    }
    if (onSent !== undefined) this.#queue.push(onSent)
    if (!this.#isSending) {
      this.#isSending = true
      if (isLast || this.#queuedBytes >= AT_ONCE_BYTES_MIN) this.#send()
      else realTick(() => this.#send())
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

  limitReads(sizeBytes: number): void {
    this.#sink.readBytesMax = sizeBytes
  }

  end(): void {
    if (this.#state !== 'open') return
    this.#state = 'ending'
    if (!this.#isSending) this.#socket.end()
    // What the peer still sends is thrown away; only its end matters now.
    this.#socket.resume()
    this.#lingerFrom(this.#sentBytes)
  }

  destroy(): void {
    if (this.#state === 'closed') return
    this.#state = 'ending'
    this.#queue.length = this.#queuedBytes = 0
    this.#socket.destroy()
  }

  /** The usual response is one small buffer that nothing precedes, and needs no queue. */
  #sendAlone(buffers: readonly Buffer[], onSent?: () => void): boolean {
    const socket = this.#socket
    const buffer = buffers[0]
    const isPlainAndFree = this.#threaded !== null && !this.#isSending && socket.writable
    if (!isPlainAndFree || buffer === undefined || buffers.length > 1) return false
    if (buffer.length > COPY_BYTES_MAX) return false
    socket.write(buffer)
    if (socket.writableLength > 0) {
      this.#isSending = true
      const piece = { buffers: [buffer], sizeBytes: buffer.length, onSent: onSent ? [onSent] : [] }
      socket.write(NO_BYTES, this.#awaitWrite(piece))
    } else if (socket.writable) {
      this.#sentBytes += buffer.length
      onSent?.()
    }
    return true
  }

  /** Gives the socket pieces for as long as the kernel takes them at once. */
  #send(): void {
    if (this.#socket.destroyed) return
    while (this.#queue.length > 0) {
      this.#sendPiece()
      if (this.#openBytes > 0 || !this.#socket.writable) return
    }
    if (this.#openPieces === 0) this.#sentAll()
  }

  #sendPiece(): void {
    const piece = this.#takePiece()
    const { buffers, sizeBytes } = piece
    const socket = this.#socket
    const isSmall = sizeBytes <= COPY_BYTES_MAX
    if (isSmall && this.#threaded !== null && this.#openPieces === 0) {
      // A plain socket usually takes it at once. A callback would cost a tick even then.
      writeJoined(socket, buffers, sizeBytes)
      if (socket.writableLength > 0) socket.write(NO_BYTES, this.#awaitWrite(piece))
      else if (socket.writable) this.#sent(piece)
      return
    }
    const written = this.#awaitWrite(piece)
    if (isSmall) return writeJoined(socket, buffers, sizeBytes, written)
    const writeRest = (rest: readonly Buffer[]): void =>
      rest.length === 0 ? written() : writeAll(socket, rest, written)
    if (this.#threaded?.offer(buffers, sizeBytes, writeRest) !== true)
      writeAll(socket, buffers, written)
  }

  /** Returns the callback for the socket's write of the piece. */
  #awaitWrite(piece: Piece): (error?: Error | null) => void {
    this.#openPieces += 1
    const startMs = piece.sizeBytes >= AT_ONCE_BYTES_MIN ? performance.now() : null
    return (error) => {
      if (error) return
      if (startMs !== null) this.#pieceSize.noteSent(piece.sizeBytes, performance.now() - startMs)
      this.#sent(piece)
      if (--this.#openPieces === 0) this.#send()
    }
  }

  #sent({ sizeBytes, onSent }: Piece): void {
    this.#sentBytes += sizeBytes
    for (const sent of onSent) sent()
  }

  /** What the socket or a thread has got, and the kernel has not taken yet. */
  get #openBytes(): number {
    return this.#socket.writableLength + (this.#threaded?.openBytes ?? 0)
  }

  #takePiece(): Piece {
    const buffers: Buffer[] = []
    const onSent: Array<() => void> = []
    const { bytesMax } = this.#pieceSize
    let count = 0
    let sizeBytes = 0
    for (const item of this.#queue) {
      if (typeof item === 'function') onSent.push(item)
      else if (sizeBytes + item.length <= bytesMax) {
        buffers.push(item)
        sizeBytes += item.length
      } else {
        const fittingBytes = bytesMax - sizeBytes
        buffers.push(item.subarray(0, fittingBytes))
        this.#queue[count] = item.subarray(fittingBytes)
        sizeBytes = bytesMax
        break
      }
      count += 1
    }
    this.#queue.splice(0, count)
    this.#queuedBytes -= sizeBytes
    return { buffers, sizeBytes, onSent }
  }

  #sentAll(): void {
    this.#isSending = false
    if (this.#state === 'ending') this.#socket.end()
    if (!this.#wantsDrain || this.#state !== 'open') return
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

/** A connection whose TLS handshake is done. */
export class TlsConnection extends SocketConnection {
  readonly peerCertificate: Buffer | null

  constructor(socket: TLSSocket, sink: ByteSink, certificate: Buffer | null, at?: RemoteAddress) {
    super(socket, sink, at)
    this.peerCertificate = certificate
    // Node leaves the socket open after a TLS error.
    socket.on('error', () => this.destroy())
  }
}
