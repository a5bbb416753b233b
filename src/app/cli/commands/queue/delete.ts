import type { Command } from 'commander'
import type { ClusterClient } from '#client'
import {
  checkQueueExists,
  noQueueError,
  planQueueDeletion,
  runQueueDeletion,
} from '#libraries/queue'
import type { QueueDeletion, QueueLayout } from '#libraries/queue'
import { examples, printJson, printText, runCommand, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { confirmed, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions, Destruction } from '../../confirm.ts'
import { withAdmin, withQueue } from './arguments.ts'

type DeleteOptions = CommonOptions & ConfirmOptions

export function register(queue: Command): void {
  const command = queue
    .command('delete')
    .description('Delete a queue that has no workers, with its jobs, dead letters and schedules')
  withConfirmation(withCommon(withQueue(command)))
    .addHelpText('after', examples('highwater queue delete mails --dry-run'))
    .action((layout: QueueLayout, options: DeleteOptions) =>
      runCommand(options, async (client) => {
        const plan = await planQueueDeletion(client, layout)
        if (plan === null) {
          // The check names a missing topic.
          await checkQueueExists(client, layout)
          throw noQueueError(layout)
        }
        if (!(await confirmed(options, () => findLoss(client, plan)))) return
        await runQueueDeletion(client, plan)
        if (options.format === 'json') printJson({ queue: layout.name, isDeleted: true })
        else printText(`Deleted queue '${layout.name}'`)
      }),
    )
}

async function findLoss(
  client: ClusterClient,
  { layout, topics, isWhole }: QueueDeletion,
): Promise<Destruction> {
  const question = 'Delete it?'
  if (!isWhole) {
    const line = `Would delete what is left of queue '${layout.name}': ${topics.join(', ')}`
    return { question, lines: [line] }
  }
  const status = await withAdmin(client, layout, (admin) => admin.status(() => {}))
  const [waiting, delayed, dead, schedules] = [
    status.waiting,
    status.delayed,
    status.dead,
    status.scheduleCount,
  ].map((count) => count ?? 'unknown')
  const line = `Would delete queue '${layout.name}' for good (jobs: ${waiting} waiting, ${delayed} delayed, ${dead} dead; schedules: ${schedules})`
  return { question, lines: [line] }
}
