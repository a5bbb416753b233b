/**
 * Uses undocumented internals of Node's sockets ("private hooks") to get a socket's descriptor,
 * delay its closing, and read into a shared buffer. `foundation/base/private-hooks.ts` has the
 * other hooks, and the rules for all hooks.
 */
import type { OnReadOpts, Socket, SocketConstructorOpts } from 'node:net'
import { allowsPrivateHooks } from '#foundation/base'

const isAllowed = allowsPrivateHooks()

/**
 * Whether all sockets may get the same buffer as their option `onread`. That is safe because libuv
 * fills it and calls back in one go. On Windows a read is posted ahead of time.
 */
export const canShareBuffer = isAllowed && process.platform !== 'win32'

interface SocketInside {
  _handle?: {
    readonly fd?: unknown
    readonly useUserBuffer?: unknown
  } | null
}

/** The descriptor of a plain socket. Use it only after {@link beforeClose}. Tested only on Linux. */
export function descriptorOf(socket: Socket): number | null {
  if (!isAllowed || process.platform !== 'linux') return null
  const fd = (socket as SocketInside)._handle?.fd
  return typeof fd === 'number' && fd >= 0 ? fd : null
}

/**
 * Leaves it to `decide` when a destroyed socket closes its descriptor. Node closes a socket only in
 * `_destroy`, also after a reset.
 */
export function beforeClose(socket: Socket, decide: (close: () => void) => void): void {
  const destroy = socket._destroy.bind(socket)
  socket._destroy = (error, callback) => decide(() => destroy(error, callback))
}

/**
 * Gives an accepted plain socket the option `onread`, which Node offers only for outgoing ones. This
 * moves the connection to a new socket, which it returns, and destroys the old one.
 */
export function reopenWithOnread(accepted: Socket, onread: OnReadOpts): Socket | null {
  if (!isAllowed) return null
  const inside = accepted as SocketInside
  const handle = inside._handle
  if (typeof handle?.useUserBuffer !== 'function') return null
  const options = { handle, onread, allowHalfOpen: accepted.allowHalfOpen }
  inside._handle = null
  accepted.destroy()
  return new (process.getBuiltinModule('node:net').Socket)(options as SocketConstructorOpts)
}

/**
 * The same for an accepted TLS socket. Its handle cannot move without losing the TLS session, so
 * this sets the two fields that the option would have set.
 */
export function setOnread(socket: Socket, onread: OnReadOpts): boolean {
  if (!isAllowed) return false
  const handle = (socket as SocketInside)._handle
  const symbols = Object.getOwnPropertySymbols(socket)
  const bufferField = symbols.find(({ description }) => description === 'kBuffer')
  const callbackField = symbols.find(({ description }) => description === 'kBufferCb')
  if (!bufferField || !callbackField || typeof handle?.useUserBuffer !== 'function') return false
  const callback: OnReadOpts['callback'] = onread.callback.bind(socket)
  Object.assign(socket, { [bufferField]: onread.buffer, [callbackField]: callback })
  handle.useUserBuffer(onread.buffer)
  return true
}
