import type { Socket } from 'node:net'
import { NetworkError } from '../../network.ts'
import { isReservedForFiles, openFilesMax } from '../process/limits.ts'

/** The handle of an accepted `net.Socket`, which knows its descriptor; -1 on Windows. */
interface SocketInside {
  readonly _handle?: { readonly fd?: number } | null
}

/**
 * Closes an accepted connection that would take a descriptor which the logs need, and returns why; null: it may stay. Without this a crowd of idle clients
 * would leave no descriptor for the next segment or checkpoint.
 */
export function refuseForWantOfFiles(accepted: Socket): NetworkError | null {
  const descriptor = (accepted as unknown as SocketInside)._handle?.fd ?? -1
  if (!isReservedForFiles(descriptor)) return null
  accepted.destroy()
  return new NetworkError(
    'OTHER',
    `Cannot accept a connection: this process may open ${openFilesMax()} files and sockets, and the rest of them is kept for files (see ulimit -n)`,
  )
}
