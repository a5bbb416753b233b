/** The error with which a restore of a cluster's nodes is refused, and its codes. */

/**
 * - `INVALID`: the options do not fit the node, the point or each other.
 * - `NOT_EMPTY`: a directory holds something that this restore did not write.
 */
export type RestoreErrorCode = 'INVALID' | 'NOT_EMPTY'

/** A restore is refused. It has changed nothing. */
export class RestoreError extends Error {
  override readonly name = 'RestoreError'
  readonly code: RestoreErrorCode

  constructor(code: RestoreErrorCode, message: string) {
    super(message)
    this.code = code
  }
}
