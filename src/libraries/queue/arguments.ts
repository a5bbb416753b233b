/**
 * Validates the application's arguments. An unknown option is rejected, because a misspelt option
 * could lose or repeat jobs.
 */
import { types } from 'node:util'
import { optionsProblem } from '#foundation/base'
import { CONNECTION_OPTIONS, isText, ofType, integerBetween } from '#client/options'
import type { Rule, Rules } from '#client/options'
import type {
  AddOptions,
  CloseOptions,
  EraseOptions,
  IdleOptions,
  QueueOptions,
  ResultOptions,
  Timing,
  WorkOptions,
} from './api.ts'
import { QueueError } from './errors.ts'
import { adviceOnOption } from './other-libraries.ts'
import { ID_LENGTH_MAX, isReservedHeader } from './storage/job-record.ts'

const YEAR_MS = 366 * 86_400_000

export const QUEUE_OPTIONS: Rules<QueueOptions> = {
  ...CONNECTION_OPTIONS,
  topic: { expected: 'the name of a topic', isValid: isText },
  allowRetention: ofType('boolean'),
  allowUnflushed: ofType('boolean'),
  allowDroppedJobs: ofType('boolean'),
  partitions: integerBetween(1, 1_000),
  codec: {
    expected: 'an object with the functions encode and decode',
    isValid: (value) => {
      const { encode, decode } = Object(value) as Record<string, unknown>
      return typeof encode === 'function' && typeof decode === 'function'
    },
  },
  onError: ofType('function'),
  now: ofType('function'),
  keepHistoryMs: integerBetween(1_000, 10 * YEAR_MS),
}

export const JOB_ID = textRule(ID_LENGTH_MAX)
export const JOB_STATE: Rule = {
  expected: "'waiting' or 'delayed'",
  isValid: (value) => value === 'waiting' || value === 'delayed',
}
export const SCHEDULE_NAME = textRule(200)

/** When a schedule repeats: a cron pattern with a time zone, or a fixed interval. */
export const SCHEDULE_TIMING_OPTIONS: Rules<Record<keyof Timing, unknown>> = {
  cron: textRule(1_000),
  timeZone: textRule(100),
  everyMs: integerBetween(1_000, 10 * YEAR_MS),
  overlap: ofType('boolean'),
}

export const ADD_OPTIONS: Rules<AddOptions> = {
  id: JOB_ID,
  uniqueForMs: integerBetween(1, 10 * YEAR_MS),
  // Negative values are allowed: a caller gets one from `dueMs - Date.now()` when the job is
  // overdue.
  delayMs: {
    expected: 'a number of milliseconds, up to ten years',
    isValid: (value) => Number.isFinite(value) && Number(value) <= 10 * YEAR_MS,
  },
  headers: {
    expected: `a plain object of strings or bytes, with no name that begins with 'highwater.job.' or '__dlq.errors.'`,
    isValid: (headers) =>
      // A Map or a Headers object has no entries of its own, and would be stored as empty.
      Object.prototype.toString.call(headers) === '[object Object]' &&
      Object.entries(headers as object).every(
        ([key, value]) =>
          !isReservedHeader(key) &&
          (value === undefined || typeof value === 'string' || types.isUint8Array(value)),
      ),
  },
  signal: {
    expected: 'an AbortSignal',
    isValid: (value) => typeof (Object(value) as AbortSignal).addEventListener === 'function',
  },
}

export const ERASE_OPTIONS: Rules<EraseOptions> = {
  force: ofType('boolean'),
  waitMs: integerBetween(0, YEAR_MS),
}

export const IDLE_OPTIONS: Rules<IdleOptions> = {
  delayed: ofType('boolean'),
  signal: ADD_OPTIONS.signal,
}

export const RESULT_OPTIONS: Rules<ResultOptions> = { signal: ADD_OPTIONS.signal }

export const WORK_OPTIONS: Rules<WorkOptions> = {
  concurrency: integerBetween(1, 1_000),
  attempts: integerBetween(1, 1_000),
  // The backoff before the first retry of a failed job.
  pauseMs: integerBetween(0, YEAR_MS),
  timeoutMs: integerBetween(1, YEAR_MS),
  rateLimit: {
    expected: 'an object with the integer fields jobs (1 to 1000000) and perMs (at least 1)',
    isValid: (value) => {
      const { jobs, perMs, ...unknownOptions } = Object(value) as Record<string, unknown>
      const isValid =
        integerBetween(1, 1_000_000).isValid(jobs) && integerBetween(1, YEAR_MS).isValid(perMs)
      return isValid && Object.keys(unknownOptions).length === 0
    },
  },
}

const CLOSE_OPTIONS: Rules<CloseOptions> = { timeoutMs: integerBetween(0, YEAR_MS) }

/** Throws QueueError. */
export function closeOptionsOf(action: string, argument: unknown): CloseOptions {
  const { timeoutMs } = (types.isNativeError(argument) ? {} : Object(argument)) as CloseOptions
  checkOptions(action, isMeantAsOptions(argument) ? argument : { timeoutMs }, CLOSE_OPTIONS)
  return { timeoutMs }
}

/**
 * Throws QueueError if the argument after a call's last has options, which would be dropped.
 *
 * @param form how the call is written
 */
export function refuseSurplusOptions(action: string, form: string, surplus: unknown): void {
  if (isMeantAsOptions(surplus))
    checkOptions(`${action} with an argument after ${form}`, surplus, {})
}

/** A callback or a listener gets arguments that are not meant for it: an index, an event, a server. */
function isMeantAsOptions(argument: unknown): argument is object {
  if (typeof argument !== 'object' || argument === null) return false
  const isPlain = (argument.constructor?.name ?? 'Object') === 'Object'
  return isPlain && !Object.values(argument).some((it) => typeof it === 'function')
}

/**
 * Throws QueueError for an unknown or invalid option. The message begins with "Cannot <action>",
 * and quotes a value only if it is a number, because any other value may be a secret.
 *
 * @param advice for an unknown option
 */
export function checkOptions(
  action: string,
  options: unknown,
  rules: Rules<object>,
  advice?: string,
): void {
  const problem = optionsProblem(options ?? null, rules, (key) => adviceOnOption(key) ?? advice)
  if (problem !== null) throw invalidArgumentError(`Cannot ${action}: ${problem}`)
  for (const [key, value] of Object.entries(options as object)) {
    const rule = (rules as Record<string, Rule>)[key]
    if (value === undefined || rule?.isValid(value)) continue
    const description = typeof value === 'number' ? `${key} ${value}` : `this value of ${key}`
    throw invalidArgumentError(`Cannot ${action} with ${description}: wanted ${rule?.expected}`)
  }
}

/** Throws QueueError. */
export function checkArgument(action: string, name: string, value: unknown, rule: Rule): void {
  if (!rule.isValid(value))
    throw invalidArgumentError(`Cannot ${action} with this ${name}: wanted ${rule.expected}`)
}

/**
 * A rule for a non-empty string. It rejects a lone surrogate, which would not survive the round
 * trip through UTF-8.
 */
function textRule(lengthMax: number): Rule {
  return {
    expected: `a string of 1 to ${lengthMax} characters`,
    isValid: (value) =>
      isText(value) && String(value).length <= lengthMax && !/\p{Surrogate}/u.test(String(value)),
  }
}

export function invalidArgumentError(message: string, cause?: unknown): QueueError {
  return new QueueError('INVALID_ARGUMENT', message, { cause })
}
