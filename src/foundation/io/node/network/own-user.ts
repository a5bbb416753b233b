/**
 * Makes a loopback port on Linux refuse connections from the machine's other users, except root
 * (`ListenOptions.onOtherUser`).
 */
import type { Server, Socket } from 'node:net'
import type { ListenOptions } from '../../connection.ts'
import { bindAll } from './bind.ts'
import type { Bound } from './bind.ts'
import { userOfSocket } from './socket-users.ts'

const ROOT = 0
/** What the table shows as the remote end of a listening socket. */
const NO_PEER = { host: '0.0.0.0', port: 0 }

/**
 * Like {@link bindAll}, and obeys `onOtherUser`.
 *
 * @param make creates a server that passes its connections to the given function
 */
export async function bindForUsers(
  { host, port, onOtherUser }: ListenOptions,
  make: (onConnection: (socket: Socket) => void) => Server,
  accept: (socket: Socket) => void,
): Promise<Bound> {
  if (onOtherUser === undefined || process.platform !== 'linux')
    return bindAll(host, port, () => make(accept))
  const admit = async (socket: Socket, server: Server): Promise<void> => {
    const ignore = (): void => {}
    socket.on('error', ignore)
    const user = await userOfClient(socket).catch((error: Error) => {
      onOtherUser(`its user cannot be looked up (${error.message})`)
      return null
    })
    const isAdmitted = user === ROOT || user === process.geteuid?.()
    if (isAdmitted && server.listening && !socket.destroyed)
      return accept(socket.off('error', ignore))
    socket.destroy()
    if (!isAdmitted && user !== null) onOtherUser(`it belongs to user ${user}`)
  }
  const bound = await bindAll(host, port, () => {
    const server = make((socket) => void admit(socket, server))
    return server
  })
  // Otherwise the port would reject everybody.
  if ((await userOfSocket(bound, NO_PEER).catch(() => null)) !== null) return bound
  for (const server of bound.servers) server.close()
  throw new Error(
    'other users of this machine cannot be kept out, because /proc/self/net/tcp does not list the port. Mount /proc, or set listeners and http.listener, which are then open to those users',
  )
}

/** Null if the client has closed its socket, as after a probe of the port. */
async function userOfClient(socket: Socket): Promise<number | null> {
  const { remoteAddress, remotePort, localAddress, localPort } = socket
  if (!remoteAddress || !remotePort || !localAddress || !localPort) return null
  const client = { host: remoteAddress, port: remotePort }
  return userOfSocket(client, { host: localAddress, port: localPort })
}
