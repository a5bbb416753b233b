/** The error classes and error codes of reading and writing an archive. */
import type { ForkCause } from './format/lines.ts'

/**
 * - `NO_ARCHIVE`: the store has no such archive, or has it no more.
 * - `AMBIGUOUS`: it has several, and the caller named none.
 * - `NO_POINT`: no point fits the wish.
 * - `DAMAGED`, `MISSING`: an object is not what was written.
 * - `NEWER_VERSION`: a later Highwater wrote the object.
 * - `NO_KEY`, `WRONG_KEY`: the archive needs a key, or another one, or none.
 * - `SUPERSEDED`: a later writer has written a point.
 * - `INVALID`: an argument is wrong.
 * - `CLOSED`: the backup, or the log that it reads, was closed.
 */
export type ArchiveErrorCode =
  | 'NO_ARCHIVE'
  | 'AMBIGUOUS'
  | 'NO_POINT'
  | 'DAMAGED'
  | 'MISSING'
  | 'NEWER_VERSION'
  | 'NO_KEY'
  | 'WRONG_KEY'
  | 'SUPERSEDED'
  | 'INVALID'
  | 'CLOSED'

export class ArchiveError extends Error {
  override readonly name = 'ArchiveError'
  readonly code: ArchiveErrorCode
  /** The key in the store of the object at fault, if there is one. The message names it too. */
  readonly object: string | null

  constructor(code: ArchiveErrorCode, message: string, object: string | null = null) {
    super(message)
    this.code = code
    this.object = object
  }
}

/** The source has another history than the archive. The archiver then begins a new line. */
export class Divergence extends Error {
  override readonly name = 'Divergence'
  readonly kind: ForkCause

  constructor(kind: ForkCause, evidence: string) {
    super(evidence)
    this.kind = kind
  }
}

/** A machine that was rolled back with its memory goes on with a run that is further already. */
export function writtenByTwin(object: string): Divergence {
  return new Divergence('rolled back', `Another copy of this process has written ${object}`)
}

export function damaged(object: string, reason: string): ArchiveError {
  return new ArchiveError('DAMAGED', `The archive's object ${object} is damaged: ${reason}`, object)
}

export function missing(object: string): ArchiveError {
  return new ArchiveError('MISSING', `The archive's object ${object} is missing`, object)
}

/** Whether one object is at fault, so that others may still be read. */
export function isDamage(error: unknown): error is ArchiveError {
  return error instanceof ArchiveError && (error.code === 'DAMAGED' || error.code === 'MISSING')
}
