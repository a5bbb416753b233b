import { InvalidArgumentError } from 'commander'
import type { Command } from 'commander'
import type { NewBroker } from '../../../backup/restore/index.ts'
import { countArgument, examples, tellingFailure } from '../../command-kit.ts'
import { timeOption, useArchive, withArchive } from './open-archive.ts'
import { restoreCluster } from './restore-cluster.ts'
import type { ClusterRestoreOptions } from './restore-cluster.ts'

const NOTES = `
Run it on each node in place of 'highwater format'. The first prints the command for the others. It writes only into empty
directories. If it is interrupted, run it again: until it is complete, the node does not start.
`

export function register(backup: Command): void {
  withArchive(
    backup
      .command('restore')
      .description("Build a node's directories from the backup, as of now or an earlier time"),
  )
    .addOption(timeOption('the newest point at or before this time').conflicts('point'))
    .option('--point <id>', "a point of 'highwater backup list' (default: the newest)")
    .option('--allow-inexact', 'also take a point whose partitions may not fit together')
    .option('--dry-run', 'show the point and the warnings, and change nothing')
    .option('--suspend-retention', 'keep old records and group offsets until you resume retention')
    .option('--data <directory>', 'where the data is to be kept, as for start (default: ./data)')
    .option(
      '--nodes <count>',
      "all nodes of a cluster for 'highwater start --nodes'",
      countArgument(1),
    )
    .option(
      '--brokers <id[:rack],...>',
      'all brokers of the new cluster (default: as before if the voters are, else the voters)',
      brokersArgument,
    )
    .option(
      '-t, --cluster-id <id>',
      "on further nodes: the id that the first node's restore has printed",
    )
    .option('-s, --standalone', 'this controller is the only voter, for now')
    .option('-I, --initial-controllers <id@host:port:dirId,...>', 'the first voters')
    .option('-N, --no-initial-controllers', 'this controller joins the first voters later')
    .addHelpText('after', NOTES)
    .addHelpText(
      'after',
      examples(
        'highwater backup restore --from file:///backups --data ./data',
        'highwater backup restore --config server.properties --time 2027-01-31T12:00Z',
        'highwater backup restore --from file:///backups --data ./copy --nodes 3 --time -1h --suspend-retention',
      ),
    )
    .action((options: ClusterRestoreOptions) =>
      tellingFailure(options, () =>
        useArchive(options, (archive) => restoreCluster(archive, options)),
      ),
    )
}

function brokersArgument(text: string): NewBroker[] {
  return text.split(',').map((part) => {
    const [, id, rack] = /^(\d{1,9})(?::(.*))?$/.exec(part.trim()) ?? []
    if (id === undefined) {
      throw new InvalidArgumentError('It must be ids such as 1,2,3, or with racks 1:a,2:b,3:c.')
    }
    return rack === undefined ? { id: Number(id) } : { id: Number(id), rack: rack || null }
  })
}
