import type { Command } from 'commander'
import { alterAndPrint } from '../../alter-command.ts'
import { collect } from '../../collect.ts'
import { examples, parsePairs, runCommand, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions } from '../../confirm.ts'
import { withForce } from '../../owner-guard.ts'
import type { ForceOptions } from '../../owner-guard.ts'

interface AlterOptions extends CommonOptions, ConfirmOptions, ForceOptions {
  readonly set?: readonly string[]
  readonly delete?: readonly string[]
}

export function register(topic: Command): void {
  const command = withCommon(
    topic
      .command('alter')
      .description('Change the configuration of a topic')
      .argument('<topic>', 'the topic to change'),
  )
  withForce(withConfirmation(command))
    .option(
      '-s, --set <key=value>',
      'set a value, such as retention.ms=7d; may be repeated',
      collect,
    )
    .option('-d, --delete <key>', 'go back to the default; may be repeated', collect)
    .addHelpText(
      'after',
      examples(
        'highwater topic alter orders --set retention.ms=1d --set min.insync.replicas=2',
        'highwater topic alter orders --delete retention.ms',
      ),
    )
    .action((name: string, options: AlterOptions) =>
      runCommand(options, async (client) => {
        const set = parsePairs(options.set ?? []).map(([name, value]) => ({ name, value }))
        const unset = (options.delete ?? []).map((name) => ({ name, value: null }))
        await alterAndPrint(client, { kind: 'topic', name }, [...set, ...unset], options)
      }),
    )
}
