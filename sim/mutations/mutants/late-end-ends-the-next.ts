import type { Mutant } from '../mutant.ts'
import { hasOneNode, usesTv2 } from '../needs.ts'

export const lateEndEndsTheNext: Mutant = {
  name: 'late-end-ends-the-next',
  title: 'A delayed EndTxn of the previous transaction ends the current one',
  source: 'Jepsen on Bufstream 0.1.0, KIP-890',
  profile: 'transactions',
  needs: (run) => hasOneNode(run) && usesTv2(run),
  complaint: /^uncommitted read:/,
  seeds: 100,
  patches: [
    {
      file: 'src/broker/coordinators/transactions/end.ts',
      find: 'const errorCode = checkProducer(txn, call)',
      replace: 'const errorCode = isOneEpochBehind(txn, call) ? 0 : checkProducer(txn, call)',
    },
  ],
}
