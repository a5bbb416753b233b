/**
 * The calls that change a job queue. Each call's `done` text is logged as an event, so that text
 * names no job.
 */
import * as v from 'valibot'
import { counted } from '#foundation/base'
import * as queues from '#libraries/queue'
import type { Changes } from '../contract/index.ts'
import { BadRequest, natural, topicName } from '../core/endpoint.ts'
import type { Endpoint } from '../core/endpoint.ts'
import { withQueueAdmin } from '../views/job-queues.ts'

const ofQueue = { queue: topicName }

export const retryLetters = takingOut('retry', (what, queue) => `Put ${what} back into ${queue}`)
export const deleteLetters = takingOut('delete', (what, queue) => `Deleted ${what} of ${queue}`)

function takingOut(
  purpose: 'retry' | 'delete',
  sentence: (what: string, queue: string) => string,
): Endpoint<Changes['retryLetters']> {
  return {
    query: v.object({
      ...ofQueue,
      id: v.nullable(v.string()),
      origin: v.optional(v.string()),
      ends: v.array(natural),
    }),
    async run({ client }, { queue, id, origin, ends }) {
      // A letter moves to the end of its topic when a newer one is taken out.
      const choice = id === null ? { ids: null, ends } : { ids: [id], origin }
      const layout = queues.layoutOf(queue)
      const { count, notFound } = await queues.retryOrDeleteDeadLetters(
        client,
        layout,
        purpose,
        choice,
      )
      if (notFound.length > 0)
        throw new BadRequest(
          `Cannot ${purpose} the dead letter: the queue has no such job any more`,
        )
      return { done: sentence(counted(count, 'dead letter'), `queue ${queue}`) }
    },
  }
}

/** Several jobs can have one id. A row without a token is a job without a claim. */
const ofJob = v.object({ ...ofQueue, id: v.string(), token: v.optional(natural) })

export const cancelJob: Endpoint<Changes['cancelJob']> = {
  query: ofJob,
  async run(context, { queue, id, token }) {
    if (await withQueueAdmin(context, queue, (admin) => admin.cancelOne(id, token ?? null)))
      return { done: `Cancelled a job of queue ${queue}` }
    throw new BadRequest('Cannot cancel the job: it has started, or is no longer in the queue')
  },
}

export const runJob: Endpoint<Changes['runJob']> = {
  query: ofJob,
  async run(context, { queue, id, token }) {
    if (await withQueueAdmin(context, queue, (admin) => admin.runNow(id, token ?? null)))
      return { done: `Ended the delay of a job of queue ${queue}` }
    throw new BadRequest('Cannot run the job now: it is no longer delayed')
  },
}

export const cancelAllJobs: Endpoint<Changes['cancelAllJobs']> = {
  query: v.object(ofQueue),
  async run(context, { queue }) {
    const count = await withQueueAdmin(context, queue, (admin) => admin.cancelAll())
    return { done: `Cancelled ${counted(count, 'job')} of queue ${queue}` }
  },
}

export const pauseQueue: Endpoint<Changes['pauseQueue']> = {
  query: v.object(ofQueue),
  async run(context, { queue }) {
    await withQueueAdmin(context, queue, (admin) => admin.pause())
    return { done: `Paused queue ${queue}` }
  },
}

export const resumeQueue: Endpoint<Changes['resumeQueue']> = {
  query: v.object(ofQueue),
  async run(context, { queue }) {
    await withQueueAdmin(context, queue, (admin) => admin.resume())
    return { done: `Resumed queue ${queue}` }
  },
}

export const runSchedule: Endpoint<Changes['runSchedule']> = {
  query: v.object({ ...ofQueue, name: v.string() }),
  async run(context, { queue, name }) {
    if ((await withQueueAdmin(context, queue, (admin) => admin.runSchedule(name))) !== null)
      return { done: `Added a job of schedule ${JSON.stringify(name)} to queue ${queue}` }
    throw new BadRequest(
      'Cannot run the schedule: it allows no overlap, and its last job has not ended',
    )
  },
}

export const removeSchedule: Endpoint<Changes['removeSchedule']> = {
  query: v.object({ ...ofQueue, name: v.string() }),
  async run(context, { queue, name }) {
    if (await withQueueAdmin(context, queue, (admin) => admin.removeSchedule(name)))
      return { done: `Removed schedule ${JSON.stringify(name)} of queue ${queue}` }
    throw new BadRequest('Cannot remove the schedule: it has been removed already')
  },
}

export const deleteQueue: Endpoint<Changes['deleteQueue']> = {
  query: v.object(ofQueue),
  async run({ cluster, client }, { queue }) {
    if (!(await queues.deleteQueue(client, queues.layoutOf(queue))))
      throw new BadRequest(`Cannot delete queue '${queue}': it has been deleted already`)
    await cluster.queues.forget(queue)
    cluster.topics.forget()
    return { done: `Deleted queue ${queue}` }
  },
}
