/** `group delete`: deletes groups that have no members, and their offsets. */

import type { Command } from 'commander'
import { byTopic, someOf } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { KafkaError, nullOnError } from '#client'
import type { ClusterClient } from '#client'
import { deleteGroup, describeGroup, groupOffsets } from '#client/admin'
import { isOutboxGroup, whyNotNow } from '#client/groups'
import { askAboutEach, examples, noteMissing, runCommand, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { confirmed, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions } from '../../confirm.ts'
import { printOutcomes } from '../../outcomes.ts'
import { guardOwners, withForce } from '../../owner-guard.ts'
import type { ForceOptions } from '../../owner-guard.ts'
import { previewPermissions } from '../../preview.ts'

type DeleteOptions = CommonOptions & ConfirmOptions & ForceOptions

export function register(group: Command): void {
  const command = withCommon(
    group
      .command('delete')
      .alias('rm')
      .description('Delete groups without members, and their offsets')
      .argument('<group...>', 'the groups to delete'),
  )
  withForce(withConfirmation(command))
    .addHelpText('after', examples('highwater group delete billing billing-test'))
    .action((names: string[], options: DeleteOptions) =>
      runCommand(options, (client) => deleteGroups(client, [...new Set(names)], options)),
    )
}

async function deleteGroups(
  client: ClusterClient,
  names: readonly string[],
  options: DeleteOptions,
): Promise<void> {
  await guardOwners(
    client,
    options,
    names.map((group) => ({ action: 'delete', group })),
  )
  for (const name of options.dryRun ? names : [])
    await previewPermissions(client, 'delete the group', { group: [name, 'DELETE'] })
  const findLoss = async () => {
    const lines = await Promise.all(names.map((name) => lossOf(client, name, options)))
    const question = names.length === 1 ? 'Delete the group?' : 'Delete the groups?'
    return { question, lines: lines.flat() }
  }
  if (!(await confirmed(options, findLoss))) return
  const hasNone = await client.lacksCoordinatorTopicFor('group')
  const outcomes = await askAboutEach(names, async (name) => {
    const result = hasNone
      ? { errorCode: errorCodes.GROUP_ID_NOT_FOUND, errorMessage: null }
      : await deleteGroup(client, name)
    return {
      name,
      ...result,
      action: `delete group '${name}'`,
      done: `Deleted group '${name}'`,
      details: { deleted: true },
    }
  })
  printOutcomes(options.format, 'groups', outcomes)
}

/**
 * A dry run notes why a group would not be deleted. A question names it all the same: it may be
 * deletable by the time of the answer.
 */
async function lossOf(
  client: ClusterClient,
  name: string,
  { dryRun }: DeleteOptions,
): Promise<string[]> {
  const line = await nullOnError(lineOf(client, name), dryRun ? noteMissing : () => {})
  return line === null && dryRun ? [] : [line ?? `Would try to delete group '${name}'`]
}

async function lineOf(client: ClusterClient, name: string): Promise<string> {
  const found = await describeGroup(client, name)
  const obstacle = whyNotNow(found)
  if (obstacle !== null)
    throw new KafkaError(errorCodes.NON_EMPTY_GROUP, `delete group '${name}'`, obstacle)
  const topics = byTopic(await groupOffsets(client, found)).map(({ topic }) => topic)
  const offsets = topics.length === 0 ? '' : ` and its offsets in ${someOf(topics)}`
  const harm = isOutboxGroup(found)
    ? ". It records what a store's outbox has published, so messages could be published twice"
    : ''
  return `Would delete group '${name}'${offsets}${harm}`
}
