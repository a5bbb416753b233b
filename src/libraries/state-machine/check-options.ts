/**
 * Rejects unknown options for the logs, state machines and stores, and lists the tuning options
 * that one kind of log uses and the other ignores.
 */
import { optionsProblem } from '#foundation/base'
import { LogError } from '#storage/log'

/**
 * Throws LogError INVALID if `options` is given and is no object, or has one that is no key of `known`.
 *
 * @param action completes "Cannot ..."
 */
export function checkOptions(action: string, options: unknown, known: object): void {
  const problem = optionsProblem(options, known)
  if (problem !== null) throw new LogError('INVALID', `Cannot ${action}: ${problem}`)
}

/** `list.map(log.commit, log)` passes an index in the place of the options. */
export function withoutIndex<Options>(options: Options | number): Options | undefined {
  return typeof options === 'number' ? undefined : options
}

/**
 * The options for opening that tune one of the two logs. The other accepts and ignores them, so that
 * one program can open either. An option whose absence would change a result is not among them.
 */
export const TUNING_OPTIONS = {
  segmentBytes: true,
  segmentMs: true,
  retentionCheckMs: true,
  flushMs: true,
  blockingFlush: true,
  journalBytes: true,
  timeoutMs: true,
  // An embedded log always has one writer.
  exclusive: true,
} as const
