import type { Command } from 'commander'
import { deleteGroup } from '../../../client/admin/index.ts'
import type { ClusterClient } from '../../../client/index.ts'
import { errorCodes } from '../../../protocol/index.ts'
import { askAboutEach, examples, runCommand, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { printOutcomes } from '../../outcomes.ts'

export function register(group: Command): void {
  withCommon(
    group
      .command('delete')
      .alias('rm')
      .description('Delete groups without members, and their offsets')
      .argument('<group...>', 'the groups to delete'),
  )
    .addHelpText('after', examples('highwater group delete billing billing-test'))
    .action((names: string[], options: CommonOptions) =>
      runCommand(options, (client) => deleteGroups(client, [...new Set(names)], options)),
    )
}

async function deleteGroups(
  client: ClusterClient,
  names: readonly string[],
  { format }: CommonOptions,
): Promise<void> {
  const hasNone = await client.hasNone('group')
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
  printOutcomes(format, 'groups', outcomes)
}
