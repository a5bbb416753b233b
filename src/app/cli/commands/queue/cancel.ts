/** `queue cancel`: cancels waiting or delayed jobs. */

import type { Command } from 'commander'
import { counted } from '#foundation/base'
import { QueueError } from '#libraries/queue'
import type { QueueLayout, QueueAdmin } from '#libraries/queue'
import { examples, failPartly, note, printJson, printText, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { confirmed, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions, Destruction } from '../../confirm.ts'
import { UsageError } from '../../failure.ts'
import { oneLine } from '../../output.ts'
import { runOnQueue, withQueue } from './arguments.ts'

type CancelOptions = CommonOptions & ConfirmOptions & { readonly all?: true }

export function register(queue: Command): void {
  const command = queue
    .command('cancel')
    .description('Cancel jobs that are waiting or delayed, so that they never start')
  withConfirmation(withCommon(withQueue(command)))
    .argument('[id...]', "the jobs' ids, as 'highwater queue jobs' lists them")
    .option('--all', 'empty the queue; running jobs, dead letters and schedules stay')
    .addHelpText(
      'after',
      examples(
        'highwater queue cancel mails order-42',
        'highwater queue cancel mails --all --dry-run',
      ),
    )
    .action((layout: QueueLayout, ids: string[], options: CancelOptions) => {
      // No ids never mean all, because a script's list may be empty.
      if (ids.length > 0 === (options.all ?? false))
        throw new UsageError('Cannot choose jobs: give either their ids or --all')
      return runOnQueue(options, layout, (admin) =>
        options.all
          ? cancelAll(admin, layout, options)
          : cancel(admin, layout, new Set(ids), options),
      )
    })
}

async function cancelAll(
  admin: QueueAdmin,
  { name }: QueueLayout,
  options: CancelOptions,
): Promise<void> {
  const findLoss = async (): Promise<Destruction> => {
    const jobs = counted(await admin.previewCancelAll(), 'job')
    const line = `Would cancel ${jobs} of queue '${name}', and any that are added until then`
    return { question: 'Cancel all?', lines: [line] }
  }
  if (!(await confirmed(options, findLoss))) return
  const cancelled = await admin.cancelAll()
  if (options.format === 'json') printJson({ queue: name, cancelled, notFound: [] })
  else printText(`Cancelled ${counted(cancelled, 'job')} of queue '${name}'`)
}

async function cancel(
  admin: QueueAdmin,
  { name }: QueueLayout,
  ids: ReadonlySet<string>,
  options: CancelOptions,
): Promise<void> {
  // A job that is added while the user reads the question is not covered by the answer.
  let planned = ids
  const findLoss = async (): Promise<Destruction> => {
    planned = await findJobs(admin, ids)
    return {
      question: planned.size === 1 ? 'Cancel it?' : 'Cancel them?',
      lines: Array.from(planned, (id) => `Would cancel job '${id}' of queue '${name}'`),
    }
  }
  if (!(await confirmed(options, findLoss)))
    return noteNotWaiting(
      name,
      [...ids].filter((id) => !planned.has(id)),
    )
  const answers = await Promise.all(
    Array.from(ids, async (id) => planned.has(id) && admin.cancel(id)),
  )
  const notFound = [...ids].filter((_, at) => !answers[at])
  const cancelled = ids.size - notFound.length
  if (options.format === 'json') printJson({ queue: name, cancelled, notFound })
  else printText(`Cancelled ${counted(cancelled, 'job')} of queue '${name}'`)
  noteNotWaiting(name, notFound)
}

function noteNotWaiting(name: string, ids: readonly string[]): void {
  for (const id of ids) {
    note(oneLine(`Cannot cancel job '${id}' of queue '${name}': it is neither waiting nor delayed`))
    failPartly()
  }
}

async function findJobs(admin: QueueAdmin, ids: ReadonlySet<string>): Promise<Set<string>> {
  const found = new Set<string>()
  for (const id of ids) {
    const status = await admin.get(id).catch((error: unknown) => {
      // The queue has no rows, or this user may not read them.
      if (error instanceof QueueError) return null
      throw error
    })
    if (status?.state === 'waiting' || status?.state === 'delayed') found.add(id)
  }
  if (found.size === ids.size) return found
  for (const state of ['delayed', 'waiting'] as const) {
    for await (const { job } of admin.jobs(state)) if (ids.has(job.id)) found.add(job.id)
  }
  return found
}
