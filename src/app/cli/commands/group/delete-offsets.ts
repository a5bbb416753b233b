/** `group delete-offsets`: deletes a group's offsets in topics that no member reads. */

import type { Command } from 'commander'
import { partitionName } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { checkError } from '#client'
import type { ClusterClient, TopicSelection } from '#client'
import {
  committedOffsets,
  deleteOffsets,
  deleteShareOffsets,
  describeGroup,
  findGroup,
  groupOffsets,
} from '#client/admin'
import { examples, mayBeMisspelt, runCommand, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { confirmed, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions, Destruction } from '../../confirm.ts'
import { UsageError } from '../../failure.ts'
import { printOutcomes } from '../../outcomes.ts'
import type { Outcome } from '../../outcomes.ts'
import { guardOwners, withForce } from '../../owner-guard.ts'
import type { ForceOptions } from '../../owner-guard.ts'
import { previewPermissions } from '../../preview.ts'
import { topicSelection } from '../../topic-selection.ts'

interface DeleteOptions extends CommonOptions, Omit<ConfirmOptions, 'format'>, ForceOptions {
  readonly topic: readonly TopicSelection[]
}

export function register(group: Command): void {
  const command = withCommon(
    group
      .command('delete-offsets')
      .description(
        'Forget the offsets of a group in topics that no member reads; a queue must have no members',
      )
      .argument('<group>', 'the group whose offsets are deleted'),
  ).requiredOption(
    '-t, --topic <topic[:partitions]>',
    'such as orders or orders:0,3; may be repeated',
    topicSelection,
  )
  withForce(withConfirmation(command))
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

async function forget(client: ClusterClient, group: string, options: DeleteOptions): Promise<void> {
  const { topic: selections, format } = options
  if (await client.lacksCoordinatorTopicFor('group'))
    checkError(errorCodes.GROUP_ID_NOT_FOUND, `delete offsets of group '${group}'`)
  await guardOwners(client, options, [
    { action: 'change the offsets of', group, places: selections },
  ])
  if (options.dryRun) {
    const names = selections.map(({ topic }) => topic)
    await previewPermissions(client, 'delete offsets', {
      group: [group, 'DELETE'],
      topics: [names, 'READ'],
    })
  }
  const findLoss = (): Promise<Destruction> => lossOf(client, group, selections)
  if ((await findGroup(client, group))?.kind === 'share') {
    const whole = wholeTopics(group, selections)
    if (!(await confirmed(options, findLoss))) return
    return printOutcomes(format, 'topics', await forgetInQueue(client, group, whole))
  }
  const committed = await committedOffsets(client, group, null)
  const topics = selections.map(({ topic, partitions }) => {
    const known = committed.filter((item) => item.topic === topic)
    const numbers = partitions ?? known.map(({ partition }) => partition)
    if (known.length === 0) mayBeMisspelt(topic)
    if (numbers.length === 0) {
      throw new UsageError(
        `Cannot delete offsets: group '${group}' has committed none in '${topic}'`,
      )
    }
    return { topic, partitions: numbers }
  })
  if (!(await confirmed(options, findLoss))) return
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

async function lossOf(
  client: ClusterClient,
  group: string,
  selections: readonly TopicSelection[],
): Promise<Destruction> {
  const found = await describeGroup(client, group)
  const isRead = (topic: string): boolean =>
    found.members.some(({ topics }) => found.kind === 'share' || topics.includes(topic))
  const lines = (await groupOffsets(client, found))
    .filter(({ topic, partition }) =>
      selections.some((it) => it.topic === topic && (it.partitions?.includes(partition) ?? true)),
    )
    .map(
      (it) =>
        `Would delete offset ${it.offset} of ${partitionName(it)}${isRead(it.topic) ? ', but only once its members have stopped' : ''}`,
    )
  return { question: `Delete these offsets of group '${group}'?`, lines }
}

function wholeTopics(group: string, selections: readonly TopicSelection[]): string[] {
  if (selections.some(({ partitions }) => partitions !== null)) {
    throw new UsageError(
      `Cannot delete the offsets of single partitions: share group '${group}' can forget only whole topics`,
    )
  }
  return [...new Set(selections.map(({ topic }) => topic))]
}

async function forgetInQueue(
  client: ClusterClient,
  group: string,
  topics: readonly string[],
): Promise<Outcome[]> {
  return (await deleteShareOffsets(client, group, topics)).map(({ topic, ...answer }) => ({
    name: topic,
    ...answer,
    action: `delete the offsets in topic '${topic}'`,
    done: `Deleted the offsets in '${topic}'`,
    details: { deleted: true },
  }))
}
