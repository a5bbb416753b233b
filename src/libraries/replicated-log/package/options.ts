/** Validates the name and options with which a program opens a replicated log, machine or store. */
import { LogError } from '#storage/log'
import { CONNECTION_OPTIONS, ofType, integerBetween } from '#client/options'
import type { Rule, Rules } from '#client/options'
import { checkOptions, TUNING_OPTIONS } from '#libraries/state-machine'
import type { OpenLogOptions, StateMachineOptions } from '../api.ts'
import type { StoreOptions } from '../open-store.ts'
import type { ReadOnlyHistoryOptions, ReadOnlyOptions } from '../read-only/api.ts'

const CODECS: readonly unknown[] = ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd']
/** Kafka allows 249 characters, and `.meta` takes five. */
const NAME = /^[\w.-]{1,244}$/
/** These are checked by the same code as for the embedded log. */
const CHECKED_LATER: Rule = { expected: '', isValid: () => true }

export const LOG_OPTIONS: Rules<OpenLogOptions> = {
  ...CONNECTION_OPTIONS,
  signal: { expected: 'an AbortSignal', isValid: (value) => 'aborted' in Object(value) },
  readOnly: ofType('boolean'),
  exclusive: ofType('boolean'),
  allowUnflushed: ofType('boolean'),
  timeoutMs: integerBetween(100, 3_600_000),
  batchBytesMax: integerBetween(128, 64 * 1024 * 1024),
  compression: {
    expected: `one of ${CODECS.join(', ')}`,
    isValid: (value) => CODECS.includes(value),
  },
  onEvent: ofType('function'),
}

export const MACHINE_OPTIONS: Rules<StateMachineOptions<object, unknown, unknown>> = {
  ...LOG_OPTIONS,
  initial: CHECKED_LATER,
  apply: CHECKED_LATER,
  changeFormat: CHECKED_LATER,
  stateFormat: CHECKED_LATER,
  snapshotBytes: CHECKED_LATER,
  version: CHECKED_LATER,
  previous: CHECKED_LATER,
  migrate: CHECKED_LATER,
  schema: CHECKED_LATER,
  autoUpgrade: CHECKED_LATER,
  acceptDifference: CHECKED_LATER,
  skip: CHECKED_LATER,
  copyResults: CHECKED_LATER,
  keepChangesMs: CHECKED_LATER,
  readerLagMax: CHECKED_LATER,
}

const { exclusive: _exclusive, batchBytesMax: _batchBytesMax, ...SHARED_WITH_STORES } = LOG_OPTIONS

export const STORE_OPTIONS: Rules<StoreOptions<object>> = {
  ...SHARED_WITH_STORES,
  tables: CHECKED_LATER,
  outboxes: CHECKED_LATER,
  inboxes: CHECKED_LATER,
  subscribers: CHECKED_LATER,
  onOvertaken: CHECKED_LATER,
  create: CHECKED_LATER,
  keepIdsMs: CHECKED_LATER,
  sizeBytesMax: CHECKED_LATER,
  snapshotBytes: CHECKED_LATER,
}

export const HISTORY_OPTIONS: Rules<Omit<ReadOnlyHistoryOptions<unknown>, 'apply'>> = {
  ...LOG_OPTIONS,
  changeFormat: {
    expected: 'an object with the function decode',
    isValid: (value) => typeof Reflect.get(Object(value) as object, 'decode') === 'function',
  },
  skip: {
    expected: 'an array of offsets',
    isValid: (value) => Array.isArray(value) && value.every(Number.isSafeInteger),
  },
}

/** Throws LogError INVALID. It quotes no value, because one may be a secret. */
export function checkOpenOptions(
  name: string,
  options: OpenLogOptions | ReadOnlyOptions,
  rules: Readonly<Record<string, Rule>>,
): void {
  const invalid = (why: string): LogError => new LogError('INVALID', `Cannot open a log: ${why}`)
  if (typeof name !== 'string' || !NAME.test(name)) {
    throw invalid(`its name must be that of a topic: up to 244 letters, digits, '.', '_' and '-'`)
  }
  checkOptions(`open the log '${name}'`, options, { ...rules, ...TUNING_OPTIONS })
  if (options?.brokers === undefined) {
    throw invalid(`the option brokers is missing, need ${CONNECTION_OPTIONS.brokers.expected}`)
  }
  const given = Object.entries(options).filter(([, value]) => value !== undefined)
  for (const [key, value] of given) {
    const rule = Object.hasOwn(rules, key) ? rules[key] : undefined
    if (rule?.isValid(value) === false) throw invalid(`${key} must be ${rule.expected}`)
  }
}
