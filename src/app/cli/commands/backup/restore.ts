/** `backup restore`: restores a node's directories, or topics, logs and queues, from the backup. */

import { InvalidArgumentError, Option } from 'commander'
import type { Command } from 'commander'
import type { NewBroker } from '#operations/backup/restore'
import { collect } from '../../collect.ts'
import {
  countArgument,
  examples,
  tellingFailure,
  useClient,
  withCluster,
} from '../../command-kit.ts'
import { UsageError } from '../../failure.ts'
import { timeOption, useArchive, withArchive } from './open-archive.ts'
import { restoreCluster } from './restore-cluster.ts'
import type { ClusterRestoreOptions } from './restore-cluster.ts'
import { skipOption } from './restore-damage.ts'
import { preparedOptions } from './restore-prepared.ts'
import { restoreNamedTopics } from './restore-topic.ts'
import type { TopicRestoreOptions } from './restore-topic.ts'
import { waitOption } from './waiting.ts'

type RestoreOptions = ClusterRestoreOptions &
  Omit<TopicRestoreOptions, 'topic' | 'owners'> &
  Partial<Record<'topic' | 'log' | 'queue', readonly string[]>>

const ONLY_FOR_NODES = [
  'nodes',
  'join',
  'nodeId',
  'brokers',
  'clusterId',
  'standalone',
  'initialControllers',
]

const NOTES = `
Run it on each node in place of 'highwater format'. The first prints the command for the others. It writes only into empty
directories. If it is interrupted, run it again, and it goes on. Until it is complete, the node does not start.

Under compose or Kubernetes, begin with --prepare. It changes nothing, and prints the new CLUSTER_ID and one command for all nodes.

With --topic, --log or --queue it is a client of a running cluster, and brings these back, all from one point.
It never overwrites a topic, and can be run again too.
`

export function register(backup: Command): void {
  const command = withArchive(
    backup
      .command('restore')
      .description(
        "Build a node's directories from the backup, or bring back topics, logs and queues",
      ),
  )
    .addOption(timeOption('the newest point at or before this time').conflicts('point'))
    .option('--point <id>', "a point of 'highwater backup list' (default: the newest)")
    .option('--allow-inexact', 'also take a point whose partitions may not fit together')
    .addOption(skipOption())
    .addOption(waitOption())
    .option('--dry-run', 'show the point and the warnings, and change nothing')
    .option('--suspend-retention', 'keep old records and group offsets until you resume retention')
    .addOption(
      new Option(
        '--topic <name>',
        'only this topic, into a running cluster; may be repeated (default point: the newest that has them all)',
      )
        .argParser(collect)
        .conflicts(ONLY_FOR_NODES),
    )
    .addOption(
      new Option('--log <name>', 'as --topic, for a replicated log with its snapshots and readers')
        .argParser(collect)
        .conflicts([...ONLY_FOR_NODES, 'as']),
    )
    .addOption(
      new Option(
        '--queue <name>',
        "as --topic, for a job queue with its schedules and its groups' state",
      )
        .argParser(collect)
        .conflicts([...ONLY_FOR_NODES, 'as']),
    )
    .option('--as <name>', 'with one --topic: the name that the topic gets')
    .option(
      '--data <directory>',
      'where the data is to be kept, as for start (default: ./data); with --topic, --log or --queue, the directory of a running node',
    )
    .option(
      '--nodes <count>',
      "all nodes of a cluster for 'highwater start --nodes'",
      countArgument(1),
    )
    .addOption(
      new Option(
        '--join <host[:port],...>',
        'the machines of the new cluster, as for start; the first three become its voters (cluster.join)',
      ).conflicts('nodes'),
    )
    .addOption(
      new Option(
        '--node-id <id>',
        "with --join: this machine's position in that list, from 1 (node.id)",
      ).conflicts('nodes'),
    )
    .option(
      '--brokers <id[:rack],...>',
      'all brokers of the new cluster (default: those of --join, else as before if the voters are, else the voters)',
      brokersArgument,
    )
    .option(
      '-t, --cluster-id <id>',
      "on further nodes: the id that the first node's restore has printed",
    )
    .option('-s, --standalone', 'this controller is the only voter, for now')
    .option('-I, --initial-controllers <id@host:port:dirId,...>', 'the first voters')
    .option('-N, --no-initial-controllers', 'this controller joins the first voters later')
  for (const option of preparedOptions()) command.addOption(option)
  withCluster(command)
    .addHelpText('after', NOTES)
    .addHelpText(
      'after',
      examples(
        'highwater backup restore --from file:///backups --data ./data',
        'highwater backup restore --from s3://backups/prod --join one,two,three --node-id 1',
        'highwater backup restore --config server.properties --time 2027-01-31T12:00Z',
        'highwater backup restore --from file:///backups --data ./copy --nodes 3 --time -1h --suspend-retention',
        'highwater backup restore --from s3://backups/prod --topic orders --bootstrap kafka-1:9092',
        'highwater backup restore --from ./backups --queue mails --log shop',
      ),
    )
    .action((options: RestoreOptions) => tellingFailure(options, () => restore(options)))
}

function restore(options: RestoreOptions): Promise<void> {
  const { topic, as, bootstrap, context, commandConfig } = options
  const owners = (['log', 'queue'] as const).flatMap((kind) =>
    Array.from(new Set(options[kind]), (name) => ({ kind, name })),
  )
  if (topic !== undefined || owners.length > 0) {
    const topics = [...new Set(topic)]
    if (as !== undefined && topics.length > 1)
      throw new UsageError(
        'Cannot use --as with several topics: restore each with the same --point',
      )
    if (options.data !== undefined && (bootstrap ?? context) !== undefined)
      throw new UsageError('Cannot use --data with --bootstrap or --context: each names a cluster')
    const ownId = () => useClient(options, async (client) => (await client.metadata([])).clusterId)
    return useArchive(
      options,
      (archive) => restoreNamedTopics(archive, { ...options, topic: topics, owners }),
      ownId,
    )
  }
  if ((as ?? bootstrap ?? context ?? commandConfig) !== undefined) {
    throw new UsageError(
      'Cannot use --as, --bootstrap, --context or --command-config without --topic, --log or --queue: a whole cluster is restored onto empty disks, while it does not run',
    )
  }
  return useArchive(options, (archive) => restoreCluster(archive, options))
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
