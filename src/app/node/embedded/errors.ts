/**
 * - `INVALID_CONFIG`: an option, a setting or the file is wrong, or does not fit the stored data.
 * - `LOCKED`: another node uses the directory.
 * - `ADDRESS_IN_USE`: a port is taken.
 * - `ADDRESS_CHANGED`: a shared node has new addresses, so its clients must be made again.
 * - `ABORTED`: the signal has ended the start.
 * - `FAILED`: the node cannot start or go on for another reason, and has stopped.
 * - `LOG_DIR_FAILED`: one of several log dirs is offline. The node goes on with the others.
 */
export type NodeErrorCode =
  | 'INVALID_CONFIG'
  | 'LOCKED'
  | 'ADDRESS_IN_USE'
  | 'ADDRESS_CHANGED'
  | 'ABORTED'
  | 'FAILED'
  | 'LOG_DIR_FAILED'

export class NodeError extends Error {
  override readonly name = 'NodeError'
  readonly code: NodeErrorCode

  constructor(code: NodeErrorCode, message: string, cause?: unknown) {
    super(message, cause === undefined ? {} : { cause })
    this.code = code
  }
}

export function aborted(signal?: AbortSignal): NodeError {
  return new NodeError('ABORTED', 'The start of the node was aborted', signal?.reason)
}
