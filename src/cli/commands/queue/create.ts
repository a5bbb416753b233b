import type { Command } from 'commander'
import type { ClusterClient } from '../../../client/index.ts'
import { setUpQueue } from '../../../queue/index.ts'
import type { QueueLayout } from '../../../queue/index.ts'
import {
  countArgument,
  examples,
  printJson,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { printErr } from '../../output.ts'
import { withQueue } from './arguments.ts'

interface CreateOptions extends CommonOptions {
  readonly partitions?: number
}

export function register(queue: Command): void {
  const command = queue
    .command('create')
    .description('Set a job queue up as the first openQueue does, or check one that exists')
  withCommon(withQueue(command))
    .option('-p, --partitions <count>', 'of a new queue (default: 1)', countArgument(1))
    .addHelpText('after', examples('highwater queue create mails'))
    .action((layout: QueueLayout, options: CreateOptions) =>
      runCommand(options, (client) => create(client, layout, options)),
    )
}

async function create(
  client: ClusterClient,
  layout: QueueLayout,
  { partitions, format }: CreateOptions,
): Promise<void> {
  const { name, delayed, dead } = layout
  await setUpQueue(client, layout, { partitions }, 0, (_, message) =>
    printErr(`warning: ${message}`),
  )
  if (format === 'json') printJson({ queue: name, topics: [name, delayed, dead] })
  else printText(`Queue '${name}' is ready, with the topics '${name}', '${delayed}' and '${dead}'`)
}
