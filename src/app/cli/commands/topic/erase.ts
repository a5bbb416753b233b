import type { Command } from 'commander'
import { eraseTopics, erasureObstacles } from '#client/admin'
import {
  examples,
  noteMissing,
  printJson,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { confirmed, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions } from '../../confirm.ts'
import { previewPermissions } from '../../preview.ts'

export function register(topic: Command): void {
  const command = topic
    .command('erase')
    .description(
      'Remove deleted records from the disks of all brokers now; compacts a compacted topic',
    )
    .argument('<topics...>', 'topics that were trimmed, or have got tombstones')
  withConfirmation(withCommon(command))
    .addHelpText('after', examples('highwater topic erase orders customers'))
    .action((topics: string[], options: CommonOptions & ConfirmOptions) =>
      runCommand(options, async (client) => {
        for (const name of topics) await client.topic(name)
        if (options.dryRun) {
          await previewPermissions(client, 'erase', { topics: [topics, 'DELETE'] })
          for (const obstacle of await erasureObstacles(client, topics)) noteMissing(obstacle)
        }
        const records = `the deleted and replaced records of ${topics.join(', ')}`
        const loss = { question: 'Erase them?', lines: [`Would erase ${records} from all disks`] }
        if (!(await confirmed(options, () => loss))) return
        const brokers = await eraseTopics(client, topics)
        if (options.format === 'json') printJson({ topics, brokers })
        else printText(`Erased ${records} (brokers: ${brokers.join(', ')})`)
      }),
    )
}
