import type { Command } from 'commander'
import { partitionName } from '../../../base/index.ts'
import {
  committedOffsets,
  deleteOffsets,
  deleteShareOffsets,
  findGroup,
} from '../../../client/admin/index.ts'
import { checkError } from '../../../client/index.ts'
import type { ClusterClient, TopicSelection } from '../../../client/index.ts'
import { errorCodes } from '../../../protocol/index.ts'
import { examples, runCommand, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { UsageError } from '../../failure.ts'
import { printOutcomes } from '../../outcomes.ts'
import type { Outcome } from '../../outcomes.ts'
import { topicSelection } from '../../topic-selection.ts'

interface DeleteOptions extends CommonOptions {
  readonly topic: readonly TopicSelection[]
}

export function register(group: Command): void {
  withCommon(
    group
      .command('delete-offsets')
      .description(
        'Forget the offsets of a group in topics that no member reads; a queue must have no members',
      )
      .argument('<group>', 'the group whose offsets are deleted'),
  )
    .requiredOption(
      '-t, --topic <topic[:partitions]>',
      'such as orders or orders:0,3; may be repeated',
      topicSelection,
    )
    .addHelpText(
      'after',
      examples(
        'highwater group delete-offsets billing -t orders',
        'highwater group delete-offsets billing -t orders:0,1 -t payments',
      ),
    )
    .action((name: string, options: DeleteOptions) =>
      runCommand(options, (client) => forget(client, name, options)),
    )
}

async function forget(
  client: ClusterClient,
  group: string,
  { topic: selections, format }: DeleteOptions,
): Promise<void> {
  if (await client.hasNone('group'))
    checkError(errorCodes.GROUP_ID_NOT_FOUND, `delete offsets of group '${group}'`)
  if ((await findGroup(client, group))?.kind === 'share')
    return printOutcomes(format, 'topics', await forgetInQueue(client, group, selections))
  const committed = await committedOffsets(client, group, null)
  const topics = selections.map(({ topic, partitions }) => {
    const known = committed.filter((item) => item.topic === topic)
    const numbers = partitions ?? known.map(({ partition }) => partition)
    if (numbers.length === 0) {
      throw new UsageError(
        `Cannot delete offsets: group '${group}' has committed none in '${topic}'`,
      )
    }
    return { topic, partitions: numbers }
  })
  const outcomes = (await deleteOffsets(client, group, topics)).map((answer) => {
    const name = partitionName(answer)
    return {
      name,
      errorCode: answer.errorCode,
      errorMessage: null,
      action: `delete the offset of ${name}`,
      done: `Deleted the offset of ${name}`,
      details: { deleted: true },
    }
  })
  printOutcomes(format, 'partitions', outcomes)
}

async function forgetInQueue(
  client: ClusterClient,
  group: string,
  selections: readonly TopicSelection[],
): Promise<Outcome[]> {
  if (selections.some(({ partitions }) => partitions !== null)) {
    throw new UsageError(
      `Cannot delete the offsets of single partitions: share group '${group}' can forget only whole topics`,
    )
  }
  const topics = [...new Set(selections.map(({ topic }) => topic))]
  return (await deleteShareOffsets(client, group, topics)).map(({ topic, ...answer }) => ({
    name: topic,
    ...answer,
    action: `delete the offsets in '${topic}'`,
    done: `Deleted the offsets in '${topic}'`,
    details: { deleted: true },
  }))
}
