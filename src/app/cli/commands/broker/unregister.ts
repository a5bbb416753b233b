/** `broker unregister`: removes the registration of a broker that will not come back. */

import type { Command } from 'commander'
import { counted, partitionName, someOf } from '#foundation/base'
import type { ClusterClient } from '#client'
import { brokersWith, listBrokers, unregisterBroker } from '#client/admin'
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
import type { ConfirmOptions, Destruction } from '../../confirm.ts'
import { UsageError } from '../../failure.ts'
import { previewPermissions } from '../../preview.ts'

interface UnregisterOptions extends CommonOptions, ConfirmOptions {
  readonly force?: true
}

export function register(broker: Command): void {
  const command = withCommon(
    broker
      .command('unregister')
      .description('Forget a broker that will not come back')
      .argument('<broker>', 'its id', countArgument(0)),
  )
  withConfirmation(command)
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
  options: UnregisterOptions,
): Promise<void> {
  if (!options.force) await checkUnused(client, id)
  if (options.dryRun)
    await previewPermissions(client, `unregister broker ${id}`, { cluster: ['ALTER'] })
  if (!(await confirmed(options, () => lossOf(client, id)))) return
  await unregisterBroker(client, id)
  if (options.format === 'json') return printJson({ id, unregistered: true })
  printText(`Broker ${id} is not registered any more`)
}

/**
 * Refuses a broker that is up or has replicas. A running broker would leave the cluster only until
 * its next start, and the replicas of an unregistered broker stay missing.
 */
async function checkUnused(client: ClusterClient, id: number): Promise<void> {
  const [broker] = brokersWith(await listBrokers(client), [id])
  const replicas = (await replicasOn(client, id)).length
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

async function replicasOn(
  client: ClusterClient,
  id: number,
): Promise<Array<{ readonly name: string; readonly isOnly: boolean }>> {
  const { topics } = await client.metadata(null)
  return topics.flatMap(({ name, partitions }) =>
    partitions
      .filter(({ replicaNodes }) => replicaNodes.includes(id))
      .map((it) => ({
        name: partitionName(name ?? '', it.partitionIndex),
        isOnly: it.replicaNodes.length === 1,
      })),
  )
}

async function lossOf(client: ClusterClient, id: number): Promise<Destruction> {
  // Older clusters do not list a broker that is down, so one that seems unknown may still be registered.
  const broker = (await listBrokers(client)).find((it) => it.id === id)
  const state = broker === undefined ? 'not listed' : broker.isFenced ? 'down' : 'up'
  const lines = [`Would unregister broker ${id}, which is ${state}`]
  for (const [isOnly, some] of Map.groupBy(await replicasOn(client, id), (it) => it.isOnly)) {
    const lack = isOnly ? 'without any replica' : 'with one replica less'
    const names = someOf(some.map(({ name }) => name))
    lines.push(`Would leave ${counted(some.length, 'partition')} ${lack}: ${names}`)
  }
  return { question: `Unregister broker ${id}?`, lines }
}
