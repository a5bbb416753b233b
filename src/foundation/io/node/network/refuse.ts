import type { Socket } from 'node:net'
import { NetworkError } from '../../network.ts'
import {
  isReservedForFiles,
  isReservedForPeers,
  nextDescriptor,
  openFilesMax,
} from '../process/limits.ts'

/**
 * Closes an accepted connection if only the descriptors are left that are reserved for files.
 * Returns the reason, or null if it may stay. Otherwise many idle clients could leave no descriptor
 * for the next segment or checkpoint.
 */
export function refuseIfOutOfFiles(accepted: Socket): NetworkError | null {
  if (!isReservedForFiles(nextDescriptor())) return null
  accepted.destroy()
  return new NetworkError(
    'OTHER',
    `Cannot accept a connection: this process may open ${openFilesMax()} files and sockets, and the rest of them is kept for files (see ulimit -n)`,
  )
}

/** True if clients have used up their descriptors. The rest is for nodes and health checks. */
export function usesReservedFd(): boolean {
  return isReservedForPeers(nextDescriptor())
}
