import type { Command } from 'commander'
import { brokersWith, listBrokers, unregisterBroker } from '../../../client/admin/index.ts'
import type { ClusterClient } from '../../../client/index.ts'
import {
  countArgument,
  examples,
  printJson,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { UsageError } from '../../failure.ts'

interface UnregisterOptions extends CommonOptions {
  readonly force?: true
}

export function register(broker: Command): void {
  withCommon(
    broker
      .command('unregister')
      .description('Forget a broker that will not come back')
      .argument('<broker>', 'its id', countArgument(0)),
  )
    .option('--force', 'although it is up, or partitions still have replicas on it')
    .addHelpText(
      'after',
      examples(
        'highwater broker unregister 3',
        'highwater broker decommission 3      moves its replicas first',
      ),
    )
    .action((id: number, options: UnregisterOptions) =>
      runCommand(options, (client) => unregister(client, id, options)),
    )
}

async function unregister(
  client: ClusterClient,
  id: number,
  { force, format }: UnregisterOptions,
): Promise<void> {
  if (!force) await checkUnused(client, id)
  await unregisterBroker(client, id)
  if (format === 'json') return printJson({ id, unregistered: true })
  printText(`Broker ${id} is not registered any more`)
}

/**
 * Refuses a broker that is up or has replicas. A running broker would leave the cluster only until
 * its next start, and the replicas of an unregistered broker stay missing.
 */
async function checkUnused(client: ClusterClient, id: number): Promise<void> {
  const [broker] = brokersWith(await listBrokers(client), [id])
  const { topics } = await client.metadata(null)
  const replicas = topics
    .flatMap(({ partitions }) => partitions)
    .filter(({ replicaNodes }) => replicaNodes.includes(id)).length
  const reasons = [
    ...(broker?.isFenced === false ? ['it is up (stop it first)'] : []),
    ...(replicas > 0
      ? [
          `${replicas} partitions have a replica on it (move them: highwater broker decommission ${id})`,
        ]
      : []),
  ]
  if (reasons.length === 0) return
  throw new UsageError(
    `Cannot unregister broker ${id}: ${reasons.join(', and ')}; --force does it all the same`,
  )
}
