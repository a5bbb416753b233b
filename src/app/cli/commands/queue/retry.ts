import type { Command } from 'commander'
import { counted } from '#foundation/base'
import type { ClusterClient } from '#client'
import { retryOrDeleteDeadLetters } from '#libraries/queue'
import type { QueueLayout } from '#libraries/queue'
import { examples, printJson, printText, runCommand, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { chosenIds, noteNotFound, withChoice } from './arguments.ts'
import type { ChoiceOptions } from './arguments.ts'

type RetryOptions = CommonOptions & ChoiceOptions

export function register(queue: Command): void {
  const command = queue
    .command('retry')
    .description('Run dead letters again, with the same ids and all their attempts')
  withCommon(withChoice(command))
    .addHelpText(
      'after',
      examples(
        'highwater queue retry mails --all',
        'highwater queue retry mails Zk3vQ1mPTq2xW8yLr5nB7A.42',
      ),
    )
    .action((layout: QueueLayout, ids: string[], options: RetryOptions) =>
      runCommand(options, (client) => retry(client, layout, chosenIds(ids, options), options)),
    )
}

async function retry(
  client: ClusterClient,
  layout: QueueLayout,
  ids: readonly string[] | null,
  { format }: RetryOptions,
): Promise<void> {
  const { count, notFound } = await retryOrDeleteDeadLetters(client, layout, 'retry', { ids })
  if (format === 'json') printJson({ queue: layout.name, retried: count, notFound })
  else printText(`Put ${counted(count, 'dead letter')} back into queue '${layout.name}'`)
  noteNotFound(layout, notFound)
}
