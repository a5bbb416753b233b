import type { Mutant } from '../mutant.ts'
import { hasOneNode, usesTv2 } from '../needs.ts'

export const lateCommitIsFatal: Mutant = {
  name: 'late-commit-is-fatal',
  title: 'A commit that meets the abort after a timeout gets INVALID_TXN_STATE',
  source: 'KAFKA-20785',
  profile: 'transactions',
  needs: (run) => hasOneNode(run) && usesTv2(run),
  complaint: /EndTxn was answered with INVALID_TXN_STATE/,
  seeds: 100,
  patches: [
    {
      file: 'src/broker/coordinators/transactions/end.ts',
      find: 'const isTooLate = call.bumpsEpoch && call.isCommit',
      replace: 'const isTooLate = false',
    },
  ],
}
