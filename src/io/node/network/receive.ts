/**
 * Reads all sockets into one shared buffer. This halves the CPU per byte compared with Node's
 * 'data' events, which allocate 64 KiB for every read.
 *
 * `net.Socket` offers this (`onread`) only for outgoing connections. For an accepted connection,
 * this file moves the handle to a new socket, using Node's internals. If those are missing, it
 * falls back on 'data' events.
 */
import { Socket } from 'node:net'
import type { SocketConstructorOpts } from 'node:net'

/** Receives the bytes of one read. They are overwritten after the call. */
export interface ByteSink {
  deliver: (chunk: Buffer) => void
  /** For the read after the current one. Only accepted plain connections obey it. */
  readBytesMax: number
}

/** A socket needs its sink before it has a `NodeConnection`, whose constructor sets `deliver`. */
export function newSink(): ByteSink {
  return { deliver: () => {}, readBytesMax: Infinity }
}

const RECEIVE_BUFFER_BYTES = 256 * 1024
/** The first read of an accepted connection comes before its owner can limit it. */
const FIRST_READ_BYTES = 16 * 1024

/**
 * One buffer for all is safe because libuv fills it and calls back in one go. On Windows a read is
 * posted ahead of time and would need a buffer of its own.
 */
export const canShareBuffer = process.platform !== 'win32'
let sharedBuffer: Buffer | null = null

function receiveBuffer(): Buffer {
  return (sharedBuffer ??= Buffer.allocUnsafeSlow(RECEIVE_BUFFER_BYTES))
}

/** The options that make a socket deliver to `sink`; empty where the buffer cannot be shared. */
export function receiveOptions(sink: ByteSink): Pick<SocketConstructorOpts, 'onread'> {
  if (!canShareBuffer) return {}
  const buffer = receiveBuffer()
  return {
    onread: {
      buffer,
      callback: (sizeBytes) => {
        sink.deliver(buffer.subarray(0, sizeBytes))
        return true
      },
    },
  }
}

/** For a socket made without {@link receiveOptions}. */
export function receiveByEvents(socket: Socket, sink: ByteSink): Socket {
  socket.on('data', (chunk: Buffer) => sink.deliver(chunk))
  return socket.resume()
}

/** The handle that does the work under a `net.Socket`. */
interface StreamHandle {
  readonly useUserBuffer?: unknown
}
interface SocketInside {
  _handle?: StreamHandle | null
}

/**
 * Makes an accepted socket deliver to `sink`. The server must have been created with
 * `pauseOnConnect`. Returns the socket to use from now on, which may be another one.
 */
export function receiveAccepted(accepted: Socket, sink: ByteSink): Socket {
  const inside = accepted as unknown as SocketInside
  const handle = inside._handle
  if (!canShareBuffer || typeof handle?.useUserBuffer !== 'function') {
    return receiveByEvents(accepted, sink)
  }
  inside._handle = null
  accepted.destroy()
  // Node asks for the buffer of the next read at the start, and after each read.
  let next: Buffer | null = null
  const buffer = (): Buffer => {
    const sizeBytes = Math.min(
      next === null ? FIRST_READ_BYTES : sink.readBytesMax,
      RECEIVE_BUFFER_BYTES,
    )
    if (next?.length !== sizeBytes) next = receiveBuffer().subarray(0, sizeBytes)
    return next
  }
  const options = {
    handle,
    allowHalfOpen: true,
    onread: { ...receiveOptions(sink).onread, buffer },
  }
  return new Socket(options as unknown as SocketConstructorOpts)
}

/**
 * Makes an accepted TLS socket deliver to `sink`. Its handle cannot move without losing the TLS
 * session, so this sets the two fields that the option `onread` would have set.
 */
export function receiveDecrypted(socket: Socket, sink: ByteSink): void {
  const { onread } = receiveOptions(sink)
  const handle = (socket as unknown as SocketInside)._handle
  const symbols = Object.getOwnPropertySymbols(socket)
  const bufferField = symbols.find(({ description }) => description === 'kBuffer')
  const callbackField = symbols.find(({ description }) => description === 'kBufferCb')
  if (!onread || !bufferField || !callbackField || typeof handle?.useUserBuffer !== 'function') {
    receiveByEvents(socket, sink)
    return
  }
  Reflect.set(socket, bufferField, onread.buffer)
  Reflect.set(socket, callbackField, Reflect.get(onread, 'callback'))
  handle.useUserBuffer(onread.buffer)
  socket.resume()
}
