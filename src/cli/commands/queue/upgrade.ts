import type { Command } from 'commander'
import type { QueueLayout } from '../../../queue/index.ts'
import { examples, printJson, printText, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { confirmed, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions } from '../../confirm.ts'
import { runOnQueue, withQueue } from './arguments.ts'

export function register(queue: Command): void {
  const command = queue
    .command('upgrade')
    .description('Give a queue of Highwater 0.3 or earlier the present format, for good')
  withConfirmation(withCommon(withQueue(command)))
    .addHelpText('after', examples('highwater queue upgrade mails'))
    .action((layout: QueueLayout, options: CommonOptions & ConfirmOptions) =>
      runOnQueue(options, layout, async (admin) => {
        const { name } = layout
        const lines = [
          `Would upgrade queue '${name}', after which programs of Highwater 0.3 can only add jobs`,
        ]
        if (!(await confirmed(options, () => ({ question: 'Upgrade it?', lines })))) return
        await admin.upgrade()
        if (options.format === 'json') printJson({ queue: name, isUpgraded: true })
        else printText(`Queue '${name}' has the present format`)
      }),
    )
}
