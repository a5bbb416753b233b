/**
 * Bounds the number of HTTP connections and how long a peer may leave one stuck, because they share
 * the process's descriptors with the Kafka listeners. Node's own time-outs run only in a server
 * that listens itself, and cover neither a TLS handshake nor a peer that does not read.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { openFilesMax } from '../process/limits.ts'

export interface HttpLimits {
  readonly connectionsMax: number
  /** The time for the head of a request, from the accept or from the previous response. */
  readonly headMs: number
  /** The time for the body of a request, and for the peer to take a part of a response. */
  readonly stallMs: number
}

const CONNECTIONS_MAX = 1_024
const DESCRIPTORS_SHARE = 1 / 8

export function defaultHttpLimits(): HttpLimits {
  const fitting = Math.ceil((openFilesMax() ?? Infinity) * DESCRIPTORS_SHARE)
  return { connectionsMax: Math.min(CONNECTIONS_MAX, fitting), headMs: 10_000, stallMs: 30_000 }
}

interface State {
  /** Requests whose response has not ended. There are several if the peer pipelines. */
  requestCount: number
  timer: NodeJS.Timeout
}

export class HttpConnections {
  readonly #limits: HttpLimits
  /** In the order in which they began to wait for a request. */
  readonly #states = new Map<Socket, State>()

  constructor(limits: HttpLimits) {
    this.#limits = limits
  }

  /** At the limit, an old connection makes room, so that silent peers cannot keep a health probe out. */
  add(socket: Socket): void {
    if (this.#states.size >= this.#limits.connectionsMax) {
      const [oldest] = [...this.#idle(), ...this.#states.keys()]
      if (oldest !== undefined) this.#close(oldest)
    }
    const timer = setTimeout(() => socket.destroy(), this.#limits.headMs).unref()
    this.#track(socket, { requestCount: 0, timer })
  }

  /** A TLS socket takes the place of the socket below it, and keeps its deadline. */
  replace(raw: Socket, secure: Socket): void {
    const state = this.#states.get(raw)
    this.#states.delete(raw)
    if (state === undefined) secure.destroy()
    else this.#track(secure, state)
  }

  onRequest(request: IncomingMessage, response: ServerResponse): void {
    const { socket } = request
    const state = this.#states.get(socket)
    if (state === undefined) return
    state.requestCount += 1
    this.#watchProgress(request, state, -1)
    response.once('close', () => {
      state.requestCount -= 1
      if (state.requestCount > 0 || !this.#states.delete(socket)) return
      this.#states.set(socket, state)
      restart(state, this.#limits.headMs, () => this.#close(socket))
    })
  }

  closeIdle(): void {
    for (const socket of this.#idle()) this.#close(socket)
  }

  closeAll(): void {
    for (const socket of this.#states.keys()) this.#close(socket)
  }

  #track(socket: Socket, state: State): void {
    this.#states.set(socket, state)
    socket.once('close', () => this.#close(socket))
    // Until the HTTP server has taken the socket over, a reset must not end the process.
    socket.on('error', () => socket.destroy())
  }

  /** A response may stay open for ever, as long as it is not the peer who holds it up. */
  #watchProgress(request: IncomingMessage, state: State, sentBytesBefore: number): void {
    const { socket } = request
    restart(state, this.#limits.stallMs, () => {
      const sentBytes = socket.bytesWritten - socket.writableLength
      const isUnread = socket.writableLength > 0 && sentBytes === sentBytesBefore
      if (!request.complete || isUnread) this.#close(socket)
      else this.#watchProgress(request, state, sentBytes)
    })
  }

  #idle(): Socket[] {
    return [...this.#states].flatMap(([socket, state]) => (state.requestCount === 0 ? socket : []))
  }

  #close(socket: Socket): void {
    clearTimeout(this.#states.get(socket)?.timer)
    this.#states.delete(socket)
    socket.destroy()
  }
}

function restart(state: State, delayMs: number, callback: () => void): void {
  clearTimeout(state.timer)
  state.timer = setTimeout(callback, delayMs).unref()
}
