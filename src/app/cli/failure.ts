/** The errors and exit codes of the commands, and how a failure is reported. */

import { printErr } from './output.ts'

/** The exit codes of every command. */
export const exitCodes = { success: 0, failure: 1, usage: 2 } as const

/** The command's arguments or options are invalid. */
export class UsageError extends Error {
  override readonly name = 'UsageError'
  readonly code = 'USAGE'
}

/** The user did not agree to what a command would destroy. */
export class DeclinedError extends Error {
  override readonly name = 'DeclinedError'
  readonly code = 'DECLINED'
}

/** Reports a RangeError of a planner as a usage error, because the request caused it. */
export function orUsageError<T>(plan: () => T): T {
  try {
    return plan()
  } catch (error) {
    if (error instanceof RangeError) throw new UsageError(error.message)
    throw error
  }
}

/**
 * Expected errors, for which the message is enough. Any other error is a bug and prints its stack.
 */
const EXPECTED = new Set([
  'ArchiveError',
  'ArgumentError',
  'ConfigError',
  'DamagedBatchError',
  'DeclinedError',
  'DiskError',
  'InputError',
  'KafkaError',
  'LogError',
  'MetadataError',
  'NetworkError',
  'OwnedError',
  'QueueError',
  'QuorumError',
  'RangeError',
  'RecordsError',
  'RegistryError',
  'RestoreError',
  'RpcError',
  'ObjectStoreError',
  'TestClusterError',
  'TopicRestoreError',
  'UnreachableError',
  'UsageError',
  'WireError',
])

const USAGE = new Set(['ArgumentError', 'ConfigError', 'UsageError'])

function isUsage(error: unknown): boolean {
  return error instanceof Error && USAGE.has(error.name)
}

/** Prints the error for a person; returns the exit code. */
export function reportFailure(error: unknown): number {
  printErr(`highwater: ${describe(error)}\n`)
  return isUsage(error) ? exitCodes.usage : exitCodes.failure
}

function describe(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  // System errors are expected too. Their message names the call and usually the file.
  const isExpected = EXPECTED.has(error.name) || 'syscall' in error
  return isExpected ? error.message : (error.stack ?? error.message)
}

/** The error for scripts: what `--format json` prints on stdout when a command fails. */
export function failureAsJson(error: unknown): unknown {
  const code = (error as { code?: unknown } | null)?.code
  const message = error instanceof Error ? error.message : String(error)
  return { error: { code: typeof code === 'string' ? code : 'FAILURE', message } }
}
