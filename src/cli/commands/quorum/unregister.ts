import type { Command } from 'commander'
import { describeQuorum, unregisterController } from '../../../client/admin/index.ts'
import type { ClusterClient } from '../../../client/index.ts'
import {
  countArgument,
  examples,
  printJson,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { UsageError } from '../../failure.ts'

export function register(quorum: Command): void {
  withCommon(
    quorum
      .command('unregister')
      .description('Forget a controller that will not come back, so that it holds up no upgrade')
      .argument('<node>', 'its node.id', countArgument(0)),
  )
    .addHelpText(
      'after',
      examples(
        'highwater quorum remove-voter 3      first its vote',
        'highwater quorum unregister 3',
      ),
    )
    .action((id: number, options: CommonOptions) =>
      runCommand(options, (client) => unregister(client, id, options)),
    )
}

async function unregister(
  client: ClusterClient,
  id: number,
  options: CommonOptions,
): Promise<void> {
  const { voters } = await describeQuorum(client)
  // A voter without a registration would hold up every upgrade.
  if (voters.some((voter) => voter.id === id)) {
    throw new UsageError(
      `Cannot unregister controller ${id}: it still votes. Run 'highwater quorum remove-voter ${id}' first`,
    )
  }
  await unregisterController(client, id)
  if (options.format === 'json') return printJson({ id, unregistered: true })
  printText(`Controller ${id} is not registered any more`)
}
