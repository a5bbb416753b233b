/** `queue delete-dead`: deletes dead letters. */

import type { Command } from 'commander'
import { counted } from '#foundation/base'
import type { ClusterClient } from '#client'
import {
  checkQueueExists,
  countDeadLetters,
  readDeadLetters,
  retryOrDeleteDeadLetters,
} from '#libraries/queue'
import type { QueueLayout } from '#libraries/queue'
import { examples, printJson, printText, runCommand, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { confirmed, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions, Destruction } from '../../confirm.ts'
import { previewPermissions } from '../../preview.ts'
import { chosenIds, noteNotFound, withChoice } from './arguments.ts'
import type { ChoiceOptions } from './arguments.ts'

type DeleteOptions = CommonOptions & ConfirmOptions & ChoiceOptions

export function register(queue: Command): void {
  const command = queue
    .command('delete-dead')
    .description('Delete dead letters, so that their jobs never run')
  withConfirmation(withCommon(withChoice(command)))
    .addHelpText(
      'after',
      examples(
        'highwater queue delete-dead mails Zk3vQ1mPTq2xW8yLr5nB7A.42',
        'highwater queue delete-dead mails --all --dry-run',
      ),
    )
    .action((layout: QueueLayout, ids: string[], options: DeleteOptions) =>
      runCommand(options, (client) => deleteDead(client, layout, chosenIds(ids, options), options)),
    )
}

async function deleteDead(
  client: ClusterClient,
  layout: QueueLayout,
  ids: readonly string[] | null,
  options: DeleteOptions,
): Promise<void> {
  // Letters that come while the user reads the question are not covered by the answer.
  let ends: readonly number[] | undefined
  const findLoss = async (): Promise<Destruction> => {
    await checkQueueExists(client, layout)
    if (options.dryRun)
      await previewPermissions(client, 'delete dead letters', { topics: [[layout.dead], 'DELETE'] })
    if (ids !== null) return lossOf(layout, await countChosen(client, layout, ids, options))
    const all = await countDeadLetters(client, layout)
    ends = all.ends
    return lossOf(layout, all.count)
  }
  if (!(await confirmed(options, findLoss))) return
  const { count, notFound } = await retryOrDeleteDeadLetters(client, layout, 'delete', {
    ids,
    ends,
  })
  if (options.format === 'json') printJson({ queue: layout.name, deleted: count, notFound })
  else printText(`Deleted ${counted(count, 'dead letter')} of queue '${layout.name}'`)
  noteNotFound(layout, notFound)
}

function lossOf({ name }: QueueLayout, count: number): Destruction {
  const line = `Would delete ${counted(count, 'dead letter')} of queue '${name}' for good`
  return { question: count === 1 ? 'Delete it?' : 'Delete them?', lines: count > 0 ? [line] : [] }
}

/** A dry run also notes the ids that it does not find. */
async function countChosen(
  client: ClusterClient,
  layout: QueueLayout,
  ids: readonly string[],
  { dryRun }: DeleteOptions,
): Promise<number> {
  const [wanted, notFound] = [new Set(ids), new Set(ids)]
  let count = 0
  for await (const { job } of readDeadLetters(client, layout)) {
    if (wanted.has(job.id)) count += 1
    notFound.delete(job.id)
  }
  if (dryRun) noteNotFound(layout, [...notFound])
  return count
}
