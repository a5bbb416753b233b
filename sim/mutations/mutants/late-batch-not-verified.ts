import type { Mutant } from '../mutant.ts'
import { hasOneNode } from '../needs.ts'

export const lateBatchNotVerified: Mutant = {
  name: 'late-batch-not-verified',
  title:
    'A leader appends a late batch without asking the coordinator, and nobody ends its transaction',
  source: 'KIP-890',
  profile: 'transactions',
  needs: hasOneNode,
  complaint: /^uncommitted read:/,
  seeds: 30,
  patches: [
    {
      file: 'src/broker/partition-leader/transactions/verifier.ts',
      find: "!addsPartitions && !settings.get('transaction.partition.verification.enable')",
      replace: '!addsPartitions',
    },
  ],
}
