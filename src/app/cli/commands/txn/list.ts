import type { Command } from 'commander'
import type { ClusterClient } from '#client'
import { listTransactions } from '#client/transactions'
import {
  examples,
  noteMissing,
  printJson,
  printTable,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'

interface ListOptions extends CommonOptions {
  readonly state?: readonly string[]
}

export function register(txn: Command): void {
  withCommon(
    txn.command('list').alias('ls').description('List the transactional ids of all brokers'),
  )
    .option('--state <state...>', 'only those in these states, such as Ongoing or PrepareCommit')
    .addHelpText('after', examples('highwater txn list', 'highwater txn list --state Ongoing'))
    .action((options: ListOptions) => runCommand(options, (client) => list(client, options)))
}

async function list(client: ClusterClient, options: ListOptions): Promise<void> {
  const transactions = await listTransactions(client, { states: options.state ?? [] }, noteMissing)
  if (options.format === 'json') return printJson({ transactions })
  await printTable(
    [
      { title: 'transactional id', cell: ({ transactionalId }) => transactionalId },
      { title: 'state', cell: ({ state }) => state },
      { title: 'producer', align: 'right', cell: ({ producerId }) => producerId },
      { title: 'coordinator', align: 'right', cell: ({ coordinator }) => coordinator },
    ],
    transactions,
  )
}
