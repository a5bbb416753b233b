/** Checks the options of `openLog`, and translates them into the storage engine's configuration. */
import { LOG_CONFIG_DEFAULTS, LogError } from '#storage/log'
import type { LogConfig, LogManagerOptions } from '#storage/log'
import { checkOptions, DEFAULTS } from '#libraries/state-machine'
import type { OpenLogOptions } from '#libraries/state-machine'

export const OPEN_OPTIONS: Readonly<Record<keyof OpenLogOptions, true>> = {
  segmentBytes: true,
  segmentMs: true,
  retentionMs: true,
  retentionBytes: true,
  retentionCheckMs: true,
  batchBytesMax: true,
  flushMs: true,
  blockingFlush: true,
  journalBytes: true,
  compression: true,
  snapshot: true,
  acceptLossFrom: true,
  onEvent: true,
  io: true,
  readOnly: true,
}

const SEGMENT_BYTES_MAX = 2 ** 31 - 1
const JOURNAL_BYTES_MIN = 64 * 1024
const JOURNAL_BYTES_MAX = 2 ** 31
/**
 * Appends up to this size go through the journal. The limit is higher than a broker's, because an
 * application waits for each flush, so latency matters more than CPU time.
 */
const JOURNAL_ENTRY_BYTES_MAX = 128 * 1024
/** The background flusher flushes a log after this long anyway. */
const FLUSH_MS_DEFAULT = 5000

/** How an embedded log differs from a broker's log dir. */
export const ENGINE_OPTIONS = {
  isOnlyWriter: true,
  leaderEpochMax: 0,
  recordsDurableEnd: true,
  waitsForDescriptors: true,
  isNeverProbed: true,
  // A program on a disk that is always slow must not print warnings for that.
  expectsSlowDisk: true,
  lockedReason:
    'another process has locked it, or this one has it open already. A log has one writer: run one instance (pm2: fork mode, without -i), or open the others with readOnly: true. If several must write, use highwater/log/replicated',
} as const satisfies Partial<LogManagerOptions>

/** Throws LogError INVALID. */
export function configOf(options: OpenLogOptions): LogConfig {
  const segmentBytes = numberOption(options, 'segmentBytes', DEFAULTS.segmentBytes, 1024)
  const maxMessageBytes = numberOption(options, 'batchBytesMax', DEFAULTS.batchBytesMax, 128)
  numberOption(options, 'retentionCheckMs', DEFAULTS.retentionCheckMs, 1)
  if (segmentBytes > SEGMENT_BYTES_MAX) {
    throw invalidOptionError('segmentBytes', segmentBytes, `at most ${SEGMENT_BYTES_MAX}`)
  }
  return {
    ...LOG_CONFIG_DEFAULTS,
    segmentBytes,
    maxMessageBytes: Math.min(maxMessageBytes, segmentBytes),
    segmentMs: numberOption(options, 'segmentMs', Infinity, 1),
    flushMs: numberOption(options, 'flushMs', FLUSH_MS_DEFAULT, 1),
    retentionMs: retentionOption(options, 'retentionMs'),
    retentionBytes: retentionOption(options, 'retentionBytes'),
    fileDeleteDelayMs: 0,
    // With this set, a segment keeps small appends in memory, so that the commit journal need not
    // read them back from the file.
    flushBeforeAck: true,
  }
}

/** Throws LogError INVALID. */
export function journalOptionsOf(
  options: OpenLogOptions,
): Pick<LogManagerOptions, 'journalBytes' | 'journalEntryBytesMax' | 'blockingFlush'> {
  const { blockingFlush = false } = options
  const journalBytes = numberOption(options, 'journalBytes', DEFAULTS.journalBytes, 0)
  if (journalBytes > 0 && (journalBytes < JOURNAL_BYTES_MIN || journalBytes > JOURNAL_BYTES_MAX)) {
    throw invalidOptionError(
      'journalBytes',
      journalBytes,
      `0, or ${JOURNAL_BYTES_MIN} to ${JOURNAL_BYTES_MAX}`,
    )
  }
  if (typeof blockingFlush !== 'boolean') {
    throw invalidOptionError('blockingFlush', blockingFlush, 'true or false')
  }
  if (blockingFlush && journalBytes === 0) {
    throw invalidOptionError('journalBytes', journalBytes, 'more than 0 with blockingFlush')
  }
  // The journal file starts at a quarter of its maximum size, and must hold several entries even
  // then.
  const journalEntryBytesMax = Math.min(JOURNAL_ENTRY_BYTES_MAX, journalBytes / 16)
  return { journalBytes, journalEntryBytesMax, blockingFlush }
}

/** Throws LogError INVALID. */
export function checkSnapshotHook(hook: OpenLogOptions['snapshot']): void {
  if (hook === undefined) return
  if (typeof hook?.everyBytes === 'number' && typeof hook.take === 'function') return
  // A hook may have state of its own, so its names count only when it lacks something.
  checkOptions('use the option snapshot', hook, { everyBytes: true, take: true })
  throw invalidOptionError('snapshot', 'incomplete', 'the number everyBytes and the function take')
}

type NumberOption =
  | 'journalBytes'
  | 'segmentBytes'
  | 'segmentMs'
  | 'retentionMs'
  | 'retentionBytes'
  | 'retentionCheckMs'
  | 'batchBytesMax'
  | 'flushMs'

function numberOption(
  options: OpenLogOptions,
  name: NumberOption,
  defaultValue: number,
  min: number,
): number {
  const value = options[name] ?? defaultValue
  if (typeof value === 'number' && value >= min) return value
  throw invalidOptionError(name, value, `a number of at least ${min}`)
}

/** Translates Infinity or an absent option into Kafka's -1. */
function retentionOption(options: OpenLogOptions, name: 'retentionMs' | 'retentionBytes'): number {
  const value = numberOption(options, name, Infinity, 0)
  return value === Infinity ? -1 : value
}

function invalidOptionError(name: string, actual: unknown, expected: string): LogError {
  return new LogError(
    'INVALID',
    `Cannot open a log: ${name} is ${String(actual)}, need ${expected}`,
  )
}
