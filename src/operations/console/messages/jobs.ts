/**
 * The calls that read the jobs and schedules of a job queue. Their ids, values and errors need the
 * same access as messages.
 */
import * as v from 'valibot'
import { layoutOf, readDeadLetters } from '#libraries/queue'
import type { StoredJob, StoredDeadLetter } from '#libraries/queue'
import type { JobState, ListedJob, MessageCalls } from '../contract/index.ts'
import { firstOf, listQuery, matches, topicName } from '../core/endpoint.ts'
import type { Endpoint } from '../core/endpoint.ts'
import { withQueueAdmin } from '../views/job-queues.ts'
import { FirstRows } from './first-rows.ts'
import { cut, shownHeaders, shownValue } from './shown.ts'

const VALUE_BYTES_MAX = 8_000
/** More than a worker keeps of an error or a stack. Any producer can write a longer one. */
const ERROR_LENGTH_MAX = 100_000
/** A list of very long errors ends early, so that it cannot fill the thread's memory. */
const LIST_LENGTH_MAX = 16_000_000

/** A job in any state. Only a dead letter has a failure. */
type AnyJob = Pick<StoredJob, 'job' | 'timestampMs'> & Partial<StoredDeadLetter>

/**
 * A partition holds its waiting jobs in order, so only its start is read. Delayed jobs are stored by
 * the length of their delay, and removing a dead letter moves the older ones: these lists are read whole.
 */
export const jobs: Endpoint<MessageCalls['jobs']> = {
  query: v.object({
    ...listQuery,
    queue: topicName,
    state: v.picklist(['waiting', 'delayed', 'dead']),
  }),
  run: (context, { queue, state, search, limit }) =>
    withQueueAdmin(context, queue, async (admin) => {
      const lists: Array<AsyncIterable<AnyJob>> =
        state === 'dead'
          ? [readDeadLetters(context.client, layoutOf(queue))]
          : await admin.jobsByPartition(state)
      const first = new FirstRows(compareJobs, lengthOf, { count: limit, length: LIST_LENGTH_MAX })
      for (const list of lists) {
        for await (const it of list) {
          context.signal.throwIfAborted()
          if (isFound(it, search) && !first.add(listed(it, state)) && state === 'waiting') break
        }
      }
      return { rows: first.rows, hasMore: first.hasMore }
    }),
}

/** Dead letters of one millisecond go by their first offsets, which are part of their origins. */
function compareJobs(a: ListedJob, b: ListedJob): number {
  const [one, other] = [a.origin ?? '', b.origin ?? '']
  return (
    a.timeMs - b.timeMs || one.length - other.length || Number(one > other) - Number(one < other)
  )
}

function lengthOf({ error, stack }: ListedJob): number {
  return (error?.length ?? 0) + (stack?.length ?? 0)
}

export const describeJob: Endpoint<MessageCalls['job']> = {
  query: v.object({ queue: topicName, id: v.string() }),
  run: (context, { queue, id }) =>
    withQueueAdmin(context, queue, (admin) => admin.describeJob(id, context.signal)),
}

export const schedules: Endpoint<MessageCalls['schedules']> = {
  query: v.object({ ...listQuery, queue: topicName }),
  async run(context, { queue, search, limit }) {
    const all = await withQueueAdmin(context, queue, (admin) => admin.schedules())
    const found = all
      .filter(({ name }) => matches(name, search))
      .sort((a, b) => (a.nextDueMs ?? Number.MAX_VALUE) - (b.nextDueMs ?? Number.MAX_VALUE))
    const { rows, total } = firstOf(found, limit)
    return {
      rows: rows.map((it) => ({ ...it, value: shownValue(it.value, VALUE_BYTES_MAX) })),
      total,
    }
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
    value: value && shownValue(value, VALUE_BYTES_MAX),
    headers: shownHeaders(job.headers),
    error: error ? cut(error, ERROR_LENGTH_MAX) : null,
    stack: stack ? cut(stack, ERROR_LENGTH_MAX) : null,
    isForeign,
  }
}
