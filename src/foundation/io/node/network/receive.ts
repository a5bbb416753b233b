/**
 * Reads all sockets into one shared buffer. Node's 'data' events would allocate 64 KiB for every read.
 *
 * `net.Socket` offers this (`onread`) only for outgoing connections. An accepted one needs
 * `socket-hooks.ts`, and falls back on 'data' events.
 */
import type { OnReadOpts, Socket } from 'node:net'
import { canShareBuffer, reopenWithOnread, setOnread } from './socket-hooks.ts'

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

let sharedBuffer: Buffer | null = null

function receiveBuffer(): Buffer {
  return (sharedBuffer ??= Buffer.allocUnsafeSlow(RECEIVE_BUFFER_BYTES))
}

/** The options that make a socket deliver to `sink`; empty where the buffer cannot be shared. */
export function receiveOptions(sink: ByteSink): { readonly onread?: OnReadOpts } {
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

/**
 * Makes an accepted socket deliver to `sink`. The server must have been created with
 * `pauseOnConnect`. Returns the socket to use from now on, which may be another one.
 */
export function receiveAccepted(accepted: Socket, sink: ByteSink): Socket {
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
  const { onread } = receiveOptions(sink)
  const reopened = onread && reopenWithOnread(accepted, { ...onread, buffer })
  return reopened ?? receiveByEvents(accepted, sink)
}

/** Makes an accepted TLS socket deliver to `sink`. */
export function receiveDecrypted(socket: Socket, sink: ByteSink): void {
  const { onread } = receiveOptions(sink)
  if (onread && setOnread(socket, onread)) socket.resume()
  else receiveByEvents(socket, sink)
}
