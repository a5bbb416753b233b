import type { Socket } from 'node:net'
import { NetworkError } from '../../network.ts'
import { isReservedForFiles, isReservedForPeers, openFilesMax } from '../process/limits.ts'

/** The handle of an accepted `net.Socket`, which knows its descriptor; -1 on Windows. */
interface SocketInside {
  readonly _handle?: { readonly fd?: number } | null
}

/**
 * Closes an accepted connection if it uses a descriptor that is reserved for files. Returns the
 * reason, or null if it may stay. Otherwise many idle clients could leave no descriptor for the
 * next segment or checkpoint.
 */
export function refuseIfOutOfFiles(accepted: Socket): NetworkError | null {
  if (!isReservedForFiles(descriptorOf(accepted))) return null
  accepted.destroy()
  return new NetworkError(
    'OTHER',
    `Cannot accept a connection: this process may open ${openFilesMax()} files and sockets, and the rest of them is kept for files (see ulimit -n)`,
  )
}

/** True if the socket has a descriptor that is kept for nodes and health checks. */
export function isOnReserve(socket: Socket): boolean {
  return isReservedForPeers(descriptorOf(socket))
}

function descriptorOf(socket: Socket): number {
  return (socket as unknown as SocketInside)._handle?.fd ?? -1
}
