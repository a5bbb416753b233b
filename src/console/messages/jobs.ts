/**
 * The calls that read the jobs and schedules of a job queue. Their ids, values and errors need the
 * same access as messages.
 */
import * as v from 'valibot'
import { toHex, toText } from '../../client/decoding/index.ts'
import { nullOnError } from '../../client/index.ts'
import { findListedJob, layoutOf, readDeadLetters } from '../../queue/index.ts'
import type { StoredJob, StoredDeadLetter } from '../../queue/index.ts'
import type { JobState, JobValue, ListedJob, MessageCalls } from '../contract/index.ts'
import { firstOf, listQuery, matches, topicName } from '../core/endpoint.ts'
import type { Endpoint } from '../core/endpoint.ts'
import { withQueueAdmin } from '../views/job-queues.ts'

const VALUE_BYTES_MAX = 8_000
const HEADERS_MAX = 20
const HEADER_BYTES_MAX = 200
/** More than a worker keeps of an error or a stack. Any producer can write a longer one. */
const ERROR_LENGTH_MAX = 100_000
/** A list of very long errors ends early, so that it cannot fill the thread's memory. */
const LIST_LENGTH_MAX = 16_000_000

/** A job in any state. Only a dead letter has a failure. */
type AnyJob = Pick<StoredJob, 'job' | 'timestampMs'> & Partial<StoredDeadLetter>

/** Reads one job more than it lists, and so a search ends as soon as it has found enough. */
export const jobs: Endpoint<MessageCalls['jobs']> = {
  query: v.object({
    ...listQuery,
    queue: topicName,
    state: v.picklist(['waiting', 'delayed', 'dead']),
  }),
  run: (context, { queue, state, search, limit }) =>
    withQueueAdmin(context, queue, async (admin) => {
      const stored: AsyncIterable<AnyJob> =
        state === 'dead' ? readDeadLetters(context.client, layoutOf(queue)) : admin.jobs(state)
      const rows: ListedJob[] = []
      let hasMore = false
      let length = 0
      for await (const it of stored) {
        context.signal.throwIfAborted()
        if (!isFound(it, search)) continue
        hasMore = rows.length === limit || length > LIST_LENGTH_MAX
        if (hasMore) break
        const row = listed(it, state)
        rows.push(row)
        length += (row.error?.length ?? 0) + (row.stack?.length ?? 0)
      }
      // Delayed jobs are stored by the length of their delay, the shortest first.
      if (state === 'delayed') rows.sort((a, b) => a.timeMs - b.timeMs)
      return { rows, hasMore }
    }),
}

export const describeJob: Endpoint<MessageCalls['job']> = {
  query: v.object({ queue: topicName, id: v.string() }),
  run: (context, { queue, id }) =>
    withQueueAdmin(context, queue, async (admin) => {
      const { client, signal } = context
      const { status, history, notes } = await admin.describeJob(id, signal)
      const search = () => findListedJob(client, layoutOf(queue), admin, id, signal)
      const found = status ?? (await nullOnError(search(), (it) => notes.push(it.message)))
      return { status: found, history, notes }
    }),
}

export const schedules: Endpoint<MessageCalls['schedules']> = {
  query: v.object({ ...listQuery, queue: topicName }),
  async run(context, { queue, search, limit }) {
    const all = await withQueueAdmin(context, queue, (admin) => admin.schedules())
    const found = all
      .filter(({ name }) => matches(name, search))
      .sort((a, b) => (a.nextDueMs ?? Number.MAX_VALUE) - (b.nextDueMs ?? Number.MAX_VALUE))
    const { rows, total } = firstOf(found, limit)
    return { rows: rows.map((it) => ({ ...it, value: shownValue(it.value) })), total }
  },
}

function isFound({ job, error, stack }: AnyJob, search: string): boolean {
  if (search === '') return true
  return [job.id, error, stack, job.value?.toString()].some((it) => it && matches(it, search))
}

function listed(stored: AnyJob, state: JobState): ListedJob {
  const { job, timestampMs, error, stack, origin, isForeign = false } = stored
  const { id, attempts, interruptions, value, dueMs, claim } = job
  return {
    id,
    ...(state === 'dead' ? { origin } : claim && { token: claim.token }),
    timeMs: state === 'delayed' ? dueMs : timestampMs,
    attempts,
    interruptions,
    value: value && shownValue(value),
    headers: {
      rows: job.headers.slice(0, HEADERS_MAX).map(shownHeader),
      total: job.headers.length,
    },
    error: error ? cut(error) : null,
    stack: stack ? cut(stack) : null,
    isForeign,
  }
}

function shownHeader({ key, value }: StoredJob['job']['headers'][number]) {
  return { key: cut(key, HEADER_BYTES_MAX), value: value && shownValue(value, HEADER_BYTES_MAX) }
}

function cut(text: string, lengthMax = ERROR_LENGTH_MAX): string {
  return text.length > lengthMax ? `${text.slice(0, lengthMax)}…` : text
}

function shownValue(value: Buffer, bytesMax = VALUE_BYTES_MAX): JobValue {
  const start = value.subarray(0, bytesMax)
  const isCut = start.length < value.length
  return { text: toText(start, isCut) ?? toHex(start), sizeBytes: value.length, isCut }
}
