import type { Mutant } from '../mutant.ts'
import { usesTv2 } from '../needs.ts'

export const nextBatchJoinsTheLast: Mutant = {
  name: 'next-batch-joins-the-last',
  title:
    "A batch that overtakes the previous transaction's marker counts as part of that transaction",
  source: 'KAFKA-18575',
  profile: 'transactions',
  needs: (run) => run.nodes.length === 2 && usesTv2(run),
  complaint: /^uncommitted read:|EndTxn was answered with INVALID_TXN_STATE/,
  seeds: 100,
  patches: [
    {
      file: 'src/broker/partition-leader/transactions/verifier.ts',
      find: 'known?.producerEpoch === producer.producerEpoch &&',
      replace: 'known !== null &&',
    },
    {
      file: 'src/broker/partition-leader/transactions/marker-writer.ts',
      find: 'return hasOpenTransaction(partition, marker)',
      replace:
        'return hasOpenTransaction(partition, marker) && partition.log.producer(marker.producerId)?.producerEpoch === marker.producerEpoch',
    },
  ],
}
