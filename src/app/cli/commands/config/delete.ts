import type { Command } from 'commander'
import { configTarget } from '#client/admin'
import type { ConfigKind } from '#client/admin'
import { alterAndPrint } from '../../alter-command.ts'
import { examples, runCommand, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions } from '../../confirm.ts'
import { withForce } from '../../owner-guard.ts'
import type { ForceOptions } from '../../owner-guard.ts'
import { kindArgument } from './kind-argument.ts'

type DeleteOptions = CommonOptions & ConfirmOptions & ForceOptions

export function register(config: Command): void {
  const command = withCommon(
    config
      .command('delete')
      .alias('unset')
      .description('Go back to the default values')
      .addArgument(kindArgument())
      .argument('<name>', "a topic; a group; a broker's id, or default for all brokers")
      .argument('<key...>', 'the keys to set back to their defaults'),
  )
  withForce(withConfirmation(command))
    .addHelpText(
      'after',
      examples(
        'highwater config delete topic orders retention.ms',
        'highwater config delete broker-logger 1 quorum',
      ),
    )
    .action((kind: ConfigKind, name: string, keys: string[], options: DeleteOptions) =>
      runCommand(options, (client) => {
        const changes = keys.map((name) => ({ name, value: null }))
        return alterAndPrint(client, configTarget(kind, name), changes, options)
      }),
    )
}
