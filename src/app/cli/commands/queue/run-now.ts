import type { Command } from 'commander'
import { counted } from '#foundation/base'
import type { QueueLayout } from '#libraries/queue'
import { examples, failPartly, note, printJson, printText, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { oneLine } from '../../output.ts'
import { runOnQueue, withQueue } from './arguments.ts'

export function register(queue: Command): void {
  const command = queue
    .command('run-now')
    .description('End the delay of jobs, or their wait for a retry')
  withCommon(withQueue(command))
    .argument('<id...>', "the jobs' ids, as 'highwater queue jobs --state delayed' lists them")
    .addHelpText('after', examples('highwater queue run-now mails reminder-42'))
    .action((layout: QueueLayout, given: string[], options: CommonOptions) =>
      runOnQueue(options, layout, async (admin) => {
        const [{ name }, ids] = [layout, [...new Set(given)]]
        const answers = await Promise.all(ids.map((id) => admin.runNow(id)))
        const notFound = ids.filter((_, at) => !answers[at])
        const due = ids.length - notFound.length
        if (options.format === 'json') printJson({ queue: name, due, notFound })
        else printText(`Ended the delay of ${counted(due, 'job')} of queue '${name}'`)
        for (const id of notFound) {
          note(oneLine(`Cannot run job '${id}' of queue '${name}' now: it is not delayed`))
          failPartly()
        }
      }),
    )
}
