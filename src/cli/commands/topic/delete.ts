import type { Command } from 'commander'
import { deleteTopics } from '../../../client/admin/index.ts'
import type { ClusterClient } from '../../../client/index.ts'
import { errorCodes } from '../../../protocol/index.ts'
import { examples, runCommand, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { printOutcomes } from '../../outcomes.ts'

interface DeleteOptions extends CommonOptions {
  readonly ifExists?: true
}

export function register(topic: Command): void {
  withCommon(
    topic
      .command('delete')
      .alias('rm')
      .description('Delete topics with all their records')
      .argument('<topic...>', 'the topics to delete'),
  )
    .option('--if-exists', 'a missing topic is no failure')
    .addHelpText(
      'after',
      "\nIf the cluster has a backup, 'highwater backup restore --topic' brings a deleted topic back.",
    )
    .addHelpText(
      'after',
      examples('highwater topic delete orders', 'highwater topic delete a b c --if-exists'),
    )
    .action((names: string[], options: DeleteOptions) =>
      runCommand(options, (client) => remove(client, [...new Set(names)], options)),
    )
}

async function remove(
  client: ClusterClient,
  names: readonly string[],
  { format, ifExists }: DeleteOptions,
): Promise<void> {
  const topics = names.map((name) => ({ name }))
  const responses = await deleteTopics(await client.controller(), topics)
  const outcomes = responses.map(({ name, errorCode, errorMessage }) => {
    const isMissing = errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION && ifExists
    return {
      name: name ?? '',
      errorCode: isMissing ? 0 : errorCode,
      errorMessage,
      action: `delete topic '${name ?? ''}'`,
      done: isMissing ? `There is no topic '${name ?? ''}'` : `Deleted topic '${name ?? ''}'`,
      details: { deleted: !isMissing },
    }
  })
  printOutcomes(format, 'topics', outcomes)
}
