import type { Command } from 'commander'
import { isoTime, partitionName } from '#foundation/base'
import { describeTransaction } from '#client/transactions'
import type { TransactionDescription } from '#client/transactions'
import {
  askAboutEach,
  examples,
  printJson,
  printTable,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import type { Column } from '../../text/table.ts'

export function register(txn: Command): void {
  withCommon(
    txn
      .command('describe')
      .description('Show the state, producer, start and partitions of transactions')
      .argument('<transactional-id...>', 'the transactional ids to describe'),
  )
    .addHelpText('after', examples('highwater txn describe billing-1'))
    .action((ids: string[], options: CommonOptions) =>
      runCommand(options, async (client) => {
        const transactions = await askAboutEach([...new Set(ids)], (id) =>
          describeTransaction(client, id),
        )
        if (options.format === 'json') printJson({ transactions })
        else await printTable(COLUMNS, transactions)
      }),
    )
}

const COLUMNS: readonly Column<TransactionDescription>[] = [
  { title: 'transactional id', cell: ({ transactionalId }) => transactionalId },
  { title: 'state', cell: ({ state }) => state },
  { title: 'producer', align: 'right', cell: ({ producerId }) => producerId },
  { title: 'epoch', align: 'right', cell: ({ producerEpoch }) => producerEpoch },
  { title: 'started', cell: ({ startMs }) => (startMs === null ? null : isoTime(startMs)) },
  { title: 'timeout ms', align: 'right', cell: ({ timeoutMs }) => timeoutMs },
  { title: 'partitions', cell: ({ partitions }) => partitions.map(partitionName).join(',') },
]
