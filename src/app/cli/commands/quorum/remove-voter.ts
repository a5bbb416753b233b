import type { Command } from 'commander'
import { errorCodes } from '#kafka/protocol'
import type { ClusterClient } from '#client'
import { describeQuorum, findVoter, removeVoter } from '#client/admin'
import {
  countArgument,
  examples,
  printJson,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { confirmed, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions } from '../../confirm.ts'
import { noteRefusal, previewPermissions } from '../../preview.ts'

interface RemoveOptions extends CommonOptions, ConfirmOptions {
  readonly directory?: string
}

export function register(quorum: Command): void {
  const command = withCommon(
    quorum
      .command('remove-voter')
      .description('Let a controller vote no more: before it is taken away, or when it is lost')
      .argument('<node>', 'its node.id', countArgument(0)),
  )
  withConfirmation(command)
    .option('-d, --directory <id>', 'of its metadata log; default: the one that the quorum knows')
    .addHelpText(
      'after',
      examples(
        'highwater quorum remove-voter 3',
        'highwater quorum remove-voter 3 -b controller-1:9093',
        'highwater quorum unregister 3      afterwards, if it will not come back',
      ),
    )
    .action((id: number, options: RemoveOptions) =>
      runCommand(options, (client) => remove(client, id, options)),
    )
}

async function remove(client: ClusterClient, id: number, options: RemoveOptions): Promise<void> {
  const { voters } = await describeQuorum(client)
  const voter = findVoter('remove voter', voters, id, options.directory)
  const left = voters.filter((it) => it.id !== id).map((it) => it.id)
  const spare = Math.floor((left.length - 1) / 2)
  const outlook =
    left.length === 0
      ? 'no voter would be left, which the quorum refuses'
      : `the voters would be ${left.join(', ')}, of which ${spare === 0 ? 'none' : spare} may fail`
  const lines = [`Would take the vote from node ${id}: ${outlook}`]
  if (options.dryRun) {
    const action = `remove voter ${id}`
    await previewPermissions(client, action, { cluster: ['ALTER'] })
    if (
      !voters.some(
        (it) => it.id === id && (it.directoryId ?? voter.directoryId) === voter.directoryId,
      )
    )
      noteRefusal(errorCodes.VOTER_NOT_FOUND, action)
    else if (left.length === 0)
      noteRefusal(errorCodes.INVALID_REQUEST, action, 'It is the last one')
  }
  if (!(await confirmed(options, () => ({ question: `Remove voter ${id}?`, lines })))) return
  await removeVoter(client, voter)
  if (options.format === 'json') return printJson({ ...voter, removed: true })
  printText(`Node ${id} votes no more`)
}
