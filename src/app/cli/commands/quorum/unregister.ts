import type { Command } from 'commander'
import type { ClusterClient } from '#client'
import { describeQuorum, unregisterController } from '#client/admin'
import {
  countArgument,
  examples,
  printJson,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { confirmed, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions } from '../../confirm.ts'
import { UsageError } from '../../failure.ts'
import { previewPermissions } from '../../preview.ts'

export function register(quorum: Command): void {
  const command = withCommon(
    quorum
      .command('unregister')
      .description('Forget a controller that will not come back, so that it holds up no upgrade')
      .argument('<node>', 'its node.id', countArgument(0)),
  )
  withConfirmation(command)
    .addHelpText(
      'after',
      examples(
        'highwater quorum remove-voter 3      first its vote',
        'highwater quorum unregister 3',
      ),
    )
    .action((id: number, options: CommonOptions & ConfirmOptions) =>
      runCommand(options, (client) => unregister(client, id, options)),
    )
}

async function unregister(
  client: ClusterClient,
  id: number,
  options: CommonOptions & ConfirmOptions,
): Promise<void> {
  const { voters } = await describeQuorum(client)
  // A voter without a registration would hold up every upgrade.
  if (voters.some((voter) => voter.id === id)) {
    throw new UsageError(
      `Cannot unregister controller ${id}: it still votes. Run 'highwater quorum remove-voter ${id}' first`,
    )
  }
  const lines = [
    `Would unregister controller ${id}: features may then be raised to levels that it does not know`,
  ]
  if (options.dryRun)
    await previewPermissions(client, `unregister controller ${id}`, { cluster: ['ALTER'] })
  if (!(await confirmed(options, () => ({ question: `Unregister controller ${id}?`, lines }))))
    return
  await unregisterController(client, id)
  if (options.format === 'json') return printJson({ id, unregistered: true })
  printText(`Controller ${id} is not registered any more`)
}
