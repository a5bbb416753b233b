import type { Command } from 'commander'
import { cordonBroker, uncordonBroker } from '#client/admin'
import { collect } from '../../collect.ts'
import {
  countArgument,
  examples,
  printJson,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'

interface CordonOptions extends CommonOptions {
  readonly logDir?: readonly string[]
}

const COMMANDS = [
  {
    name: 'cordon',
    description: 'Keep new replicas off a broker, or off some of its log directories',
    change: cordonBroker,
  },
  {
    name: 'uncordon',
    description: 'Let a broker, or some of its log directories, take new replicas again',
    change: uncordonBroker,
  },
]

export function register(broker: Command): void {
  for (const { name, description, change } of COMMANDS) {
    withCommon(
      broker
        .command(name)
        .description(description)
        .argument('<broker>', 'its id', countArgument(0)),
    )
      .option(
        '--log-dir <dir>',
        "only this one, as 'broker describe' shows it; repeatable",
        collect,
      )
      .addHelpText(
        'after',
        examples(`highwater broker ${name} 3`, `highwater broker ${name} 3 --log-dir /disks/b`),
      )
      .action((id: number, options: CordonOptions) =>
        runCommand(options, async (client) => {
          print(id, await change(client, id, options.logDir), options)
        }),
      )
  }
}

function print(id: number, cordonedLogDirs: readonly string[], { format }: CommonOptions): void {
  if (format === 'json') return printJson({ id, cordonedLogDirs })
  printText(
    cordonedLogDirs.length === 0
      ? `Broker ${id} has no cordoned log directory`
      : `Broker ${id} takes no new replicas in ${cordonedLogDirs.join(', ')}`,
  )
}
