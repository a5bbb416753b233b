/** The error class of the metadata quorum, and its codes. */

/**
 * - `LOG_DIR_FAILED`: a write or flush in the metadata log dir failed; the node must stop.
 * - `DAMAGED`: quorum-state, a snapshot or the log is invalid, or an assertion has failed.
 * - `UNSUPPORTED`: the metadata has a record, level or setting that this version does not know,
 *   or the node refuses it for another reason (`refusalOf`).
 * - `NO_VOTERS`: neither the log nor the configuration names any controller.
 * - `NOT_VOTER`: the only voter is this node with another directory id, and no peer is known.
 * - `COPY`: the log is an old copy, or a copy that would disturb its running original.
 * - `ALREADY_FORMATTED`: the directory to format is formatted.
 * - `NOT_EMPTY`: it is not formatted, but holds a metadata log.
 * - `WRONG_IDENTITY`: it belongs to another cluster or node.
 * - `TOO_LARGE`: the records do not fit in one batch. Only this proposal fails.
 * - `NO_SPACE`: the disk is full and nothing was written. Only this proposal fails.
 * - `NOT_LEADER`: this node does not lead. If it lost leadership after the append, the record may
 *   or may not be committed.
 * - `CLOSED`: the quorum was closed.
 */
export type QuorumErrorCode =
  | 'LOG_DIR_FAILED'
  | 'DAMAGED'
  | 'UNSUPPORTED'
  | 'NO_VOTERS'
  | 'NOT_VOTER'
  | 'COPY'
  | 'ALREADY_FORMATTED'
  | 'NOT_EMPTY'
  | 'WRONG_IDENTITY'
  | 'TOO_LARGE'
  | 'NO_SPACE'
  | 'NOT_LEADER'
  | 'CLOSED'

/** An operating error of the metadata quorum. */
export class QuorumError extends Error {
  override readonly name = 'QuorumError'
  readonly code: QuorumErrorCode

  constructor(code: QuorumErrorCode, message: string, cause?: unknown) {
    super(message, { cause })
    this.code = code
  }
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
