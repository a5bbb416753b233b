import type { Command } from 'commander'
import type { ClusterClient } from '#client'
import {
  checkQueueExists,
  eraseQueue,
  JobStore,
  readSizeLimits,
  SharedState,
} from '#libraries/queue'
import type { QueueLayout } from '#libraries/queue'
import {
  durationArgument,
  examples,
  note,
  printJson,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { confirmed, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions } from '../../confirm.ts'
import { previewPermissions } from '../../preview.ts'
import { withQueue } from './arguments.ts'

type EraseOptions = CommonOptions &
  ConfirmOptions & { readonly force?: true; readonly wait?: number }

export function register(queue: Command): void {
  const command = queue
    .command('erase')
    .description('Remove finished, cancelled and deleted jobs from the disks of all brokers now')
  withConfirmation(withCommon(withQueue(command)))
    .option('--force', "also delete the queue's whole history of jobs")
    .option(
      '--wait <duration>',
      'how long to wait for a job that runs; default: 30s',
      durationArgument,
    )
    .addHelpText('after', examples('highwater queue erase mails'))
    .action((layout: QueueLayout, options: EraseOptions) =>
      runCommand(options, (client) => erase(client, layout, options)),
    )
}

async function erase(
  client: ClusterClient,
  layout: QueueLayout,
  options: EraseOptions,
): Promise<void> {
  const { force, wait: waitMs, format } = options
  await checkQueueExists(client, layout)
  const jobs = `the finished, cancelled and deleted jobs of queue '${layout.name}'${force ? ', and its history' : ''}`
  if (options.dryRun) {
    const { name, delayed, dead } = layout
    await previewPermissions(client, 'erase', { topics: [[name, delayed, dead], 'DELETE'] })
  }
  const loss = { question: 'Erase them?', lines: [`Would erase ${jobs}`] }
  if (!(await confirmed(options, () => loss))) return
  const store = new JobStore(client, layout, await readSizeLimits(client, layout))
  const shared = new SharedState(client, layout)
  try {
    await eraseQueue(
      { store, shared, queue: {}, report: (it) => note(it.message) },
      { force, waitMs },
    )
  } finally {
    await shared.close()
  }
  if (format === 'json') printJson({ queue: layout.name, isErased: true })
  else printText(`Erased ${jobs}`)
}
