/**
 * Error messages for code written for BullMQ, Bull or pg-boss: when it uses an option or a job
 * property of those libraries, they say what this queue offers instead.
 */

/** Their options, and ours of the same purpose. */
const OPTIONS = new Map([
  ['delay', 'delayMs of add'],
  ['startAfter', 'delayMs of add'],
  ['jobId', 'id of add'],
  ['deduplication', 'id of add'],
  ['singletonKey', 'id of add'],
  ['attempts', 'attempts of work'],
  ['retryLimit', 'attempts of work'],
  ['backoff', 'pauseMs of work'],
  ['retryDelay', 'pauseMs of work'],
  ['limiter', 'rateLimit of work'],
  ['repeat', 'cron or everyMs of schedule'],
  ['pattern', 'cron of schedule'],
  ['every', 'everyMs of schedule'],
  ['tz', 'timeZone of schedule'],
  ['connection', 'brokers of openQueue'],
  ['removeOnComplete', 'keepHistoryMs of openQueue'],
])

const JOB_FIELDS = new Map<string | symbol, string>([
  ['data', 'Read job.value'],
  ['name', 'Put a name into the value, or give each kind of job its own queue'],
  ['attemptsMade', 'Read job.attempt, which begins at 1'],
])

/** A sentence for the refusal of an unknown option. */
export function adviceOnOption(key: string): string | undefined {
  return OPTIONS.has(key) ? `See the option ${OPTIONS.get(key)}.` : undefined
}

/**
 * A prototype for jobs, which throws if a handler reads a foreign field: with `job.data` it would
 * finish its jobs without their values. Getters would change `'data' in job` and assignments.
 */
export function refusalOfForeignFields(): object {
  const get = (target: object, key: string | symbol, job: unknown): unknown => {
    if (!JOB_FIELDS.has(key)) return Reflect.get(target, key, job)
    throw new TypeError(
      `A job has no field '${String(key)}', unlike in BullMQ. ${JOB_FIELDS.get(key)}`,
    )
  }
  return new Proxy({}, { get })
}
