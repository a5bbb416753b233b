/** `highwater kafka-script`: stands in for one of Kafka's scripts, such as `kafka-topics`. */

import { Command, CommanderError } from 'commander'
import { examples, printText, useClient } from '../command-kit.ts'
import { exitCodes, reportFailure, UsageError } from '../failure.ts'
import { waitForBrokers } from '../kafka-scripts/cluster.ts'
import { option } from '../kafka-scripts/form.ts'
import type { CommandName } from '../kafka-scripts/form.ts'
import { scriptNames, translate } from '../kafka-scripts/table.ts'
import type { Translation } from '../kafka-scripts/table.ts'
import { TopicCommandError } from '../kafka-scripts/topics.ts'
import { oneLine, printErr, printOut } from '../output.ts'

/** The defaults of `default.api.timeout.ms` and `request.timeout.ms` in Kafka's tools. */
const WAIT_MS = 60_000
const REQUEST_MS = 30_000

const COMMANDS = {
  acl: () => import('./security/acl.ts'),
  cluster: () => import('./cluster.ts'),
  format: () => import('./format.ts'),
  group: () => import('./group.ts'),
  produce: () => import('./produce.ts'),
  start: () => import('./start.ts'),
} satisfies Record<CommandName, unknown>

export function register(program: Command): void {
  program
    .command('kafka-script')
    .description("Stand in for one of Kafka's scripts, in the forms that compose files use")
    .argument('[name]', 'such as kafka-topics or kafka-topics.sh')
    .argument('[argument...]', "the script's own")
    .option('--names', 'print the names of the scripts, for making links')
    .passThroughOptions()
    .addHelpText(
      'after',
      '\nIt waits up to a minute for the cluster, and exits with 0 or 1, as the scripts do. Any other form fails, and names the command to use.\n' +
        examples(
          'highwater kafka-script kafka-topics --bootstrap-server localhost:9092 --list',
          'highwater kafka-script cub kafka-ready -b localhost:9092 1 30',
        ),
    )
    .action(async (name: string | undefined, words: string[], { names }: { names?: true }) => {
      if (names) return printText(scriptNames.join('\n'))
      if (name === undefined) throw new UsageError('Name a script: --names lists them')
      try {
        await run(translate(name, words))
      } catch (error) {
        // Commander has printed its own message.
        if (error instanceof CommanderError) {
          process.exitCode = error.exitCode
          return
        }
        if (error instanceof TopicCommandError) printText(oneLine(error.message))
        else reportFailure(error)
        process.exitCode = exitCodes.failure
      }
    })
}

async function run({ step, cluster }: Translation): Promise<void> {
  if (cluster !== null) {
    const { bootstrap, commandConfig, waits } = cluster
    const options = { bootstrap, ...(commandConfig && { commandConfig }), timeout: REQUEST_MS }
    await useClient({ ...options, isKafkaScript: true }, async (client) => {
      if (waits) await waitForBrokers(client, 0, WAIT_MS)
      const lines = typeof step === 'function' ? await step(client) : []
      if (lines.length > 0) printText(lines.join('\n'))
    })
  }
  if (typeof step === 'function') return
  const program = new Command('highwater')
    .enablePositionalOptions()
    .configureOutput({ writeOut: printOut, writeErr: printErr })
    .exitOverride()
    // Kafka's scripts do not ask in these forms, not even on a terminal, and suggest no names.
    .hook('preAction', (_, command) => {
      command.setOptionValue('yes', true).setOptionValue('isKafkaScript', true)
    })
  const module = await COMMANDS[step[0]]()
  module.register(program)
  const clusterOptions = [
    ...option('--bootstrap', cluster?.bootstrap),
    ...option('--command-config', cluster?.commandConfig),
  ]
  const optionsEnd = step.includes('--') ? step.indexOf('--') : step.length
  await program.parseAsync(step.toSpliced(optionsEnd, 0, ...clusterOptions), { from: 'user' })
}
