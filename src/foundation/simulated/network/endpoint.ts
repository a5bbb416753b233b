import { NetworkError } from '#foundation/io'
import type { Connection, NetworkErrorCode } from '#foundation/io'
import type { Actor, Owned, Phase } from '../core/timeline.ts'
import type { Medium } from './medium.ts'

/** With this many bytes queued, {@link Endpoint.write} returns false. */
const HIGH_WATER_BYTES = 256 * 1024
/** The limit for one read. */
const CHUNK_BYTES_MAX = 256 * 1024
const PIECE_BYTES_MAX = 64 * 1024
/** A closing connection that moves no byte for this long is dropped. */
const LINGER_MS = 5_000
/** A chunk is overwritten with this after its handler returns, to catch code that keeps it. */
const POISON = 0xdd

/** One direction of a connection, as the end that sends into it sees it. */
export interface Outlet {
  readonly link: { released(): void }
  readonly reverse: { acknowledge(sizeBytes: number): void }
  readonly roomBytes: number
  send(bytes: Buffer): void
  sendEnd(): void
  sendReset(): void
}

export interface EndpointAddress {
  readonly localPort: number
  readonly remoteHost: string
  readonly remotePort: number
}

/** One end of a TCP connection, owned by a process. */
export class Endpoint implements Connection, Owned {
  readonly process: Actor
  readonly localPort: number
  readonly remoteHost: string
  readonly remotePort: number
  /** The pipe to the peer. The link sets it. */
  out: Outlet | null = null
  readonly #network: Medium
  readonly #name: string
  readonly #sendLabel: string
  readonly #deliverLabel: string
  /** While `ending`, the owner can neither write nor read, and only waits for the close. */
  #state: 'open' | 'ending' | 'closed' = 'open'
  #queue: Buffer[] = []
  #queuedBytes = 0
  #takenBytes = 0
  /** Callbacks that wait until the kernel has taken `endBytes` in total. */
  #onSent: Array<{ readonly endBytes: number; readonly sent: () => void }> = []
  #isPumpDue = false
  #wantsDrain = false
  #isEndSent = false
  /** Bytes that have arrived, but that the owner has not read yet. */
  #inbox: Buffer[] = []
  #hasPeerEnded = false
  #isDeliveryDue = false
  #isPaused = false
  #readBytesMax = Infinity
  #onData: (chunk: Buffer) => void = () => {}
  #onClose: (error: NetworkError | null) => void = () => {}
  #onDrain: () => void = () => {}

  constructor(network: Medium, process: Actor, address: EndpointAddress) {
    this.#network = network
    this.process = process
    this.localPort = address.localPort
    this.remoteHost = address.remoteHost
    this.remotePort = address.remotePort
    this.#name = `${process.name}:${address.localPort}`
    this.#sendLabel = `send ${this.#name}`
    this.#deliverLabel = `deliver ${this.#name}`
    process.own(this)
  }

  get isClosed(): boolean {
    return this.#state === 'closed'
  }

  get bufferedBytes(): number {
    return this.#queuedBytes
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

  write(buffers: readonly Buffer[], onSent?: () => void): boolean {
    if (this.#state !== 'open') return false
    this.process.loop.chargeCall()
    for (const buffer of buffers) {
      this.#queue.push(buffer)
      this.#queuedBytes += buffer.length
    }
    const endBytes = this.#takenBytes + this.#queuedBytes
    if (onSent !== undefined) this.#onSent.push({ endBytes, sent: onSent })
    this.pumpSoon(0, 'kernel')
    if (this.#queuedBytes < HIGH_WATER_BYTES) return true
    this.#wantsDrain = true
    return false
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    this.#deliverSoon()
  }

  limitReads(sizeBytes: number): void {
    this.#readBytesMax = sizeBytes
  }

  end(): void {
    if (this.#state !== 'open') return
    this.#state = 'ending'
    this.#isPaused = false
    this.#deliverSoon()
    this.pumpSoon(0, 'kernel')
    this.#linger(this.#queuedBytes)
  }

  destroy(): void {
    if (this.#state === 'closed') return
    this.#sayGoodbye()
    this.#close(null)
  }

  die(isPowerCut: boolean): void {
    if (!isPowerCut) this.#sayGoodbye()
    this.#discard()
    this.out?.link.released()
  }

  receive(bytes: Buffer): void {
    this.#inbox.push(bytes)
    this.#deliverSoon()
  }

  /** The peer's FIN has arrived. */
  receiveEnd(): void {
    this.#hasPeerEnded = true
    this.#deliverSoon()
  }

  /** Closes the connection with an error. */
  fail(code: NetworkErrorCode): void {
    if (this.#state === 'closed') return
    const peer = `${this.remoteHost}:${this.remotePort}`
    this.#close(new NetworkError(code, `Cannot talk to ${peer}: ${code}`))
  }

  /**
   * Schedules an event that passes the queued bytes to the kernel. A write does that at once. What
   * found no room then waits for the event loop.
   */
  pumpSoon(delayMs: number, phase: Phase): void {
    if (this.#isPumpDue || this.#state === 'closed') return
    this.#isPumpDue = true
    const pump = (): void => {
      this.#isPumpDue = false
      this.#pump()
    }
    this.#network.world.schedule(delayMs, this.#sendLabel, pump, this.process, phase)
  }

  #pump(): void {
    const { out } = this
    if (out === null || this.#state === 'closed') return
    while (this.#queuedBytes > 0 && out.roomBytes > 0) {
      out.send(this.#take(this.#pieceBytes(out.roomBytes)))
    }
    if (this.#queuedBytes > 0) return
    if (this.#wantsDrain) {
      this.#wantsDrain = false
      this.#schedule(0, `drain ${this.#name}`, () => {
        if (this.#state === 'open') this.#onDrain()
      })
    }
    if (this.#state !== 'ending' || this.#isEndSent) return
    this.#isEndSent = true
    out.sendEnd()
    this.#closeWhenBothEnded()
  }

  #pieceBytes(roomBytes: number): number {
    const { prng, options } = this.#network
    const whole = Math.min(this.#queuedBytes, roomBytes, PIECE_BYTES_MAX)
    if (!prng.chance(options.splitChance)) return whole
    return prng.int(1, Math.min(whole, prng.pick([4, 64, whole])))
  }

  /** Removes the next `sizeBytes` from the queue, and returns a copy. */
  #take(sizeBytes: number): Buffer {
    const piece = Buffer.allocUnsafe(sizeBytes)
    let filled = 0
    while (filled < sizeBytes) {
      const first = this.#queue[0] as Buffer
      const count = first.copy(piece, filled)
      filled += count
      if (count === first.length) this.#queue.shift()
      else this.#queue[0] = first.subarray(count)
    }
    this.#queuedBytes -= sizeBytes
    this.#takenBytes += sizeBytes
    this.process.loop.chargeBytes(sizeBytes)
    while (this.#onSent[0] !== undefined && this.#onSent[0].endBytes <= this.#takenBytes) {
      this.#onSent.shift()?.sent()
    }
    return piece
  }

  #deliverSoon(): void {
    if (this.#isDeliveryDue || this.#isPaused || this.#state === 'closed') return
    if (this.#inbox.length === 0 && !this.#hasPeerEnded) return
    this.#isDeliveryDue = true
    this.#schedule(0, this.#deliverLabel, () => {
      this.#isDeliveryDue = false
      this.#deliver()
    })
  }

  #deliver(): void {
    if (this.#isPaused || this.#state === 'closed') return
    const chunk = this.#nextChunk()
    if (chunk.length > 0) {
      this.process.loop.chargeBytes(chunk.length)
      if (this.#state === 'open') {
        this.#onData(chunk)
        chunk.fill(POISON)
      }
      this.#deliverSoon()
    } else if (this.#hasPeerEnded) {
      this.end()
      this.#closeWhenBothEnded()
    }
  }

  /** Reads one piece, or all pieces up to a limit, and opens the peer's window by as much. */
  #nextChunk(): Buffer {
    const { prng, options } = this.#network
    const limitBytes = prng.chance(options.splitChance) ? 1 : CHUNK_BYTES_MAX
    const pieces: Buffer[] = []
    let sizeBytes = 0
    while (this.#inbox.length > 0 && sizeBytes < Math.min(limitBytes, this.#readBytesMax)) {
      const whole = this.#inbox.shift() as Buffer
      const piece = whole.subarray(0, this.#readBytesMax - sizeBytes)
      if (piece.length < whole.length) this.#inbox.unshift(whole.subarray(piece.length))
      pieces.push(piece)
      sizeBytes += piece.length
    }
    if (sizeBytes > 0) this.out?.reverse.acknowledge(sizeBytes)
    return pieces.length === 1 ? (pieces[0] as Buffer) : Buffer.concat(pieces)
  }

  #closeWhenBothEnded(): void {
    if (this.#isEndSent && this.#hasPeerEnded && this.#inbox.length === 0) this.#close(null)
  }

  /**
   * Like a kernel that closes a socket: sends a reset if unread bytes are left, otherwise a FIN.
   */
  #sayGoodbye(): void {
    if (this.#inbox.length > 0) this.out?.sendReset()
    else if (!this.#isEndSent) this.out?.sendEnd()
  }

  #close(error: NetworkError | null): void {
    this.#discard()
    this.process.disown(this)
    this.#schedule(0, `close ${this.#name}`, () => this.#onClose(error))
    this.out?.link.released()
  }

  #discard(): void {
    this.#state = 'closed'
    this.#queue = []
    this.#queuedBytes = 0
    this.#onSent = []
    this.#inbox = []
  }

  /** Destroys a closing connection if no byte leaves for a whole period. */
  #linger(queuedBytes: number): void {
    this.#schedule(LINGER_MS, `linger ${this.#name}`, () => {
      if (this.#state === 'closed') return
      if (this.#queuedBytes === queuedBytes) this.destroy()
      else this.#linger(this.#queuedBytes)
    })
  }

  #schedule(delayMs: number, label: string, run: () => void): void {
    this.#network.world.schedule(delayMs, label, run, this.process)
  }
}
