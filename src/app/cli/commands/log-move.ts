import { resolve, sep } from 'node:path'
import { Option } from 'commander'
import type { Command } from 'commander'
import { counted } from '#foundation/base'
import { nodeIo } from '#foundation/io'
import type { ClusterClient } from '#client'
import { examples, printJson, printText, runCommand, withCommon } from '../command-kit.ts'
import type { CommonOptions } from '../command-kit.ts'
import { UsageError } from '../failure.ts'
import { guardOwners, withForce } from '../owner-guard.ts'
import type { ForceOptions } from '../owner-guard.ts'

interface MoveOptions extends CommonOptions, ForceOptions {
  readonly to?: string
  readonly from?: string
  readonly cancel?: boolean
}

export function registerMove(log: Command): void {
  const command = log
    .command('move')
    .description('Move an embedded log to a cluster or back, with its offsets and snapshots')
    .argument('<dir>', 'the directory of the embedded log')
    .addOption(new Option('--to <name>', 'its new name in the cluster').conflicts('from'))
    .option('--from <name>', 'the replicated log that moves into the directory')
    .option('--cancel', 'give up an interrupted move, so that the log opens where it was')
  withForce(withCommon(command))
    .addHelpText('after', HELP)
    .action((dir: string, options: MoveOptions) => {
      const name = options.to ?? options.from
      if (name === undefined) throw new UsageError('Cannot move a log: give --to or --from')
      const path = resolve(dir).replaceAll(sep, '/')
      return runCommand(options, async (client) => {
        if (options.from !== undefined && !options.cancel)
          await guardOwners(client, options, [{ action: 'move', topic: name }])
        await move(client, path, name, options)
      })
    })
}

const HELP = `
Stop the programs that use the log first. Afterwards it opens only in its new place. Nothing is deleted: remove the old
directory, or the old topics, when you need them no more. If the command is interrupted, run it again.
${examples(
  'highwater log move ./shop --to shop',
  'highwater log move ./shop-again --from shop',
  'highwater log move ./shop --to shop --cancel',
)}`

async function move(
  client: ClusterClient,
  path: string,
  name: string,
  { to, cancel, format }: MoveOptions,
): Promise<void> {
  const moves = await import('#libraries/replicated-log')
  const options = { client, name, io: nodeIo(), path }
  const isToCluster = to !== undefined
  const [inDirectory, inCluster] = [path, `'${name}' in the cluster`]
  const [source, target] = isToCluster ? [inDirectory, inCluster] : [inCluster, inDirectory]
  if (cancel) {
    await (isToCluster ? moves.cancelMoveToCluster : moves.cancelMoveToDirectory)(options)
    if (format === 'json') printJson({ name, path, state: 'cancelled' })
    else printText(`The log stays at ${source}`)
    return
  }
  const copied = await (isToCluster ? moves.moveToCluster : moves.moveToDirectory)(options)
  if (format === 'json') return printJson({ name, path, state: 'moved', ...copied })
  if (copied === null) return printText(`The log has moved to ${target} already`)
  const { start, end, snapshotOffsets } = copied
  const what = `${counted(end - start, 'record')} and ${counted(snapshotOffsets.length, 'snapshot')}`
  printText(`Moved ${what} to ${target}. The next offset is ${end}`)
}
