import type { Command } from 'commander'
import type { ClusterClient } from '#client'
import { addPartitions } from '#client/admin'
import { countArgument, examples, runCommand, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { UsageError } from '../../failure.ts'
import { printOutcomes } from '../../outcomes.ts'
import { guardOwners, withForce } from '../../owner-guard.ts'
import type { ForceOptions } from '../../owner-guard.ts'

interface AddOptions extends CommonOptions, ForceOptions {
  readonly to?: number
  readonly by?: number
  readonly dryRun?: true
}

export function register(topic: Command): void {
  const command = withCommon(
    topic
      .command('add-partitions')
      .description('Give a topic more partitions; keys may then go to other partitions than before')
      .argument('<topic>', 'the topic that gets more partitions'),
  )
  withForce(command)
    .option('--to <count>', 'how many it shall have', countArgument(1))
    .option('--by <count>', 'how many more it shall have', countArgument(1))
    .option('--dry-run', 'only check whether it could be done')
    .addHelpText(
      'after',
      examples(
        'highwater topic add-partitions orders --to 12',
        'highwater topic add-partitions orders --by 2 --dry-run',
      ),
    )
    .action((name: string, options: AddOptions) =>
      runCommand(options, (client) => grow(client, name, options)),
    )
}

async function grow(client: ClusterClient, name: string, options: AddOptions): Promise<void> {
  const { to, by, dryRun, format } = options
  if ((to === undefined) === (by === undefined))
    throw new UsageError('Cannot add partitions: wanted either --to or --by')
  const { partitions } = await client.topic(name)
  await guardOwners(client, options, [{ action: 'add partitions to', topic: name }])
  const count = to ?? partitions.length + (by ?? 0)
  const results = await addPartitions(await client.controller(), [{ name, count }], {
    validateOnly: dryRun === true,
  })
  const outcomes = results.map(({ errorCode, errorMessage }) => ({
    name,
    errorCode,
    errorMessage,
    action: `add partitions to topic '${name}'`,
    done: `Topic '${name}' ${dryRun ? 'could have' : 'has'} ${count} partitions, had ${partitions.length}`,
    details: { partitions: count, before: partitions.length, executed: dryRun !== true },
  }))
  printOutcomes(format, 'topics', outcomes)
}
